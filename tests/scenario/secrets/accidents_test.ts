/** Hosts keep their secrets through restarts, lost files and partitions. */
import { Site, stepsOf } from "../../lab/rollouts/secrets/site.ts";
import { Program } from "../../lab/rollouts/world/program.ts";
import { equal, match, ok } from "../../support/assert.ts";
import { endOf, playTo } from "./ends.ts";

async function play(site: Site, sequence: string, end: string) {
  for (const step of stepsOf(sequence)) await site.step(step);
  equal(endOf(site), end, `${endOf(site)}\n${site.transcript}`);
}

Deno.test("an application's only host keeps its secrets after all members lose SNAPSHOT.extra", async () => {
  const site = await Site.play("hosts p1; v1 R app=a1 env=E1; v1 env=E2");
  for (const host of site.world.hosts) host.loseFile("/s.extra");
  site.world.host("lb").start();
  await play(site, "up p1; v2 app=a2", "p1=v2[a2+E2] exit 0");
  await play(site, "rb; v1 env=E3; rb", "p1=v1[a1+E2] exit 0");
});

Deno.test("each group keeps its secret after a power cut of the whole cluster", async () => {
  const site = await Site.play("hosts p1 s1; v1 R app=a1 env=P1; v1 env=S1 @S; v1 env=P2 @P");
  for (const host of site.world.hosts) host.cutPower();
  site.world.host("lb").start();
  await play(site, "up p1 s1; v2 app=a2", "p1=v2[a2+P2] s1=v2[a2+S1] exit 0");
});

Deno.test("an only host that is restored without its records installs the retained version with its secret", async () => {
  const site = await Site.play("hosts p1; v1 R app=a1 env=E1; v2 app=a2; v2 env=E2");
  const host = site.world.host("p1");
  for (const suffix of [".deployed", ".events"]) host.loseFile(`/s${suffix}`);
  const count = host.runs.length;
  await play(site, "up p1", "p1=v2[a2+E2] exit 0");
  equal(host.runs.length, count + 1);
});

Deno.test("a host that returns with an old secret reports a pending catch-up until it has the new one", async () => {
  // The canary keeps the rotation from renewing the retained value.
  const site = await Site.play("hosts p1 p2 s1; v1 R app=a1 env=E1; v2 app=a2 @S; down p2; v1 env=E2 @P");
  const host = site.world.host("p2");
  const reportsPending = async () =>
    JSON.parse((await site.type(["status", "-format=json"], "p2")).output).pendingCatchUps !== undefined;
  host.start();
  await site.world.pass(200);
  while (await reportsPending()) await site.world.pass(100);
  equal(site.state, "p1=v1[a1+E2] p2=v1[a1+E2] s1=v2[a2+E1]");
});

Deno.test("a host deletes a secret once no rollback can return to it", async () => {
  const site = await Site.play("hosts p1; v1 R app=a1 env=OLD; v1 env=NEW");
  const { files } = site.world.host("p1").largeFiles.disk;
  const stored = () =>
    [...files.values()].flatMap((bytes) => /^V='(\w+)'/.exec(new TextDecoder().decode(bytes))?.[1] ?? [])
      .sort().join();
  equal(stored(), "NEW,OLD");
  await play(site, "v2 app=a2", "p1=v2[a2+NEW] exit 0");
  equal(stored(), "NEW");
  await play(site, "v2 env=WRONG; rb", "p1=v2[a2+NEW] exit 0");
  equal(stored(), "NEW");
});

Deno.test("a rollout warns that an earlier secret did not reach all hosts", async () => {
  const site = await Site.play("hosts p1 p2; v1 R app=a1 env=E1; v1 env=E2 stop=1; v2 app=a2");
  match(site.last.output, /^Warning: the last rollout of \.env did not finish/m);
  await play(site, "v2 env=E2; v3 app=a3", "p1=v3[a3+E2] p2=v3[a3+E2] exit 0");
  ok(!site.last.output.includes("Warning"), site.last.output);
});

for (const broken of ["p1", "p2"]) {
  Deno.test(`the rollback of a secret can be finished after it failed on ${broken}`, async () => {
    const site = await Site.play("hosts p1 p2; v1 R app=a1 env=E1");
    const host = site.world.host(broken);
    const { beforeRun } = host;
    host.beforeRun = () => (host.handlerFault = "fails", host.application.stop());
    await site.step("v1 A env=E2");
    host.beforeRun = beforeRun;
    await play(site, "paste", "p1=v1[a1+E1] p2=v1[a1+E1] exit 0");
    equal(host.runs.at(-1).outcome, "ok");
  });
}

for (const others of ["", " p3"]) {
  Deno.test(`a restarted leader doesn't retain a version that went past a host that is down: p1 p2${others}`, async () => {
    const site = await Site.play(`hosts p1 p2${others}; v1 R app=a1 env=E1`);
    for (const name of ["p2", "lb", "p1"]) site.world.host(name).killAgent();
    await site.world.pass(60_000);
    site.world.host("lb").start();
    await site.step("up p1");
    await site.step(`v2 app=a2 @p1${others.replace(" ", ",")}`);
    match(site.last.output, /^Done: \d ok$/m);
    await site.step("up p2");
    match(site.state, /p2=v1\[a1\+E1\]/);
  });
}

Deno.test("a host that loses a tag in a restart does not fall back to an older secret by itself", async () => {
  const site = await Site.play("hosts p1 s1; v1 R app=a1 env=P1; v1 env=S1 @S");
  await play(site, "down s1; retag s1 P; up s1", "p1=v1[a1+P1] s1=v1[a1+S1] exit 0");
  await play(site, "down s1; v1 env=P2 @P ALL; up s1", "p1=v1[a1+P2] s1=v1[a1+P2] exit 0");
});

/** Rolls out v1, and then v2 with a new secret and a filter on the tag that each run changes. */
async function retaggedSite(flags: string, failing?: string): Promise<Site> {
  const site = await Site.play("hosts p1 p2");
  for (const host of site.hosts) {
    const { beforeRun } = host;
    host.beforeRun = (payload, files) => {
      beforeRun(payload, files);
      if (host.name === failing) host.handlerFault = payload === "v2" ? "fails" : undefined;
      site.world.type(host, `tags -set=version=${payload}`);
    };
  }
  const rollout = `serf rollout ${flags} -tag=version=v1 -file=app -file=.env shop v2`;
  for (const step of ["v1 R app=a1 env=E1", "v2 DRY app=a2 env=E2", rollout]) await site.step(step);
  return site;
}

Deno.test("hosts keep a secret if its rollout's handler changes the tag that selected them", async () => {
  const site = await retaggedSite("-retain");
  await play(site, "v3 app=a3", "p1=v3[a3+E2] p2=v3[a3+E2] exit 0");
  await play(site, "v3 env=E3", "p1=v3[a3+E3] p2=v3[a3+E3] exit 0");
});

Deno.test("a rollback undoes a secret although its handler restores the tag that the secret was sent to", async () => {
  const manual = await retaggedSite("-retain=false");
  await play(manual, "serf rollback -tag=version=v2 shop", "p1=v1[a1+E1] p2=v1[a1+E1] exit 0");
  await play(manual, "v3 app=a3", "p1=v3[a3+E1] p2=v3[a3+E1] exit 0");
  for (const failing of ["p1", "p2"]) {
    const automatic = await retaggedSite("-auto-rollback", failing);
    equal(endOf(automatic), "p1=v1[a1+E1] p2=v1[a1+E1] exit 1");
    await play(automatic, "v3 app=a3", "p1=v3[a3+E1] p2=v3[a3+E1] exit 0");
  }
});

for (const [change, version] of [["v2 app=a2 env=E2", "v2[a2+E2]"], ["v1 env=E2", "v1[a1+E2]"]]) {
  Deno.test(`a rollback of '${change}' that stops at a failure makes no other host redeploy`, async () => {
    const site = new Site(["hosts p1 p2", "up p3"]);
    for (const step of ["hosts p1 p2", "v1 R app=a1 env=E1", change]) await site.step(step);
    const hosts = [...site.hosts];
    const beforeRuns = hosts.map(({ beforeRun }) => beforeRun);
    for (const host of hosts) host.beforeRun = () => host.handlerFault = "fails";
    await site.step("rb");
    hosts.forEach((host, index) => host.beforeRun = beforeRuns[index]);
    const [, spared] = /Not started: (p\d)/.exec(site.last.output);
    for (const step of [`down ${spared}`, `up ${spared}`]) await site.step(step);
    ok(site.state.includes(`${spared}=${version}`), site.state);
    await play(site, "rb; up p3", "p1=v1[a1+E1] p2=v1[a1+E1] p3=v1[a1+E1] exit 0");
  });
}

Deno.test("a returning host doesn't rerun its version with a secret that came or went with another one", async () => {
  const first = "hosts p1 p2 s1; v1 R app=a1 env=E1";
  await playTo(
    `${first}; down p2; v2 app=a2 env=E2 @P; up p2`,
    "p1=v2[a2+E2] p2=v1[a1+E1] s1=v1[a1+E1] exit 0",
  );
  await playTo(
    `${first}; v2 app=a2 env=E2; down p2; rb @P; up p2`,
    "p1=v1[a1+E1] p2=v2[a2+E2] s1=v2[a2+E2] exit 0",
  );
});

Deno.test("a host that is moved to another group during a rollout doesn't keep that rollout's secret", async () => {
  const site = await Site.play("hosts p1 p2 s1; v1 app=a1 env=P1 @P; v1 app=a1 env=S1 @S");
  const host = site.world.host("p1");
  const { beforeRun } = host;
  host.beforeRun = (payload, files) => {
    beforeRun(payload, files);
    host.reconfigure({ tags: site.world.host("s1").spec.tags });
  };
  await site.step("v1 env=P2 @P");
  await play(site, "v2 app=a2", "p1=v2[a2+S1] p2=v2[a2+P2] s1=v2[a2+S1] exit 0");
});

Deno.test("a rollback that is stopped, or has nothing left to do, still undoes the secret", async () => {
  const first = "hosts p1 p2; v1 R app=a1 env=E1";
  await playTo(`${first}; v1 env=E2 @p2; down p2; rb; up p2`, "p1=v1[a1+E1] p2=v1[a1+E1] exit 0");
  await playTo(`${first}; v1 env=E2; rb stop=2; rb; up p3`, "p1=v1[a1+E1] p2=v1[a1+E1] p3=v1[a1+E1] exit 0");
  await playTo(`${first}; v1 env=E2; rb stop=1; down p1; up p1`, "p1=v1[a1+E1] p2=v1[a1+E2] exit 1");
  await playTo(
    `${first}; v2 app=a2 env=E2; rb v1@a1 stop=1; rb v1@a1; up p3`,
    "p1=v1[a1+E1] p2=v1[a1+E1] p3=v1[a1+E1] exit 0",
  );
});

Deno.test("a returning host catches up on a secret that has worked with its version elsewhere", async () => {
  await playTo(
    "hosts p1 p2 p3; v1 R app=a1 env=E1; v2 app=a2 @p3; down p1; v1 app=a1 env=E2; up p1",
    "p1=v1[a1+E2] p2=v1[a1+E2] p3=v1[a1+E2] exit 0",
  );
});

Deno.test("a host that returns during the rollback of a secret follows it afterwards", async () => {
  const site = await Site.play("hosts p1 p2 p3; v1 R app=a1 env=E1; v1 env=E2; down p3");
  const { world } = site;
  new Program(world.host("lb"), ["rollback", "-observe=1m", "shop"], () => {});
  await world.pass(10_000);
  await site.step("up p3");
  await world.pass(400_000);
  equal(site.state, "p1=v1[a1+E1] p2=v1[a1+E1] p3=v1[a1+E1]");
});

for (const groups of ["env=P1; v1 env=S1 @S", "env=P1; v1 env=S1 @s1", "env=S1; v1 env=P1 @P"]) {
  for (const loss of ["down p1; up p1", "prune s1"]) {
    Deno.test(`a forgotten filter is refused for a group that the leader doesn't list: ${groups}; ${loss}`, async () => {
      const start = `hosts p1 p2 s1; v1 R app=a1 ${groups}; down s1; ${loss}`;
      const site = await playTo(`${start}; v1 env=P2 via=p1`, "p1=v1[a1+P1] p2=v1[a1+P1] refused A");
      match(
        site.last.output,
        /\(p1 and p2; hosts missing from the member list may use the one sent to [^;]*\)/,
      );
      await play(site, "paste", "p1=v1[a1+P2] p2=v1[a1+P2] exit 0");
      await play(site, "v1 env=P3 via=p1", "p1=v1[a1+P3] p2=v1[a1+P3] exit 0");
    });
  }
}

Deno.test("a group that the leader doesn't list holds up only a filter that may select it", async () => {
  const start = "hosts p1 p2 s1; v1 R app=a1 env=P1; v1 env=S1 @S; down s1; down p1; up p1";
  const site = await playTo(`${start}; v1 env=P2 @shop via=p1`, "p1=v1[a1+P1] p2=v1[a1+P1] refused A");
  await play(site, "v1 env=P2 @P via=p1; up s1", "p1=v1[a1+P2] p2=v1[a1+P2] s1=v1[a1+S1] exit 0");
});

Deno.test("a host that was removed holds up no secret, if it had the same copy as the others", async () => {
  const site = await playTo(
    "hosts p1 p2; v1 R app=a1 env=E1; down p2; prune p2; v1 env=E2",
    "p1=v1[a1+E2] exit 0",
  );
  await play(site, "v1 env=E3 @p1; v1 env=E3", "p1=v1[a1+E3] exit 0");
});

const UNLISTED = "down s1; down p1; up p1";

// deno-fmt-ignore
const HIDDEN_GROUPS = [
  ["after a new version", `v1 R app=a1 env=S1; v1 env=P1 @P; ${UNLISTED}; v1 app=a1b via=p1; v1 env=P2 via=p1`],
  ["if a listed host once shared its copy", `v1 R app=a1 env=P1; v1 env=S1 @s1,p2; v1 env=P1 @p2; ${UNLISTED}; v1 env=P2 via=p1`],
  ["if both filters have a tag in common", `v1 R app=a1 env=P1; v1 env=S1 @shop @S; ${UNLISTED}; v1 env=P2 @shop via=p1`],
  ["while a member without a handler is down", `v1 R app=a1 env=P1; v1 env=S1 @S; ${UNLISTED}; down lb; v1 env=P2 @shop via=p1`],
];

for (const [situation, steps] of HIDDEN_GROUPS) {
  Deno.test(`a group that the leader doesn't list is protected ${situation}`, async () => {
    match(endOf(await Site.play(`hosts p1 p2 s1; ${steps}`)), /^p1=\S+P1] p2=\S+P1] refused A$/);
  });
}

Deno.test("-all-groups is needed only once for a removed host, even if the secret stays the same", async () => {
  const removed = "hosts p1 s1; v1 R app=a1 env=E1; v1 env=S1 @s1; down s1; prune s1";
  await playTo(`${removed}; v2 app=a2 env=E1 ALL; v3 app=a3 env=E1`, "p1=v3[a3+E1] exit 0");
});

Deno.test("a returning host doesn't follow a rollback whose secret no live host is running with", async () => {
  const site = await Site.play(
    "hosts p1 p2; v1 R app=a1 env=E1; v1 env=E2; rb fail=p1; down p1; down p2; up p2",
  );
  await site.world.pass(150_000);
  equal(site.state, "p2=v1[a1+E2]");
});

Deno.test("a returning host takes no secret that came with another version, even along with a rotation", async () => {
  const missed = "hosts p1 p2 s1; handler key; v1 R app=a1 env=E1 key=K1; down p2; v2 app=a2 env=E2 @P";
  for (const rotation of ["v2 key=K2 @P", "v2 env=E2 @p1"]) {
    match((await Site.play(`${missed}; ${rotation}; up p2`)).state, / p2=v1\[a1\+E1\+K1] /);
  }
});

const REBUILT = "hosts p1 s1; v1 R app=a1 env=P1; v1 env=S1 @S; v1 env=E2 ALL; lose s1";
const NOT_RESTORED = /\.env cannot be restored on s1, because no live host is using the earlier copy/;

Deno.test("a rollback of a secret that no selected host can undo is refused, and changes nothing", async () => {
  const site = await playTo(`${REBUILT}; rb @S`, "p1=v1[a1+E2] s1=v1[a1+E2] exit 1");
  match(site.last.output, NOT_RESTORED);
  await play(site, "v2 app=a2", "p1=v2[a2+E2] s1=v2[a2+E2] exit 0");
});

Deno.test("a rollback of a secret names the hosts that have to keep it, and says how to restore theirs", async () => {
  const site = await playTo(`${REBUILT}; rb`, "p1=v1[a1+P1] s1=v1[a1+E2] exit 0");
  match(site.last.output, NOT_RESTORED);
  site.world.host("lb").largeFiles.inputs.set(".env", new TextEncoder().encode("V='S1'\n"));
  await play(site, "paste", "p1=v1[a1+P1] s1=v1[a1+S1] exit 0");
});

Deno.test("a returning host follows a rollback to a secret that only it uses", async () => {
  const merged = "hosts p1 s1; v1 R app=a1 env=P1; v1 env=S1 @S; v1 env=E2 ALL";
  await playTo(`${merged}; down s1; rb; up s1`, "p1=v1[a1+P1] s1=v1[a1+S1] exit 0");
});

Deno.test("a returning host follows a rollback, although a canary has failed with the restored secret", async () => {
  const undone = "hosts p1 p2 p3; v1 R app=a1 env=E1; v1 env=E2 @P; down p2; rb @P";
  match((await Site.play(`${undone}; v2 app=a2bad @p3; up p2`)).state, / p2=v1\[a1\+E1] /);
});

Deno.test("a tag that handlers have changed is not taken for a group that is down", async () => {
  const site = await retaggedSite("");
  await site.step("v3 DRY app=a3 env=E3");
  await site.step("serf rollout -tag=version=v2 -file=app -file=.env shop v3");
  await play(site, "v4 app=a4 env=E4", "p1=v4[a4+E4] p2=v4[a4+E4] exit 0");
});

Deno.test("a rollback of the first secret also takes it from a host that never ran without one", async () => {
  for (const change of ["v1 env=E1", "v2 app=a2 env=E1"]) {
    await playTo(`hosts p1; v1 R app=a1; ${change}; up p2; rb @shop`, "p1=v1[a1] p2=v1[a1] exit 0");
  }
});

Deno.test("a new host still waits for its own secret after a send to all hosts was rolled back", async () => {
  await playTo("hosts p1; v1 R app=a1 env=P1 @p1; v1 env=E2; rb; up p2", "p1=v1[a1+P1] p2=none exit 0");
});

Deno.test("a host that returns to its own signed secret gets no warning about the one that it missed", async () => {
  const signed = (env: string) => `v1 app=a1 env=${env} sig=a1+${env}`;
  const steps = `hosts p1 p2; handler signed; ${signed("E1")}; down p2; ${signed("E2")}; up p2; ${
    signed("E3")
  }`;
  const site = await playTo(`${steps}; rb @p2`, "p1=v1[a1+E3] p2=v1[a1+E1] exit 0");
  ok(!site.last.output.includes("cannot be restored"), site.last.output);
});

Deno.test("a new or rebuilt host waits if the first secret was rolled back for it, but not for others", async () => {
  const start = "hosts p1 s1; v1 R app=a1; v2 app=a2 env=E1";
  await playTo(`${start}; rb @S; up s2`, "p1=v2[a2+E1] s1=v1[a1] s2=none exit 0");
  await playTo(`${start}; rb @s1; lose s1; v3 app=a3`, "p1=v3[a3+E1] s1=none exit 2");
});

Deno.test("a returning host doesn't take another host's newer secret for a successful rollback", async () => {
  const failed = "hosts s1 p1; v1 R app=a1 env=E1; v1 env=E2; down p1; rb fail=s1";
  await playTo(`${failed}; v1 env=E3 @s1; up p1`, "p1=v1[a1+E2] s1=v1[a1+E3] exit 0");
});

Deno.test("a group that the leader doesn't list is protected after an edit that it shared with a named host", async () => {
  const edited = "hosts p1 s1; v1 R app=a1; v1 env=E1 @P; v1 env=E1 @s1; appenv p1 E2";
  await playTo(`${edited}; v1 env=E5 @s1; down p1; prune p1; v1 env=E6`, "s1=v1[a1+E5] refused A");
});

Deno.test("a returning host follows a successful rollback, although the others have a newer secret by now", async () => {
  const undone = "hosts p1 s1; v1 R app=a1 env=E1; v1 env=E2; down s1; rb";
  await playTo(`${undone}; v1 env=E3 @P; up s1`, "p1=v1[a1+E3] s1=v1[a1+E1] exit 0");
});

Deno.test("no host waits for a first secret that was rolled back on all hosts by tag", async () => {
  const sent = "hosts p1 s1; v1 R app=a1; v2 app=a2 env=E1";
  for (const steps of ["rb @shop; up p2", "rb @P; rb @S; up p2", "up p2; down p2; rb @P; rb @S; up p2"]) {
    await playTo(`${sent}; ${steps}; v3 app=a3`, "p1=v3[a3] p2=v3[a3] s1=v3[a3] exit 0");
  }
});

Deno.test("a filtered rollback leaves the secret of a host that the leader doesn't list", async () => {
  for (const filter of ["@P", "@p1"]) {
    const rest = `down s1; prune s1; rb ${filter}; up s1`;
    await playTo(`hosts p1 s1; v1 R app=a1 env=E1; v1 env=E2; ${rest}`, "p1=v1[a1+E1] s1=v1[a1+E2] exit 0");
    await playTo(
      `hosts p1 s1; v1 app=a1 env=E1; v2 app=a2 env=E2; ${rest}; v3 app=a3`,
      "p1=v3[a3+E1] s1=v3[a3+E2] exit 0",
    );
  }
});
