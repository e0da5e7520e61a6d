/** One fault gets one finding, which names the last change. Each test follows its advice, and the service returns. */
import { DEPLOY } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { retain, versionsOf, webHosts } from "../rollouts/fleets.ts";
import { archive, diagnosis, expectCure, onlyFinding, retainFiles, visit } from "./visits.ts";

const WITH_FILES = { handlers: [{ ...DEPLOY, files: true }] };
const withNewHost = (change = {}, own = {}) => [
  ...webHosts(2, change),
  { ...webHosts(3, own)[2], isLate: true },
];

visit(
  "it advises a rollback if a release crashes on all hosts after its rollout",
  webHosts(2),
  async (world) => {
    await retain(world, "v1");
    world.release("v2", { crashMs: 45_000 });
    await retain(world, "v2");
    await world.pass(55_000);
    const { evidence, commands } = await onlyFinding(world, "service-down w1,w2");
    match(
      evidence,
      /^`deploy v2` was rolled out \d\d s ago by ci from lb\.\nIt is not working on any host that has it\.\n[^\n]*$/,
    );
    deepEqual(commands, ["rollback deploy"]);
    await expectCure(world, commands[0], 2);
  },
);

visit(
  "it advises setting `files` if a new host's handler does not accept the version's files",
  withNewHost(WITH_FILES),
  async (world, _lb, w1, _w2, w3) => {
    await retainFiles(world, "v1");
    w3.application.doomed.add("web");
    w3.handlerFault = "fails";
    w3.start();
    await world.pass(20_000);
    const { evidence, advice, commands } = await onlyFinding(world, "retained-failed w3");
    match(evidence, /The handler on w3 does not accept files, but this version includes files/);
    match(advice, /^Add `"files": true` to the handler for user:deploy on w3/);
    deepEqual(commands, ["reload", "rollout -node=w3 deploy v1"]);
    w3.application.doomed.clear();
    w3.handlerFault = undefined;
    w3.reconfigure(WITH_FILES);
    await world.pass(2_000);
    await expectCure(world, commands[1], 3);
    deepEqual([[...w3.runs.at(-1).files.keys()], w1.payloads], [["app"], ["v1"]]);
  },
);

visit(
  "it warns at once about a rollout that was interrupted by its leader's restart",
  webHosts(3),
  async (world, lb, ...hosts) => {
    await retain(world, "v1");
    world.type(lb, "rollout -retain deploy v2");
    await world.reach(() => hosts[0].application.version === "v2");
    lb.killAgent();
    lb.start();
    await world.pass(30_000);
    const { evidence, commands } = await onlyFinding(world, "versions-differ w1");
    match(evidence, /interrupted when its leader lb restarted/);
    await expectCure(world, commands[0], 3);
    deepEqual(versionsOf(...hosts), ["v2", "v2", "v2"]);
  },
);

visit(
  "it reports differing versions when a new host catches up after a rollout with -retain=false",
  withNewHost(),
  async (world, lb, w1, _w2, w3) => {
    await retain(world, "v1");
    await world.run(lb, "rollout -observe=0s -retain=false deploy v2");
    deepEqual((await diagnosis(world)).findings, []);
    world.release("v1", { runMs: 15_000 });
    w3.start();
    await world.reach(() => w3.runs.length > 0);
    deepEqual((await diagnosis(world)).findings, []);
    await world.pass(20_000);
    const { evidence, commands } = await onlyFinding(world, "versions-differ w1,w2");
    match(evidence, /'v2' was not retained/);
    deepEqual(commands, ["rollout -skip-current -retain deploy v2"]);
    await expectCure(world, commands[0], 3);
    deepEqual([w3.application.version, w1.payloads], ["v2", ["v1", "v2"]]);
  },
);

visit(
  "it advises freeing up space if a full disk made a rollout fail",
  webHosts(2, WITH_FILES),
  async (world, lb, w1) => {
    await retainFiles(world, "v1");
    w1.largeFiles.disk.capacityBytes = 20_500_000;
    const rollout = `rollout -observe=0s -retain ${archive(world, "v2")} deploy v2`;
    equal((await world.run(lb, rollout)).exitCode, 1);
    const { text, evidence, advice } = await onlyFinding(world, "rollout-failed w1");
    match(text, /^The last rollout of `deploy` has failed on w1/);
    match(evidence, /w1 has only 20 MB free/);
    equal(advice, "Free up disk space on w1. Then repeat the rollout.");
    w1.largeFiles.disk.capacityBytes = Infinity;
    await expectCure(world, rollout, 2);
  },
);

visit(
  "it advises a longer -check-timeout if a version starts too slowly",
  webHosts(2),
  async (world, lb, ...hosts) => {
    await retain(world, "v1");
    world.release("v2", { startMs: 20_000 });
    await world.run(lb, "rollout -retain -check-timeout=10s deploy v2");
    await world.pass(20_000);
    const { text, commands } = await onlyFinding(world, "retained-failed w1");
    match(text, /did not pass in time\. They are passing now\.$/);
    deepEqual(commands, ["rollout -check-timeout=1m -skip-current -retain deploy v2"]);
    await expectCure(world, commands[0], 2);
    deepEqual(versionsOf(...hosts), ["v2", "v2"]);
  },
);

visit(
  "it reports the retained version's files as missing only when no host has them",
  withNewHost(WITH_FILES, WITH_FILES),
  async (world, lb, w1, w2, w3) => {
    await retainFiles(world, "v1");
    await retainFiles(world, "v2");
    for (const host of [lb, w1]) host.largeFiles.disk.files.clear();
    const partly = await diagnosis(world);
    deepEqual([partly.findings, partly.remarks], [[], []]);
    w2.largeFiles.disk.files.clear();
    const { text, advice } = await onlyFinding(world, "files-missing w1,w2");
    equal(text, "No live member has the files of `deploy v2`, which is retained.");
    const [note] = (await diagnosis(world)).remarks;
    deepEqual([note.code, /`deploy v1`/.test(note.text)], ["way-back-lost", true]);
    const [, flags] = /`(-retain) -file`/.exec(advice)!;
    await expectCure(world, `rollout ${flags} ${archive(world, "v2")} -observe=0s deploy v2`, 2);
    w3.start();
    await world.reach(() => w3.application.version === "v2");
  },
);

visit(
  "it notes a DNS client that stopped sending queries, until the client resumes",
  webHosts(1),
  async (world, lb) => {
    let isRunning = true;
    const ask = () => {
      if (isRunning) lb.resolve("web");
      world.after(1_000, ask);
    };
    const notes = async () =>
      (await diagnosis(world)).remarks.map(({ code, members }) => `${code} ${members}`);
    ask();
    await world.pass(125_000);
    deepEqual(await notes(), []);
    isRunning = false;
    await world.pass(30_000);
    lb.resolve("web");
    deepEqual(await notes(), ["dns-client-silent lb"]);
    isRunning = true;
    await world.pass(12_000);
    deepEqual(await notes(), []);
  },
);

visit(
  "without -service, it says that connections to the service were not tested",
  webHosts(1),
  async (world, lb) => {
    match(
      (await world.run(lb, "doctor")).output,
      /^No problems found\.\nConnections to web were not tested\. .* add -service=web\.$/,
    );
    // This world refuses all connections to services, as a firewall can.
    const { output } = await world.run(lb, "doctor -service=web");
    match(output, /Code: service-unreachable/);
    ok(!output.includes("not tested"));
  },
);

visit(
  "it names a failing handler by its event, and only notes the failure once that event succeeds",
  webHosts(1, { handlers: [{ command: "configure", events: ["user:tune", "user:warm"] }] }),
  async (world, lb) => {
    const send = (event: string) => world.run(lb, `event ${event}`).then(() => world.pass(5_000));
    world.release("bad", { handler: "fails" });
    await send("tune bad");
    await send("warm good");
    match(
      (await onlyFinding(world, "handler-failed w1")).text,
      /^The handler of `user:tune` is failing on w1/,
    );
    await send("tune good");
    const { findings, remarks } = await diagnosis(world);
    deepEqual([findings, remarks.map(({ code }) => code)], [[], ["handler-recovered"]]);
  },
);

visit(
  "it reports files that a handler left behind if they cannot be deleted",
  webHosts(2, WITH_FILES),
  async (world, _lb, w1) => {
    const { disk } = w1.largeFiles;
    disk.removalFault = "it is a mount point";
    await retainFiles(world, "v1");
    const { text, evidence } = await onlyFinding(world, "files-left w1");
    match(text, /cannot delete what a handler has left in \/files\/copy-\w{8}\.$/);
    match(evidence, /inner: it is a mount point\.$/);
    for (const name of disk.files.keys()) if (name.includes("/")) disk.files.delete(name);
    await world.pass(30_000);
    deepEqual((await diagnosis(world)).findings, []);
  },
);
