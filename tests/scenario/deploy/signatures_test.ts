/**
 * Every way to start a handler with `signers`. The fake `ssh-keygen` accepts any well-formed signature, so a forged
 * version here has a file that its manifest does not match. tests/e2e/signatures_test.ts uses the real program.
 */
import { createHash } from "node:crypto";
import { versionsDiffer } from "../../../lib/agent/diagnosis/versions_differ.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { defineCommand } from "./commands.ts";
import { FILE_HANDLER } from "./file_fleet.ts";
import { bytesOf, startLed } from "./fleet.ts";

const KEY = "AAAAC3Nz";
const OPEN = { ...FILE_HANDLER, prepare: "build" };
const SIGNED = { ...OPEN, signers: "/signers" };
const UNVERIFIED = /^h1 failed .*not signed/;

/** Lets the agent read the handlers' copies through the same ports as on a real host. */
function setUp(host, handlers) {
  const { files, largeFiles } = host;
  const { disk } = largeFiles;
  const nameOf = (path) => path.slice(disk.path.length + 1);
  files.set("/signers", `ci ssh-ed25519 ${KEY}\n`);
  files.listDirectory = (path) => Array.from(disk.filesIn(path).keys(), (name) => ({ name }));
  files.remove = (path) => Promise.resolve(disk.files.delete(nameOf(path)));
  host.openInput = (path) => {
    largeFiles.inputs.set(path, disk.files.get(nameOf(path)));
    return largeFiles.openInput(path);
  };
  host.builds = defineCommand(host, "build", () => ({ ms: 2_000 }));
  host.behave = (payload) => ({
    ms: payload === "slow" && host.name === "h1" ? 30_000 : 1_000,
    outcome: "works",
  });
  host.configure({ eventHandlers: handlers });
}

/** Only h1 has the given handlers. h2 accepts anything, so it can supply forged files, like a compromised member. */
function start(handlers = [SIGNED]) {
  return startLed(2, ([h1, h2]) => {
    setUp(h1, handlers);
    setUp(h2, [OPEN]);
  });
}

/** The payload `forged` gets a file that differs from the signed one, and `unsigned` gets no signature. */
async function uploadFiles(fleet, payload) {
  const [leader] = fleet.hosts;
  const sum = (text) => createHash("sha256").update(text).digest("hex");
  const contents = Object.entries({
    app: payload === "forged" ? "malware" : "code",
    "serf.sig": `${sum(`${payload}\n`)}  -\n${sum("code")}  app\n` +
      `-----BEGIN SSH SIGNATURE-----\n${KEY}\n-----END SSH SIGNATURE-----\n`,
  }).filter(([name]) => payload !== "unsigned" || name !== "serf.sig");
  const upload = leader.agent.deployments.files.upload("deploy");
  await upload.announce(contents.map(([name, text]) => ({ name, bytes: text.length })));
  for (const [name, text] of contents) await upload.append(name, bytesOf(text));
  return upload;
}

async function send(fleet, payload, node, options = {}) {
  const [leader] = fleet.hosts;
  const upload = await uploadFiles(fleet, payload);
  const filterNodes = node === undefined ? [] : [node];
  const rollout = await fleet.plan(leader, payload, { observe: "0s", filterNodes, ...options }, upload);
  const [result] = await fleet.finish(rollout);
  upload.close();
  return result;
}

/** Gives h2 a version that an event can promote to h1, because both hosts had the same files before. */
async function sendToCanary(fleet, payload) {
  const [, h1] = fleet.hosts;
  if (h1.runs.length === 0) await send(fleet, "base");
  await send(fleet, payload, "h2");
}

async function emit(fleet, payload, coalesce = false) {
  fleet.hosts[0].agent.userEvent("deploy", bytesOf(payload), coalesce);
  await fleet.pass(200);
}

/** Calls `work` once, as soon as the condition holds. */
function when(host, isDue, work) {
  host.after(20, () => isDue() ? work() : when(host, isDue, work));
}

/** The commands that ran on a host for this payload. */
function commandsFor(host, payload) {
  const count = (calls, name) => calls.filter((call) => call.payload === payload).map(() => name);
  return [...count(host.builds, "build"), ...count(host.runs, "deploy")];
}

async function catchUp(fleet, payload) {
  const [leader, h1] = fleet.hosts;
  await fleet.until(h1.agent.leave());
  h1.agent.shutdown();
  await send(fleet, payload, undefined, { retain: true });
  await h1.start(leader);
}

/** Leaves an event with this payload waiting in the queue of h1. */
async function queueEvent(fleet, payload) {
  await sendToCanary(fleet, "slow");
  await sendToCanary(fleet, payload);
  await emit(fleet, "slow");
  await fleet.reach(() => fleet.hosts[1].payloads.includes("slow"));
  await emit(fleet, payload);
}

const TRIGGERS = {
  "a rollout": (fleet, payload) => send(fleet, payload, "h1"),
  "a catch-up": catchUp,
  async "a rollback"(fleet, payload, leader, h1) {
    h1.reload(OPEN);
    await send(fleet, payload, "h1");
    await send(fleet, "v2", "h1");
    h1.reload(SIGNED);
    h1.builds.length = h1.runs.length = 0;
    await fleet.finish(await fleet.planRollback(leader, { filterNodes: ["h1"] }));
  },
  async "a retry"(fleet, payload, _leader, h1) {
    h1.reload({ ...SIGNED, retries: 5 });
    h1.files.delete("/signers");
    await catchUp(fleet, payload);
    await fleet.reach(() => h1.log.some((line) => line.includes("open /signers")));
    h1.files.set("/signers", `ci ssh-ed25519 ${KEY}\n`);
  },
  async "a plain event"(fleet, payload) {
    await sendToCanary(fleet, payload);
    await emit(fleet, payload);
  },
  async "a coalesced event"(fleet, payload) {
    await sendToCanary(fleet, payload);
    await emit(fleet, payload, true);
  },
  async "an event restored from disk"(fleet, payload, leader, h1) {
    await queueEvent(fleet, payload);
    await h1.restart("agent", 100, leader);
  },
  async "an event that waits during a reload"(fleet, payload, _leader, h1) {
    h1.reload(OPEN);
    await queueEvent(fleet, payload);
    h1.reload(SIGNED);
  },
  async "an event that waits while a reload adds an unsigned twin for other hosts"(
    fleet,
    payload,
    _leader,
    h1,
  ) {
    await queueEvent(fleet, payload);
    h1.reload({ ...OPEN, tags: { role: "staging" } }, SIGNED);
  },
};

for (const [name, trigger] of Object.entries(TRIGGERS)) {
  Deno.test(`signers: ${name} runs a signed version, and no command for a forged one`, async () => {
    for (const [payload, commands] of [["v1", ["build", "deploy"]], ["forged", []]]) {
      const [fleet, leader, h1] = await start();
      await trigger(fleet, payload, leader, h1);
      await fleet.pass(45_000);
      deepEqual(commandsFor(h1, payload), commands, h1.log.join("\n"));
      equal(
        h1.log.some((line) => line.includes("app differs from the file that was signed")),
        payload === "forged",
      );
    }
  });
}

Deno.test("signers: a host that refuses a version never drains, with or without prepare", async () => {
  for (const handler of [SIGNED, { ...FILE_HANDLER, signers: "/signers" }]) {
    const [fleet, leader, h1] = await start([handler]);
    equal(await send(fleet, "v1", "h1"), "h1 ok");
    await fleet.pass(1_000);
    const dns = fleet.watchDns(leader);
    match(await send(fleet, "forged", "h1"), /^h1 failed .*app differs/);
    deepEqual([dns.least, h1.payloads], [2, ["v1"]]);
  }
});

Deno.test("signers: a reload that adds the key stops a rollout that waits in the queue", async () => {
  for (const events of [["user:deploy"], ["user:deploy", "user:other"]]) {
    const [fleet, , h1] = await start([FILE_HANDLER]);
    await sendToCanary(fleet, "slow");
    await emit(fleet, "slow");
    await fleet.pass(3_000);
    h1.after(15_000, () => h1.reload({ ...FILE_HANDLER, events, signers: "/signers" }));
    match(await send(fleet, "forged", "h1"), UNVERIFIED);
    deepEqual(h1.payloads, ["base", "slow"]);
  }
});

Deno.test("signers: a reload during the download applies to prepare, even if it renames the command", async () => {
  for (const [command, result] of [["deploy", /^h1 failed .*app differs/], ["deploy --new", UNVERIFIED]]) {
    const [fleet, , h1] = await start([OPEN]);
    const { files } = h1.largeFiles.disk;
    files.set = (path, bytes) => {
      if (path.endsWith("/app")) h1.reload({ ...SIGNED, command });
      return Map.prototype.set.call(files, path, bytes);
    };
    match(await send(fleet, "forged", "h1"), result);
    deepEqual(commandsFor(h1, "forged"), []);
  }
});

Deno.test("signers: a reload during prepare stops a rollout before its drain, and an event before its handler", async () => {
  const [fleet, leader, h1] = await start([OPEN]);
  await sendToCanary(fleet, "forged");
  await fleet.pass(1_000);
  h1.builds.length = 0;
  const dns = fleet.watchDns(leader);
  when(h1, () => h1.builds.length === 1, () => h1.reload(SIGNED));
  match(await send(fleet, "forged", "h1"), UNVERIFIED);
  equal(dns.least, 2);
  h1.reload(OPEN);
  when(h1, () => h1.builds.length === 2, () => h1.reload(SIGNED));
  await emit(fleet, "forged");
  await fleet.pass(10_000);
  deepEqual(commandsFor(h1, "forged"), ["build", "build"]);
});

Deno.test("signers: a handler that a reload or a tag change adds during the drain does not run", async () => {
  const added = { ...FILE_HANDLER, command: "deploy more", signers: "/signers" };
  for (
    const change of [
      (h1) => h1.reload(FILE_HANDLER, added),
      (h1) => h1.agent.setTags(new Map([["role", "a"]]), []),
    ]
  ) {
    const [fleet, , h1] = await start([FILE_HANDLER, { ...added, tags: { role: "a" } }]);
    when(h1, () => !h1.isInDns, () => change(h1));
    match(await send(fleet, "forged", "h1"), UNVERIFIED);
    deepEqual(h1.payloads, []);
  }
});

Deno.test("signers: a verification counts only for the signers file that it used", async () => {
  for (const [signers, result] of [["/signers", /^h1 ok/], ["/other", UNVERIFIED]]) {
    const [fleet, , h1] = await start();
    when(h1, () => !h1.isInDns, () => h1.reload({ ...SIGNED, signers }));
    match(await send(fleet, "v1", "h1"), result);
  }
});

Deno.test("signers: an event that was queued before its handler took files does not run", async () => {
  const [fleet, , h1] = await start([{ command: "deploy", events: ["user:deploy"] }]);
  await queueEvent(fleet, "forged");
  h1.reload(SIGNED);
  await fleet.pass(45_000);
  deepEqual(commandsFor(h1, "forged"), []);
  ok(h1.log.some((line) => line.includes("not signed")));
});

Deno.test("signers: a rollback to a version without files is refused", async () => {
  const [fleet, leader, h1] = await start([{ ...FILE_HANDLER, files: false }]);
  await fleet.rollOut(leader, "v0", { filterNodes: ["h1"] });
  h1.reload(SIGNED);
  await send(fleet, "v1", "h1");
  match((await fleet.finish(await fleet.planRollback(leader, { filterNodes: ["h1"] })))[0], UNVERIFIED);
  deepEqual(h1.payloads, ["v0", "v1"]);
});

Deno.test("signers: a waiting event does not run if a reload leaves it unclear whose signature it needs", async () => {
  const staging = { ...OPEN, tags: { role: "staging" } };
  const reloads = [
    [{ ...SIGNED, events: ["user:deploy", "user:other"] }],
    [{ ...SIGNED, events: ["user:other"] }],
    [staging, { ...SIGNED, command: "deploy --production" }],
    [{ ...staging, signers: "/signers" }, { ...SIGNED, signers: "/other", tags: { web: "8080" } }],
  ];
  for (const handlers of reloads) {
    const [fleet, , h1] = await start([OPEN]);
    await queueEvent(fleet, "v1");
    h1.reload(...handlers);
    await fleet.pass(45_000);
    deepEqual(commandsFor(h1, "v1"), []);
    ok(h1.log.some((line) => line.includes("not signed")));
  }
});

Deno.test("signers: a restored event is not verified with the keys that are meant for other hosts", async () => {
  const [fleet, leader, h1] = await start();
  await queueEvent(fleet, "v1");
  const eventHandlers = [{ ...SIGNED, tags: { role: "a" } }, {
    ...SIGNED,
    signers: "/other",
    tags: { role: "b" },
  }];
  await h1.configure({ eventHandlers }).restart("agent", 100, leader);
  await fleet.pass(45_000);
  deepEqual(commandsFor(h1, "v1"), []);
});

Deno.test("signers: each of two handlers with the same script keeps its own copy during a reload", async () => {
  const [fleet, , h1] = await start([FILE_HANDLER, SIGNED]);
  when(h1, () => !h1.isInDns, () => h1.reload(FILE_HANDLER, SIGNED));
  equal(await send(fleet, "v1", "h1"), "h1 ok");
  equal(h1.runs[1].env.SERF_FILES, h1.builds[0].env.SERF_FILES);
});

Deno.test("A handler that a tag change swaps in gets the copy that the same prepare command built", async () => {
  const [fleet, , h1] = await start(["a", "b"].map((role) => ({ ...OPEN, tags: { role } })));
  const setRole = (role) => h1.agent.setTags(new Map([["role", role]]), []);
  await fleet.until(setRole("a"));
  when(h1, () => !h1.isInDns, () => setRole("b"));
  equal(await send(fleet, "v1", "h1"), "h1 ok");
  equal(h1.runs[0].env.SERF_FILES, h1.builds[0].env.SERF_FILES);
});

Deno.test("signers: an unrelated handler still gets its restored event after the host loses a tag", async () => {
  const logger = { command: "log", events: ["user:deploy"], tags: { role: "a" } };
  const [fleet, leader, h1] = await start([SIGNED, logger]);
  const logged = defineCommand(h1, "log", () => ({ ms: 20_000 }));
  await fleet.until(h1.agent.setTags(new Map([["role", "a"]]), []));
  await queueEvent(fleet, "v1");
  await fleet.until(h1.agent.setTags(new Map(), ["role"]));
  await h1.restart("agent", 100, leader);
  await fleet.pass(60_000);
  equal(logged.at(-1).payload, "v1");
});

Deno.test("signers: a handler that a reload removes before verification does not drain the host", async () => {
  const undrained = { command: "deploy", events: ["user:deploy"] };
  const [fleet, leader, h1] = await start([{ ...SIGNED, restarts: "agent" }]);
  // With `restarts`, the run first tests whether the agent would start again.
  h1.agent.startFault = () => {
    h1.reload(undrained);
    return Promise.resolve("");
  };
  const dns = fleet.watchDns(leader);
  equal(await send(fleet, "forged", "h1"), "h1 ok");
  equal(dns.least, 2);
});

/** Retains an unsigned version, and then lets these hosts require signatures. */
async function startAfterUnsigned(...strict) {
  const [fleet] = await start([OPEN]);
  await send(fleet, "unsigned", undefined, { retain: true });
  for (const host of fleet.hosts) if (strict.includes(host.name)) host.reload(SIGNED);
  return fleet;
}

async function deployed(fleet) {
  const survey = await fleet.until(fleet.hosts[0].agent.deployments.survey());
  return await fleet.until(survey.deployed("deploy", false));
}

async function lastRelease(fleet) {
  return (await deployed(fleet)).deployments[0].lastRelease;
}

for (
  const [strict, maxFailures, isMarked] of [[["h1", "h2"], "0", false], [["h1", "h2"], "2", false], [
    ["h2"],
    "0",
    true,
  ]]
) {
  Deno.test(`A rollback rejected by ${strict.join(" and ")} with -max-failures=${maxFailures} marks ${isMarked ? "the release" : "nothing"}`, async () => {
    const fleet = await startAfterUnsigned(...strict);
    await send(fleet, "v2", undefined, { retain: true });
    const results = await fleet.finish(
      await fleet.planRollback(fleet.hosts[0], { observe: "0s", maxFailures }),
    );
    match(results.at(-1), /not signed/);
    const { isTakenBack, isRetained } = await lastRelease(fleet);
    deepEqual([isTakenBack, isRetained], [isMarked, true]);
  });
}

Deno.test("A rollback does not retain a version that only failing hosts were offered, and rejected", async () => {
  const fleet = await startAfterUnsigned("h1", "h2");
  await send(fleet, "v2", undefined, { retain: true });
  for (const host of fleet.hosts) host.behave = () => ({ ms: 100, outcome: "fails" });
  await send(fleet, "v2", undefined, { batch: "2" });
  const rollback = await fleet.planRollback(fleet.hosts[0], { minHealthy: "0" });
  deepEqual([rollback.plan.failing, (await fleet.finish(rollback)).length], [["h1", "h2"], 2]);
  equal((await lastRelease(fleet)).isRetained, true);
});

Deno.test("A signed rollback marks the release while its first host is still deploying", async () => {
  const [fleet, leader, h1] = await start();
  for (const payload of ["slow", "v2"]) await send(fleet, payload);
  (await fleet.planRollback(leader)).start();
  await fleet.reach(() => h1.payloads.at(-1) === "slow");
  await fleet.pass(5_000);
  equal((await lastRelease(fleet)).isTakenBack, true);
});

Deno.test("-auto-rollback warns if a host that requires signatures would return to an unsigned version", async () => {
  const fleet = await startAfterUnsigned("h1");
  const warningsFor = async (...filterNodes) => {
    const upload = await uploadFiles(fleet, "v3");
    const { plan } = await fleet.plan(fleet.hosts[0], "v3", { filterNodes, autoRollback: true }, upload);
    upload.close();
    return plan.warnings.join();
  };
  match(await warningsFor(), /^-auto-rollback cannot restore 'unsigned@\w+', because it is not signed/);
  equal(await warningsFor("h2"), "");
  await send(fleet, "v2", "h1");
  equal(await warningsFor(), "");
});

Deno.test("After a rejected automatic rollback, the doctor advises signing instead of a repeat", async () => {
  const fleet = await startAfterUnsigned("h1", "h2");
  fleet.hosts[2].behave = () => ({ ms: 100, outcome: "fails" });
  await send(fleet, "v2", undefined, { autoRollback: true, minHealthy: "0" });
  await fleet.pass(15_000);
  match(versionsDiffer(await deployed(fleet), [], () => "")[0].advice, /Sign that version, and roll it out/);
});
