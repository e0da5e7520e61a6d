/** `serf doctor` on two hosts with `serf app`: routine work gives no warning, and the advice for a fault cures it. */
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { failure, pack, startStrictAgent } from "./app_hosts.ts";
import { testServices } from "./service.ts";

const ADD = "serf app add shop web=8080/";
const ROLLOUT = "cd /root; serf rollout -retain -observe=0 -file=app.tar.gz";
/** It needs 3 s to start. */
const SERVER = `use IO::Socket::INET; $| = 1; $SIG{PIPE} = "IGNORE"; sleep 3;
my $server = IO::Socket::INET->new(LocalPort => $ENV{PORT}, Listen => 9, ReuseAddr => 1) or die "$!\\n";
while (my $client = $server->accept) {
  while (<$client>) { last if /^\\r?$/ }
  print $client "HTTP/1.0 200 OK\\r\\n\\r\\n"; print "GET / 200\\n"; close $client;
}`;
const FILES = { Procfile: "web: perl server\nworker: sleep infinity\n", server: SERVER };
/** It takes the port as soon as it is free, and answers nothing. */
const OCCUPY = `systemd-run --unit=other perl -MIO::Socket::INET -e \
  'select undef, undef, undef, 0.1 until $$s = IO::Socket::INET->new(LocalPort => 8080, Listen => 9, ReuseAddr => 1);
  1 while $$s->accept'`;

async function diagnosis(host: BootedDebian) {
  const { code, stdout } = await host.try("serf doctor -format=json");
  const { findings, remarks = [] } = JSON.parse(stdout);
  // On a busy machine, the agents can be paused.
  return { code, findings: findings.filter(({ code }) => code !== "process-paused"), remarks };
}

/** Waits for a single finding whose JSON matches. */
async function untilFinding(host: BootedDebian, pattern: RegExp) {
  let last;
  await eventually(`a finding matches ${pattern}`, 3 * PATIENCE_MS, async () => {
    last = await diagnosis(host);
    return last.findings.length === 1 && pattern.test(JSON.stringify(last.findings[0]));
  }).catch((cause) => Promise.reject(new Error(JSON.stringify(last), { cause })));
  ok(last.findings[0].evidence.length <= 3);
  return { ...last.findings[0], exitCode: last.code };
}

function untilCalm(host: BootedDebian): Promise<void> {
  return eventually("no finding", PATIENCE_MS, async () => (await diagnosis(host)).findings.length === 0);
}

/** Asks the doctor without a pause, until the work is done and these services pass. @returns the codes of the notes. */
async function calmly(
  host: BootedDebian,
  services: string,
  work: () => Promise<unknown>,
): Promise<Set<string>> {
  const notes = new Set<string>();
  let isOver = false;
  const done = work().then(() => host.untilSucceeds(`serf services | xargs | grep -x '${services}'`))
    .finally(() => isOver = true);
  const warnings = [];
  for (let isLast = false; !isLast;) {
    isLast = isOver;
    const { findings, remarks } = await diagnosis(host);
    warnings.push(...findings);
    for (const { code } of remarks) notes.add(code);
  }
  await done;
  deepEqual(warnings, []);
  return notes;
}

testServices(
  "the doctor raises no alarm during routine work, and reports the state of a failing process",
  2,
  async (hosts, _shared, test) => {
    const [web1, web2] = hosts;
    await web1.connect([web2]);
    for (const [index, host] of hosts.entries()) {
      await host.run(`hostname web${index + 1}; hostname >/etc/hostname; rm -r /var/lib/apt/lists/*`);
    }
    const [secret] = /^serf\d:.*/m.exec(await startStrictAgent(web1, "serf init -access=group"));
    await startStrictAgent(web2, `echo ${secret} | serf init -join=-`);
    for (const step of [routineWork, stoppedUnit, takenPort, repairedRollback, lastCopy, kills]) {
      if (!await test.step(step.name, () => step(web1, web2))) throw new Error(`${step.name} has failed`);
    }
  },
);

async function routineWork(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  await pack(web1, FILES);
  await calmly(web1, "shop-web 1 of 1", () => web1.run(`${ADD} && ${ROLLOUT} shop v1`));
  await calmly(web1, "shop-web 2 of 2", () => web2.run(ADD));
  const both = "shop-web 2 of 2 shop-worker 2 of 2";
  const notes = await calmly(
    web1,
    both,
    () => Promise.all([web1, web2].map((host) => host.run(`${ADD} worker`))),
  );
  ok(notes.has("service-starting"));
  await calmly(web1, both, () => web1.run(`${ROLLOUT} shop v2`));
  await calmly(
    web1,
    both,
    () => web2.run("serf drain && systemctl restart shop-web shop-worker && sleep 8 && serf drain -off"),
  );
  await calmly(web1, both, async () => {
    await web2.try("systemctl reboot");
    await web2.untilRebooting();
    await web2.bootAgain();
  });
  await calmly(web1, "shop-web 1 of 1 shop-worker 1 of 1", () => web2.run("serf app remove shop"));
  await calmly(web1, both, () => web2.run(`${ADD} worker`));
}

async function stoppedUnit(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  for (const host of [web1, web2]) await host.run("systemctl stop shop-worker");
  const { advice, explanation, exitCode } = await untilFinding(web1, /"error"/);
  deepEqual([advice, exitCode], ["Run `systemctl start shop-worker` on web1 and web2.", 2]);
  match(explanation.join("\n"), /^serf: the process was stopped at \S+Z$/);
  for (const host of [web1, web2]) await host.run(advice.split("`")[1]);
  await untilCalm(web1);
}

async function takenPort(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  await web2.run(`${OCCUPY}; systemctl restart shop-web`);
  const { advice, explanation } = await untilFinding(
    web1,
    /another program is listening.*Z Address already in use/,
  );
  match(explanation[0], /^serf: the process exited with code 98 at /);
  match(advice, /^Find that program with `ss -ltnp sport = :8080` on web2, and stop it\./);
  await web2.run("systemctl stop other");
  await untilCalm(web1);
}

/** The leader goes last, so the rollout stops at the first host. */
async function repairedRollback(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  await web2.run(OCCUPY);
  await failure(web1, `${ROLLOUT} -auto-rollback -check-timeout=15s shop v3`);
  await untilFinding(web1, /Address already in use/);
  await web2.run("systemctl stop other");
  await untilCalm(web1);
}

async function lastCopy(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  const notes = await calmly(
    web1,
    "shop-web 2 of 2",
    () => Promise.all([web1, web2].map((host) => host.run(ADD))),
  );
  ok(notes.has("service-removed"));
  await calmly(web1, "shop-web 2 of 2 shop-worker 1 of 1", () => web2.run(`${ADD} worker`));
  ok((await diagnosis(web1)).remarks.every(({ code }) => code !== "service-removed"));
}

/** The containers have no memory controller, so systemd never names the memory as the cause. */
async function kills(web1: BootedDebian, web2: BootedDebian): Promise<void> {
  for (let count = 1; count <= 3; count++) {
    await web2.run("kill -KILL $(pgrep -u app-shop -xf 'sleep infinity')");
    await web2.untilSucceeds("serf services shop-worker | grep failing");
    await web2.untilSucceeds("serf services shop-worker | grep passing");
  }
  const { code, advice, explanation } = await untilFinding(web1, /SIGKILL/);
  equal(code, "check-flapping");
  match(
    explanation[0],
    /^serf: the process was killed by SIGKILL at \S+ systemd has restarted it (2|3) times$/,
  );
  match(advice, /^Find out what is killing the process on web2\./);
  ok(!advice.includes("rollout"));
}
