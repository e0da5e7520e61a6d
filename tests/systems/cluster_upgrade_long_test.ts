/** A cluster of the released version upgrades itself with the recipe in docs/maintenance.md, and goes back. */
import { OLDEST_SUPPORTED, RELEASE } from "../../lib/version.ts";
import { STATIC } from "../lab/binaries.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { pack, ROOT, WEB, WORKER } from "./app_hosts.ts";
import { UPGRADE_HANDLER } from "./rollouts.ts";
import { packReleased, testServices } from "./service.ts";
import { copy, prepare, Reader } from "./tutorial_hosts.ts";

const ROLLOUT = "cd /root; serf rollout -observe=0";
const PROCFILE = `build: echo build $(cat index.html) >>"$DATA_DIR/runs"
release: echo release $(cat index.html) $PASSWORD >>"$DATA_DIR/runs"
${WEB.replace(":", ': ln -sf "$DATA_DIR/password" .; echo $PASSWORD >password; exec')}${WORKER}`;
const MOTD = { command: "cat >>/var/lib/serf/motd", events: ["user:motd"], retained: true };
/** Prints the version and the secret that the host serves. */
const SERVED =
  "for page in index.html password; do busybox wget -qO- http://127.0.0.1:8080/$page; echo; done | xargs";

testServices(
  "a cluster is upgraded and downgraded by rollouts, and nothing is lost or runs again",
  3,
  async (hosts, shared) => {
    const [lb, web1, web2] = hosts;
    const served = () => Promise.all([web1, web2].map(async (host) => (await host.run(SERVED)).trim()));
    await startCluster(hosts, shared);
    await deploy(lb, "v1", "one", "-retain");
    await deploy(lb, "v2", "two", "-retain");
    await deploy(lb, "v3", "three", "-node=web2");

    await replaceAgents(hosts, installing("ours.deb", "new"), RELEASE);
    await swapExecutable(hosts, shared);
    match(await lb.run("serf rollback -observe=0 shop"), /^Taking back v3/m);
    deepEqual(await served(), ["v2 two", "v2 two"]);
    await pack(lb, { Procfile: PROCFILE, "index.html": "v4" });
    const signature = await sign(lb, "v4", "two");
    await lb.run(`${ROLLOUT} -retain -keep-files -file=app.tar.gz ${signature} shop v4 && rm app.tar.gz`);
    deepEqual(await served(), ["v4 two", "v4 two"]);
    match(await lb.run("serf deployed -log=web1 shop"), /^Signed by release$/m);

    // The steps for a downgrade in docs/upgrade.md.
    await lb.run("serf retained -delete shop");
    for (const host of hosts) await host.untilSucceeds("! serf retained shop");
    await replaceAgents(hosts, installing("released.deb", "old"), OLDEST_SUPPORTED);
    deepEqual(await served(), ["v4 two", "v4 two"]);
    await deploy(lb, "v5", "two", "-retain");
    await deploy(lb, "v6", "six", "-retain");
    await lb.run("serf rollback -observe=0 shop");
    deepEqual(await served(), ["v5 two", "v5 two"]);
    match(await lb.run("serf deployed -log=web1 shop"), /^Signed by release$/m);
    const first = "build v1 release v1 one build v2 release v2 two";
    const last = "build v4 release v4 two build v5 release v5 two build v6 release v6 six";
    equal(await web1.run(`xargs <${ROOT}/data/runs`), `${first} ${last}\n`);
    equal(await web2.run(`xargs <${ROOT}/data/runs`), `${first} build v3 release v3 three ${last}\n`);
    for (const host of hosts) equal(await host.run("cat /var/lib/serf/motd"), "hello\n");
  },
);

/**
 * All hosts get the released version and the handlers for `upgrade` and `motd`. The web servers also get the
 * application.
 */
async function startCluster(
  hosts: readonly BootedDebian[],
  shared: string,
): Promise<void> {
  const [lb, ...webs] = hosts;
  await packReleased(`${shared}/released.deb`);
  await prepare(hosts, shared);
  const init = (host, command) =>
    host.run(`dpkg -i /shared/released.deb && ${command} && systemctl restart serf`);
  const [secret] = /^serf\d:.*/m.exec(await init(lb, "serf init -access=group"));
  for (const host of webs) await init(host, `echo ${secret} | serf init -join=-`);
  await lb.run(`cd /root; ssh-keygen -q -t ed25519 -N '' -f release_key
    echo "release $(cat release_key.pub)" >allowed_signers`);
  for (const host of hosts) {
    await copy("/root/allowed_signers", lb, host, "/etc/serf/allowed_signers");
    await host.run(`echo '${JSON.stringify({ event_handlers: [MOTD] })}' >/etc/serf/motd.json`);
  }
  for (const host of webs) {
    await host.run("serf app add shop web=8080/ worker -signers=/etc/serf/allowed_signers");
  }
  await new Reader(hosts).follow(UPGRADE_HANDLER);
  await lb.untilSucceeds("serf status | grep '3 members: 3 alive'");
  await lb.run("serf event -retain motd hello");
  for (const host of hosts) await host.untilSucceeds("test -s /var/lib/serf/motd");
}

/** The files are deleted afterwards, so that only the agents have them. */
async function deploy(
  lb: BootedDebian,
  version: string,
  password: string,
  flag: string,
): Promise<void> {
  await pack(lb, { Procfile: PROCFILE, "index.html": version });
  const signature = await sign(lb, version, password);
  await lb.run(`echo PASSWORD=${password} >/root/.env
    ${ROLLOUT} ${flag} ${signature} -file=app.tar.gz -file=.env shop ${version} && rm app.tar.gz .env`);
}

/** Signs the archive together with an `.env` that has this password. @returns the flag that sends the signature. */
async function sign(lb: BootedDebian, version: string, password: string): Promise<string> {
  await lb.run(`set -e; cd /root; echo PASSWORD=${password} >.env
    echo ${version} | sha256sum - app.tar.gz .env >serf.sig; rm .env
    ssh-keygen -Y sign -f release_key -n shop@serf <serf.sig >>serf.sig`);
  return "-file=serf.sig";
}

/** The command that signs a package, and rolls it out. */
function installing(file: string, payload: string): string {
  return `set -e; cd /root; cp /shared/${file} serf.deb; ssh-keygen -Y sign -f release_key -n serf serf.deb
    ${ROLLOUT} -file=serf.deb -file=serf.deb.sig upgrade ${payload}; rm serf.deb serf.deb.sig`;
}

/** Runs a command that must give all agents this version, and change nothing else. */
async function replaceAgents(
  hosts: readonly BootedDebian[],
  command: string,
  version: string,
): Promise<void> {
  await keepsState(hosts, version, async () => match(await hosts[0].run(command), /^Done: 3 ok$/m));
}

async function keepsState(
  hosts: readonly BootedDebian[],
  version: string,
  change: () => Promise<unknown>,
): Promise<void> {
  const before = await Promise.all(hosts.map(stateOf));
  await change();
  for (const host of hosts) {
    await host.untilSucceeds(`serf status | grep -F '3 members: 3 alive. Versions: ${version} (3).'`);
    await host.untilSucceeds("serf services | xargs | grep -x 'shop-web 2 of 2 shop-worker 2 of 2'");
  }
  deepEqual(await Promise.all(hosts.map(stateOf)), before);
}

/** web1 switches to the static executable and back. */
async function swapExecutable(hosts: readonly BootedDebian[], shared: string): Promise<void> {
  ok(STATIC, "set SERF_STATIC to the result of 'deno task build --static'");
  await Deno.copyFile(STATIC, `${shared}/static`);
  const web1 = hosts[1];
  await web1.run("cp /usr/bin/serf /root/dynamic");
  for (const [file, loadsGlibc] of [["/shared/static", false], ["/root/dynamic", true]]) {
    await keepsState(
      hosts,
      RELEASE,
      () => web1.run(`install ${file} /usr/bin/serf && systemctl restart serf`),
    );
    equal(
      (await web1.run("cat /proc/$(systemctl show -P MainPID serf)/maps")).includes("libc.so"),
      loadsGlibc,
    );
  }
}

/** What the host knows of the application and of the retained values, and which processes run there. */
async function stateOf(host: BootedDebian): Promise<unknown> {
  const { deployments } = JSON.parse(await host.run("serf deployed -history -format=json shop"));
  return {
    runs: deployments[0].runs.map((
      { version, files, state, way, by, from, members, isRetained, isTakenBack },
    ) => [version, files, state, way, by, from, members.toSorted(), isRetained, isTakenBack].join(" ")),
    output: (await host.run("serf deployed -log=web1 shop")).replace(/: .* ago/, ""),
    retained: JSON.parse(await host.run("serf retained -format=json")),
    processes: await host.run("systemctl show -P InvocationID shop-web shop-worker"),
  };
}
