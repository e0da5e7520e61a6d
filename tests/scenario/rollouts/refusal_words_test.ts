/** What commands say when they refuse or fail. rows.ts has where the sequences must end. */
import { equal, match, ok } from "../../support/assert.ts";
import { webHosts } from "./fleets.ts";
import { releaseScenario, WITH_FILES, withLateHosts } from "./releases.ts";

const withFiles = (hosts) => hosts.map((host) => ({ ...host, ...WITH_FILES }));

releaseScenario(
  "After all hosts are rebuilt, a rollback suggests a command that restores the previous version",
  webHosts(2),
  async (fleet, w1, w2) => {
    await fleet.retain("v1", "v2");
    for (const host of [w1, w2]) host.rebuild();
    await fleet.start(w1, w2);
    const { output } = await fleet.rollBack();
    match(output, /Now v2 runs on w1 and w2\. To go to v1, run: serf rollback deploy v1$/);
    equal((await fleet.rollBackTo("v1")).exitCode, 0);
    await fleet.endsOn({ w1: "v1", w2: "v1" }, "v1");
    match(
      (await fleet.rollBack()).output,
      /^Nothing is left to do: no host has v2\. Now v1 runs on w1 and w2\./,
    );
  },
);

releaseScenario(
  "After all members are rebuilt, a rollback says that no earlier version is known, and suggests a rollout",
  webHosts(1),
  async (fleet, w1) => {
    await fleet.retain("v1", "v2");
    for (const host of [w1, fleet.lb]) {
      host.rebuild();
      await fleet.start(host);
    }
    const { output } = await fleet.rollBack();
    match(
      output,
      /Now v2 runs on w1\. No earlier version is known to work\. Deploy a working version with 'serf rollout'$/,
    );
  },
);

releaseScenario(
  "A rollback of a new host suggests the previous version of the other hosts",
  withFiles(withLateHosts(1, 1)),
  async (fleet, _w1, w2) => {
    for (const version of ["v1", "v2", "v3"]) await fleet.rollOut(version, "-retain", fleet.file(version));
    await fleet.start(w2);
    const { output } = await fleet.rollBack("-node=w2");
    match(output, /Now v3 runs on w2\..* To go to v2, run: serf rollback -node=w2 deploy v2$/);
    equal((await fleet.rollBackTo("v2", "-node=w2")).exitCode, 0);
    await fleet.endsOn({ w1: "v3", w2: "v2" }, "v3");
  },
);

releaseScenario(
  "A rollback of a new host suggests neither a canary nor a version that another host has rolled back",
  withLateHosts(2, 1),
  async (fleet, _w1, _w2, w3) => {
    await fleet.retain("v1", "v2");
    await fleet.rollBack("-node=w1");
    await fleet.rollOut("canary", "-node=w2");
    await fleet.retain("v3");
    await fleet.start(w3);
    match((await fleet.rollBack("-node=w3")).output, /run: serf rollback -node=w3 deploy v1$/);
  },
);

releaseScenario(
  "A filter that also matches part of another value sends no files, whichever of the hosts is down",
  withFiles(webHosts(2)).map((host, i) => ({ ...host, tags: { env: ["prod", "preprod"][i] } })),
  async (fleet, ...hosts) => {
    await fleet.rollOut("v1", fleet.file("v1"));
    for (const host of hosts) {
      await fleet.leave(host);
      const flags = ["-retain", "-min-healthy=0", fleet.file("v2")];
      const { output } = await fleet.attempt("v2", "-tag env=prod", ...flags);
      match(output, /-tag env=prod also matches preprod\. Use 'env=\^prod\$' for an exact match/);
      await fleet.start(host);
    }
    await fleet.endsOn({ w1: "v1", w2: "v1" });
  },
);

releaseScenario(
  "A rollout with no payload or files asks for them, and suggests neither a repair nor a rollback",
  withFiles(webHosts(1)),
  async (fleet) => {
    await fleet.rollOut("v1", fleet.file("v1"));
    await fleet.rollOut("v2", fleet.file("v2"));
    const { output } = await fleet.finish(fleet.world.type(fleet.lb, "rollout deploy"));
    match(output, /To continue, specify a version and send its files with -file$/);
    ok(!/repair|rollback/.test(output), output);
  },
);

releaseScenario("serf history describes the rollback of an empty payload", webHosts(1), async (fleet) => {
  await fleet.rollOut("v1");
  await fleet.finish(fleet.world.type(fleet.lb, "rollout -observe=0s deploy"));
  await fleet.rollBack();
  match(
    (await fleet.world.run(fleet.lb, "history")).output.replace(/\s+/g, " "),
    /A rollback of the empty payload/,
  );
});

releaseScenario(
  "A rollback still includes hosts whose handlers changed the tag that selected them",
  webHosts(3),
  async (fleet, ...hosts) => {
    for (const host of hosts) {
      host.beforeRun = (payload) => fleet.world.type(host, `tags -set=version=${payload}`);
    }
    await fleet.rollOut("v1");
    await fleet.failOn(hosts[1], "v2", "-tag=version=v1", "-auto-rollback");
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" });
    await fleet.rollOut("v3");
    fleet.world.release("v1", { crashMs: 0, hosts: ["w2"] });
    const { output } = await fleet.rollBack("-tag=version=v3");
    match(output, /To finish the rollback, run: serf rollback -node=w1 -node=w2 -node=w3 deploy$/);
  },
);

releaseScenario(
  "A refusal lists where the versions ran if no rollback is safe for all hosts",
  withFiles(webHosts(2)),
  async (fleet) => {
    await fleet.rollOut("v1", fleet.file("production"), "-node=w1");
    await fleet.rollOut("v1", fleet.file("staging"), "-node=w2");
    await fleet.rollOut("v2", fleet.file("both"));
    const { output } = await fleet.rollBackTo("v1");
    match(
      output,
      /Earlier versions: 'v1@\w+' on w2; 'v1@\w+' on w1\. Serf cannot suggest one for all these hosts/,
    );
    ok(!/run:|known to work/.test(output), output);
  },
);

releaseScenario(
  "A release whose leader has lost power is not a rollback target",
  webHosts(2),
  async (fleet, w1) => {
    await fleet.rollOut("v1");
    fleet.world.type(fleet.lb, "rollout -observe=5m deploy bad");
    await fleet.world.reach(() => w1.payloads.includes("bad"));
    await fleet.world.pass(5_000);
    fleet.lb.cutPower();
    await fleet.start(fleet.lb);
    await fleet.rollOut("v2");
    match(
      (await fleet.rollBack()).output,
      /w1 would go back to bad, which was stopped partway through its rollout\. .* run: serf rollback deploy v1$/,
    );
  },
);
