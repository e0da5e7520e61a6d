/** Rollouts that change only the code or only the secret. The leader `lb` has no handler, and so holds no files. */
import { DEPLOY } from "../../lab/rollouts/world/host_spec.ts";
import { World } from "../../lab/rollouts/world/world.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { untilPrinted, webHosts } from "./fleets.ts";
import { Fleet, releaseScenario, WITH_FILES, withLateHosts } from "./releases.ts";

const withFiles = (hosts) => hosts.map((host) => ({ ...host, ...WITH_FILES }));
const KEEP = ["-retain", "-keep-files"];

/** @returns the flags that send these files. */
function send({ world }, files: Record<string, string>): string[] {
  return Object.entries(files).map(([name, text]) => {
    for (const host of world.hosts) {
      host.largeFiles.inputs.set(`${text}/${name}`, new TextEncoder().encode(text));
    }
    return `-file=${text}/${name}`;
  });
}

function assertFiles(hosts, expected: Record<string, string>): void {
  for (const { runs } of hosts) {
    const texts = [...runs.at(-1).files].map(([name, bytes]) => [name, new TextDecoder().decode(bytes)]);
    deepEqual(Object.fromEntries(texts), expected);
  }
}

// The judge of `releaseScenario` tells versions apart by their payloads, so it cannot follow a rollback between two sets.
Deno.test(
  "-keep-files lets a rollout change only the code or only the secret, and a rollback restores the old secret",
  async () => {
    const world = new World([{ name: "lb", copies: [], handlers: [] }, ...withFiles(withLateHosts(2, 1))]);
    const [lb, w1, w2, w3] = world.hosts;
    const fleet = new Fleet(await world.start(), lb, [w1, w2, w3]);
    match((await fleet.attempt("v1", ...KEEP)).output, /no version to keep files from/);
    const first = await fleet.rollOut("v1", ...KEEP, ...send(fleet, { app: "code1", ".env": "key1" }));
    match(first.output, /^No file is kept, because the targets have no version/m);
    const build = await fleet.rollOut("v2", ...KEEP, ...send(fleet, { app: "code2" }));
    match(build.output, /^Kept from v1@\w{8}: \.env\nDone: 2 ok/m);
    assertFiles([w1, w2], { app: "code2", ".env": "key1" });

    const secret = [...KEEP, ...send(fleet, { ".env": "key2" })];
    match((await fleet.attempt("v2", "-dry-run", ...secret)).output, /^Kept from v2@\w{8}: app$/m);
    await fleet.rollOut("v2", ...secret);
    await fleet.start(w3);
    assertFiles([w1, w2, w3], { app: "code2", ".env": "key2" });
    const [repeat, again] = [
      await fleet.attempt("v2", "-format=json", ...secret),
      await fleet.rollOut("v2", ...secret),
    ];
    match(repeat.output, /"isRepair": true/);
    ok(repeat.output.includes(/Kept from (v2@\w{8})/.exec(again.output)![1]), repeat.output);

    match((await fleet.rollBack()).output, /^Files that change: \.env$/m);
    assertFiles([w1, w2, w3], { app: "code2", ".env": "key1" });
    await fleet.rollOut("v3", ...KEEP);
    assertFiles([w1, w2, w3], { app: "code2", ".env": "key1" });
    equal(lb.largeFiles.disk.files.size, 0);
  },
);

releaseScenario(
  "-keep-files does not give a production secret to a staging host",
  withFiles(webHosts(2)),
  async (fleet, w1, w2) => {
    await fleet.rollOut("v1", "-retain", ...send(fleet, { app: "code1", ".env": "production" }));
    await fleet.rollOut("v1", "-node=w2", ...send(fleet, { app: "code1", ".env": "staging" }));
    await fleet.makeSick(w2);
    w2.handlerFault = undefined;
    const code = ["-keep-files", ...send(fleet, { app: "code2" })];
    await fleet.rollOut("v2", "-node=w2", ...code);
    assertFiles([w2], { app: "code2", ".env": "staging" });
    await fleet.rollOut("v2", ...code);
    assertFiles([w1], { app: "code2", ".env": "production" });
    assertFiles([w2], { app: "code2", ".env": "staging" });
    await fleet.rollOut("v2", "-all-groups", ...code, ...send(fleet, { ".env": "production" }));
    assertFiles([w1, w2], { app: "code2", ".env": "production" });

    await fleet.rollOut("v3", "-node=w2", ...code);
    await fleet.rollOut("v4", ...code);
    assertFiles([w1, w2], { app: "code2", ".env": "production" });
  },
);

for (const retain of [["-retain"], []]) {
  releaseScenario(
    `A queued rollout with -keep-files gets the new secret, ${
      retain.length > 0 ? "with" : "without"
    } -retain`,
    withFiles(webHosts(2)),
    async (fleet, w1, w2) => {
      await fleet.rollOut("v1", ...retain, ...send(fleet, { app: "code1", ".env": "key1" }));
      const secret = fleet.begin(
        "v1",
        ...retain,
        "-keep-files",
        "-observe=20s",
        ...send(fleet, { ".env": "key2" }),
      );
      await untilPrinted(fleet.world, secret, /: observing/);
      await fleet.rollOut("v2", ...retain, "-keep-files", ...send(fleet, { app: "code2" }));
      ok(secret.hasSucceeded, secret.output);
      assertFiles([w1, w2], { app: "code2", ".env": "key2" });
      match((await fleet.rollBack()).output, /Going to v1\nFiles that change: app\n/);
      assertFiles([w1, w2], { app: "code1", ".env": "key2" });
    },
  );
}

releaseScenario(
  "A queued rollout of a new secret is refused if the version changed while it was waiting",
  withFiles(webHosts(2)),
  async (fleet, w1, w2) => {
    await fleet.rollOut("v1", "-retain", ...send(fleet, { app: "code1", ".env": "key1" }));
    const job = fleet.begin("v2", ...KEEP, "-observe=20s", ...send(fleet, { app: "code2" }));
    await untilPrinted(fleet.world, job, /: observing/);
    const secret = await fleet.attempt("v1", ...KEEP, ...send(fleet, { ".env": "key2" }));
    match(secret.output, /This would also return w1 and w2 from v2 to v1/);
    ok(secret.exitCode === 1 && !secret.output.includes("Kept"), secret.output);
    await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
    assertFiles([w1, w2], { app: "code2", ".env": "key1" });
    match((await fleet.rollBack()).output, /Going to v1/);
    assertFiles([w1, w2], { app: "code1", ".env": "key1" });
  },
);

releaseScenario(
  "-keep-files does not give a later version's code to a payload that was first retained without files",
  withFiles(webHosts(2)),
  async (fleet, w1, w2) => {
    await retainWithoutFiles(fleet, "v2");
    await fleet.rollOut("v2", "-retain", ...send(fleet, { app: "code2", ".env": "key1" }));
    await fleet.rollOut("v3", ...KEEP, ...send(fleet, { app: "code3" }));
    const secret = await fleet.attempt("v2", ...KEEP, ...send(fleet, { ".env": "key2" }));
    match(secret.output, /This would also return w1 and w2 from v3 to v2/);
    assertFiles([w1, w2], { app: "code3", ".env": "key1" });
  },
);

for (const retain of [["-retain"], []]) {
  releaseScenario(
    `One rollback undoes a retained event and the rollout of its files, ${
      retain.length > 0 ? "with" : "without"
    } -retain`,
    withFiles(webHosts(2)),
    async (fleet, w1, w2) => {
      await retainWithoutFiles(fleet, "v2");
      await fleet.rollOut("v2", ...retain, ...send(fleet, { app: "code2", ".env": "key1" }));
      match((await fleet.rollBack()).output, /Going to v1/);
      await fleet.endsOn({ w1: "v1", w2: "v1" }, "v1");
      assertFiles([w1, w2], { app: "code1", ".env": "key1" });
    },
  );
}

releaseScenario(
  "-auto-rollback restores the earlier version if the first rollout of a retained payload fails",
  withFiles(webHosts(2)),
  async (fleet, w1, w2) => {
    await retainWithoutFiles(fleet, "v2");
    await fleet.failOn(
      w2,
      "v2",
      "-retain",
      "-auto-rollback",
      ...send(fleet, { app: "code2", ".env": "key1" }),
    );
    await fleet.endsOn({ w1: "v1", w2: "v1" }, "v1");
    assertFiles([w1, w2], { app: "code1", ".env": "key1" });
  },
);

releaseScenario(
  "A rollback still undoes a canary after the retained files are resent to a host that missed them",
  webHosts(2, { handlers: [{ ...DEPLOY, files: true, retained: false }] }),
  async (fleet, _w1, w2) => {
    const files = send(fleet, { app: "code2" });
    await fleet.rollOut("v1", "-retain", ...send(fleet, { app: "code1" }));
    await fleet.leave(w2);
    await fleet.rollOut("v2", "-retain", ...files);
    await fleet.start(w2);
    await fleet.rollOut("v3", "-node=w1", ...send(fleet, { app: "code3" }));
    match((await fleet.rollOut("v2", "-node=w2", "-format=json", ...files)).output, /"isRepair": true/);
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
  },
);

releaseScenario(
  "The first rollout to supply files for a retained payload counts as a release, even if it was queued",
  withFiles(webHosts(2)),
  async (fleet, w1, w2) => {
    await fleet.rollOut("v1", "-retain", ...send(fleet, { app: "code1" }));
    const canary = await fleet.beginCanary(
      "v3",
      "-node=w1",
      "-observe=40s",
      ...send(fleet, { app: "code3" }),
    );
    await fleet.world.run(fleet.lb, "event -retain deploy v2");
    await fleet.world.pass(5_000);
    ok(!canary.isOver, canary.output);
    const job = await fleet.rollOut("v2", "-retain", "-format=json", ...send(fleet, { app: "code2" }));
    ok(!job.output.includes("isRepair"), job.output);
    assertFiles([w1, w2], { app: "code2" });
  },
);

releaseScenario(
  "A rollout that was queued behind one that adds a file is refused at its turn",
  withFiles(webHosts(2)),
  async (fleet, w1, w2) => {
    await fleet.rollOut("v1", "-retain", ...send(fleet, { app: "code1" }));
    const job = fleet.begin("v2", "-observe=20s", ...send(fleet, { app: "code2", conf: "conf1" }));
    await untilPrinted(fleet.world, job, /: observing/);
    match((await fleet.attempt("v3", ...send(fleet, { app: "code3" }))).output, /lacks the file conf/);
    assertFiles([w1, w2], { app: "code2", conf: "conf1" });
  },
);

/** The hosts have v1, and wait for the files of `version`. */
async function retainWithoutFiles(fleet: Fleet, version: string): Promise<void> {
  await fleet.rollOut("v1", "-retain", ...send(fleet, { app: "code1", ".env": "key1" }));
  await fleet.world.run(fleet.lb, `event -retain deploy ${version}`);
  await fleet.world.pass(20_000);
}
