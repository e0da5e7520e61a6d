/** The service of the Debian package on hosts that are not ready, in a booted Debian. */
import { equal, match, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { BootedDebian } from "../support/booted_debian.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { installWithoutPrivateAddress, RESTARTS, testService } from "./service.ts";

testService(
  "the service handles a missing address, an invalid configuration and reloads, and the HAProxy example works",
  async (debian) => {
    await startWithoutPrivateAddress(debian);
    await refuseFaultyConfiguration(debian);
    await startExample(debian);
    await reloadWithToken(debian);
    await notifyReload(debian);
    await balance(debian);
  },
);

/** The installation says once what to do. The service tries again, and the agent starts when it can. */
async function startWithoutPrivateAddress(debian: BootedDebian): Promise<void> {
  const output = await installWithoutPrivateAddress(debian);
  equal(output.match(/use -advertise=203\.0\.113\.5/g)?.length, 1, output);
  ok(!output.includes("Could not execute systemctl"), output);
  await debian.untilSucceeds(`test $(${RESTARTS}) -ge 2`);
  await debian.run(`echo '{"advertise": "203.0.113.5"}' >/etc/serf/serf.json`);
  await debian.untilSucceeds("serf members");
  await debian.run("ip address add 10.0.0.1/8 dev lo && ip address add 10.0.0.2/8 dev lo");
}

async function refuseFaultyConfiguration(debian: BootedDebian): Promise<void> {
  await debian.run(`echo '{"retry_jion": []}' >/etc/serf/serf.json`);
  equal((await debian.try("systemctl restart serf")).code, 1);
  // Before a restart, the state would be "activating".
  await debian.untilService("failed");
  equal(await debian.run(RESTARTS), "0\n");
  equal(await debian.run("systemctl show -P ExecMainStatus serf"), "78\n");
}

async function startExample(debian: BootedDebian): Promise<void> {
  await debian.run("cp /etc/serf/serf.json.example /etc/serf/serf.json && systemctl restart serf");
  const host = (await debian.run("hostname")).trim();
  ok((await debian.run("serf members")).startsWith(`${host} `), "the node has the host's name");
}

/** The unit knows no token. `serf validate` accepts the last configuration, but the agent refuses it. */
async function reloadWithToken(debian: BootedDebian): Promise<void> {
  const write = (config: object) => debian.run(`echo '${JSON.stringify(config)}' >/etc/serf/serf.json`);
  for (const token of ["first", "second"]) {
    await write({ rpc_auth: token, tags: { token } });
    await debian.run("systemctl reload serf");
    match(await debian.run(`serf members -rpc-auth=${token}`), new RegExp(`token=${token}`));
  }
  await write({});
  equal((await debian.try("systemctl reload serf")).code, 1);
  await debian.run("systemctl is-active serf && serf members -rpc-auth=second");

  await write({ rpc_auth: "third" });
  await debian.run("rm /run/serf/reload-*.sock && systemctl reload serf");
  await eventually("without its socket, the agent gets the signal", PATIENCE_MS, async () => {
    return (await debian.try("serf members -rpc-auth=third")).code === 0;
  });
}

async function notifyReload(debian: BootedDebian): Promise<void> {
  const directory = "/etc/systemd/system/serf.service.d";
  const variables = 'query:variables=env | grep -cE "^(NOTIFY_SOCKET|WATCHDOG_)" || true';
  await debian.run(
    `cat >/etc/serf/serf.json <<'END'\n${JSON.stringify({ event_handlers: [variables] })}\nEND`,
  );
  await debian.run(
    `mkdir -p ${directory} && printf '[Service]\\nType=notify-reload\\nExecReload=\\n' >${directory}/type.conf`,
  );
  await debian.run("systemctl daemon-reload && systemctl restart serf && timeout 60 systemctl reload serf");
  match(await debian.run("serf query -timeout=1m variables"), /Response from '.*': 0\n/);
  await debian.run(`rm -r ${directory} && systemctl daemon-reload && systemctl stop serf`);
}

/** Runs the commands of handler-recipes.md. A reload that failed is tried again at the next event. */
async function balance(debian: BootedDebian): Promise<void> {
  const blocks = codeBlocks(await readDocument("docs/handler-recipes.md")).map(({ text }) => text);
  const setup = blocks.find((text) => text.includes("EXTRAOPTS"))!.replace(/^apt-get.*$/m, "");
  const observer = "/shared/hashicorp-serf agent -node=observer -bind=10.0.0.2:7947 -rpc-addr=10.0.0.2:7373";
  await debian.run(`systemd-run --quiet --unit=observer ${observer}`);
  await debian.run(`echo '{"bind": "10.0.0.1", "retry_join": ["10.0.0.2:7947"]}' >/etc/serf/serf.json`);
  await debian.run(
    "printf 'frontend all\\n  mode http\\n  bind 10.0.0.1:80\\n  default_backend web\\n' " +
      ">>/etc/haproxy/haproxy.cfg",
  );
  await debian.run(setup);
  await debian.run("cp /etc/haproxy/haproxy.cfg /tmp/good.cfg && echo junk >>/etc/haproxy/haproxy.cfg");
  const tag = "/shared/hashicorp-serf tags -rpc-addr=10.0.0.2:7373 -set";
  await debian.run(`${tag} 'web=81;82'`);
  await eventually("the list is written", PATIENCE_MS, async () => {
    return (await debian.run("cat /var/lib/serf/web.cfg")).endsWith(
      " 10.0.0.2:81 check\n  server observer-82 10.0.0.2:82 check\n",
    );
  });
  equal((await debian.try("test -e /var/lib/serf/loaded.cfg")).code, 1, "the reload has failed");
  await debian.run(`cp /tmp/good.cfg /etc/haproxy/haproxy.cfg && ${tag} more=x`);
  await eventually("HAProxy has the list", PATIENCE_MS, async () => {
    return (await debian.try("cmp /var/lib/serf/web.cfg /var/lib/serf/loaded.cfg")).code === 0;
  });
  match(await debian.run("journalctl -u haproxy -o cat"), /Reloaded/);
}
