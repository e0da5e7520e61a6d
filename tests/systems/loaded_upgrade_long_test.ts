/** A busy cluster of the released version follows docs/upgrade.md: one upgrade rollout, and then the downgrade. */
import { OLDEST_SUPPORTED, RELEASE } from "../../lib/version.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { failure, pack, ROOT, WEB, WORKER } from "./app_hosts.ts";
import { SIGN, UPGRADE, UPGRADE_HANDLER } from "./rollouts.ts";
import { packReleased, testServices } from "./service.ts";
import { copy, prepare, Reader } from "./tutorial_hosts.ts";

const HAPROXY = codeBlocks(await readDocument("docs/tutorial.md"))
  .find(({ chapter }) => chapter === "Start HAProxy");
/** The first block starts an agent for practice. */
const [, ...ROTATION] = codeBlocks(await readDocument("docs/access.md"))
  .filter(({ chapter }) => chapter === "Rotate the encryption key");
const [, DOWNGRADE] = (await readDocument("docs/upgrade.md")).split("\n## Downgrade\n");

const REGIONS = { web1: "eu", web2: "us" };
const TICK = { command: "cat >>/var/lib/serf/ticks", events: ["user:tick"] };
/** Stores an upload under the name in the query string. The answer has the secret in the web server's environment. */
const UPLOAD = `#!/bin/sh -e
cat >../uploads/$QUERY_STRING
printf 'Content-Type: text/plain\\r\\n\\r\\n'
echo $QUERY_STRING $(hostname) $(cat ../index.html) $PASSWORD
`;
const WORKER_SECRET =
  "tr '\\0' '\\n' </proc/$(pgrep -u app-shop -x sleep)/environ | sed -n 's/^PASSWORD=//p'";
const PROCESSES = "systemctl show -P InvocationID shop-web shop-worker";

/** For each web server, its version and its secret. */
type Served = Record<keyof typeof REGIONS, string>;

testServices(
  "a cluster under load is upgraded and downgraded, and keeps its uploads, secrets, keys and events",
  3,
  async (hosts, shared) => {
    const [lb, web1, web2] = hosts;
    const stages: Served[] = [];
    const reach = async (stage: Served) => {
      await untilServing(hosts, stage);
      stages.push(stage);
    };
    await startCluster(hosts, shared);
    await deployGroups(hosts);
    const key = await rotateKey(lb);
    await startLoad(hosts);
    await reach({ web1: "v2 eu-1", web2: "v2 us-1" });

    await web1.run("cp /shared/ours.deb /root/serf.deb");
    await new Reader(hosts).runOn("web1", SIGN);
    for (const host of hosts) await copy("/root/allowed_signers", web1, host, "/etc/serf/allowed_signers");
    await replaceAgents(hosts, RELEASE, key);
    for (const host of hosts) {
      await host.run(
        `sed -i 's/"files": true/&, "secrets": []/' /etc/serf/upgrade.json; systemctl reload serf`,
      );
    }
    for (const host of [web1, web2]) await host.run("serf app add shop");
    await reach({ web1: "v2 eu-1", web2: "v2 us-1" });

    await packVersion(lb, "v3");
    match(
      await lb.run("cd /root; serf rollout -retain -file=app.tar.gz shop v3"),
      /^Done: 2 ok\. Retained$/m,
    );
    await reach({ web1: "v3 eu-1", web2: "v3 us-1" });
    await web2.run("serf app env shop PASSWORD=us-2");
    await reach({ web1: "v3 eu-1", web2: "v3 us-2" });

    await downgrade(hosts, key);
    await reach({ web1: "v3 eu-1", web2: "v3 us-2" });
    // Step 4 of the guide, and then its way to return to an earlier version.
    for (const version of ["v7", "v3"]) {
      await sendAllFiles(lb, version, { eu: "eu-1", us: "us-2" });
      await reach({ web1: `${version} eu-1`, web2: `${version} us-2` });
    }

    for (const host of hosts) await host.untilSucceeds("touch /root/stop; ! systemctl is-active 'load-*'");
    await checkUploads(hosts, stages);
    await checkEvents(hosts);
    await checkKey(hosts, key);
  },
);

/** @returns the command in the downgrade guide that starts with these words, and has arguments. */
function fromGuide(start: string): string {
  const command = new RegExp(`\`(${start} [^\`]+)\``).exec(DOWNGRADE)?.[1];
  ok(command, `the downgrade guide has no command '${start}'`);
  return command;
}

async function startCluster(hosts: readonly BootedDebian[], shared: string): Promise<void> {
  const [lb, ...webs] = hosts;
  await packReleased(`${shared}/released.deb`);
  await prepare(hosts, shared);
  const init = (host: BootedDebian, command: string, tags = {}) =>
    host.run(`set -e; dpkg -i /shared/released.deb; ${command}
      echo '${
      JSON.stringify({ tags, event_handlers: [TICK] })
    }' >/etc/serf/site.json; systemctl restart serf`);
  const [secret] = /^serf\d:.*/m.exec(await init(lb, "serf init -access=group"));
  for (const [index, region] of Object.values(REGIONS).entries()) {
    await init(webs[index], `echo ${secret} | serf init -join=-`, { region });
    await webs[index].run("serf app add shop web=8080/ worker");
  }
  for (const block of [HAPROXY, UPGRADE_HANDLER]) await new Reader(hosts).follow(block);
  await untilAllRun(hosts, OLDEST_SUPPORTED);
}

/** The retained version has a secret that neither group uses any more. Each host has an upload from that time. */
async function deployGroups([lb, ...webs]: readonly BootedDebian[]): Promise<void> {
  const deploy = (flag: string, version: string, password: string) =>
    lb.run(`cd /root; echo PASSWORD=${password} >.env
      serf rollout -observe=0 ${flag} -file=app.tar.gz -file=.env shop ${version}`);
  await packVersion(lb, "v1");
  await deploy("-retain", "v1", "retired");
  for (const host of webs) {
    await host.run("serf app run shop sh -c 'mkdir uploads; echo first >uploads/first'");
    await host.run("serf app persist shop uploads");
    await host.untilSucceeds("serf services | grep 'shop-worker  *2 of 2'");
  }
  await packVersion(lb, "v2");
  for (const region of Object.values(REGIONS)) await deploy(`-tag 'region=^${region}$'`, "v2", `${region}-1`);
}

function packVersion(lb: BootedDebian, version: string): Promise<void> {
  const files = { Procfile: WEB + WORKER, "index.html": version, upload: UPLOAD };
  return pack(lb, files, "mkdir cgi-bin; chmod 755 upload; mv upload cgi-bin");
}

/** @returns the new key. */
async function rotateKey(lb: BootedDebian): Promise<string> {
  const script = ROTATION.map(({ text }) => text).join("").replace(/^export SERF_TOKEN_DIR=.*\n/m, "");
  await lb.run(`cd /root; bash -euo pipefail -c ${quoted(script)}`);
  return (await lb.run("cat /root/new.key")).trim();
}

/** lb uploads files through HAProxy. web2 sends events too, so that some are sent while lb's agent is down. */
async function startLoad([lb, , web2]: readonly BootedDebian[]): Promise<void> {
  const repeat = (host: BootedDebian, name: string, command: string) => {
    const loop = `i=0; until [ -e /root/stop ]; do i=$((i + 1)); ${command}; done >/root/${name}`;
    return host.run(
      `echo ${quoted(loop)} >/root/${name}.sh; systemd-run -q -u load-${name} sh /root/${name}.sh`,
    );
  };
  for (const name of Object.keys(REGIONS)) {
    await lb.untilSucceeds(`curl -fsS -d probe 'http://10.0.0.1/cgi-bin/upload?probe' | grep ' ${name} v2 '`);
  }
  const upload = 'echo $i | curl -fsS --data-binary @- "http://10.0.0.1/cgi-bin/upload?$i" 2>&1';
  await repeat(lb, "answers", `${upload} || echo $i failed; sleep 0.1`);
  // An agent that is restarting accepts no events, so the file lists only the acknowledged ones.
  const send = "tick=$(hostname)-$i; serf event -coalesce=false tick $tick >&2 && echo $tick; sleep 0.3";
  for (const host of [lb, web2]) await repeat(host, "sent", send);
}

/** Waits for new answers from both web servers, and checks that the workers have the same secrets. */
async function untilServing([lb, ...webs]: readonly BootedDebian[], served: Served): Promise<void> {
  const count = Number(await lb.run("wc -l </root/answers"));
  for (const [index, [name, answer]] of Object.entries(served).entries()) {
    await lb.untilSucceeds(`tail -n +${count + 1} /root/answers | grep ' ${name} ${answer}$'`);
    equal(await webs[index].run(WORKER_SECRET), `${answer.split(" ")[1]}\n`);
  }
}

/** Rolls out `serf.deb` from web1. That must not restart the application. */
async function replaceAgents(hosts: readonly BootedDebian[], version: string, key: string): Promise<void> {
  const processes = () => Promise.all(hosts.slice(1).map((host) => host.run(PROCESSES)));
  const before = await processes();
  await new Reader(hosts).follow(UPGRADE);
  await untilAllRun(hosts, version);
  for (const host of hosts) equal(await host.run("dpkg --audit; dpkg-query -W serf"), `serf\t${version}\n`);
  deepEqual(await processes(), before);
  await checkKey(hosts, key);
}

async function untilAllRun(hosts: readonly BootedDebian[], version: string): Promise<void> {
  for (const host of hosts) {
    await host.untilSucceeds(`serf status | grep -F '3 members: 3 alive. Versions: ${version} (3).'`);
  }
}

/** Steps 1 to 3 of the guide. */
async function downgrade(hosts: readonly BootedDebian[], key: string): Promise<void> {
  const [lb, web1] = hosts;
  await lb.run(fromGuide("serf retained").replace("NAME", "shop"));
  for (const host of hosts) {
    const validate = `/root/old/usr/bin/${fromGuide("serf validate")}`;
    await host.run(`cd /root; cp /shared/released.deb serf.deb; ${fromGuide("dpkg-deb")}`);
    match(await failure(host, validate), /unknown key 'secrets'/);
    await host.run(`sed -i 's/, "secrets": \\[\\]//' /etc/serf/upgrade.json; ${validate}`);
  }
  // The hosts already trust the key, so only the last command of the recipe is needed.
  const sign = SIGN.text.trim().split("\n").at(-1);
  await web1.run(`cd /root; rm serf.deb.sig; ${sign}`);
  await replaceAgents(hosts, OLDEST_SUPPORTED, key);
}

/** Step 4 of the guide, for groups that have different secrets. */
async function sendAllFiles(
  lb: BootedDebian,
  version: string,
  passwords: Record<string, string>,
): Promise<void> {
  await packVersion(lb, version);
  for (const [region, password] of Object.entries(passwords)) {
    const command = fromGuide("serf rollout").replace("-retain", () => `-tag 'region=^${region}$'`);
    await lb.run(`cd /root; echo PASSWORD=${password} >.env; ${command.replace(/v7$/, version)}`);
  }
}

async function checkKey(hosts: readonly BootedDebian[], key: string): Promise<void> {
  for (const host of hosts) deepEqual(JSON.parse(await host.run("cat /var/lib/serf/keyring.json")), [key]);
  await hosts[0].untilSucceeds(`test "$(serf keys -list | awk '/\\[/ { print $1, $2 }')" = '${key} [3/3]'`);
}

/** No request failed, no host ever answered with another version or secret, and each host has all its uploads. */
async function checkUploads(
  [lb, ...webs]: readonly BootedDebian[],
  stages: readonly Served[],
): Promise<void> {
  const answers = linesOf(await lb.run("cat /root/answers"));
  deepEqual(answers.filter((line, index) => !line.startsWith(`${index + 1} web`)), []);
  const changes = (values: string[]) => values.filter((value, index) => value !== values[index - 1]);
  for (const [index, name] of Object.keys(REGIONS).entries()) {
    const own = answers.map((line) => line.split(" ")).filter(([, host]) => host === name);
    deepEqual(
      changes(own.map((words) => words.slice(2).join(" "))),
      changes(stages.map((stage) => stage[name])),
    );
    const stored = await webs[index].run(`cd ${ROOT}/current/app/uploads && grep -r --exclude=probe ''`);
    deepEqual(linesOf(stored).sort(), ["first", ...own.map(([id]) => id)].map((id) => `${id}:${id}`).sort());
  }
  console.log(`${answers.length} uploads`);
}

/** Each host has handled each acknowledged event once. */
async function checkEvents(hosts: readonly BootedDebian[]): Promise<void> {
  const [lb, , web2] = hosts;
  for (const sender of [lb, web2]) {
    await sender.run(
      "serf event -coalesce=false tick $(hostname)-last && echo $(hostname)-last >>/root/sent",
    );
    const sent = linesOf(await sender.run("cat /root/sent"));
    ok(sent.length > 1, "the load sent no events");
    for (const host of hosts) {
      await host.untilSucceeds(`grep -x ${sent.at(-1)} /var/lib/serf/ticks`);
      const handled = linesOf(await host.run("cat /var/lib/serf/ticks"));
      deepEqual(handled.filter((tick) => sent.includes(tick)).sort(), sent.toSorted());
    }
    console.log(`${sent.length} events`);
  }
}

function linesOf(text: string): string[] {
  return text.trimEnd().split("\n");
}
