import { hasBooted } from "../../../lib/deploy/host/boot.ts";
import { versionOf } from "../../../lib/retained/payload_version.ts";
import { nextRun } from "../../../lib/deploy/records/record.ts";
import { Records } from "../../../lib/deploy/records/records.ts";
import { RunOutput } from "../../../lib/deploy/host/run_output.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { ExtraFile } from "../../../lib/support/extra_file.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";

const bytesOf = (text) => new TextEncoder().encode(text);

function open(disk, node = "a", isNewHost = false, lines = []) {
  const logger = { log: (_, text) => lines.push(text) };
  const extras = new ExtraFile(undefined, new SimClock(), logger);
  const parts = {
    clock: new SimClock(),
    logger,
    extras,
    node,
    isKept: (name) => name === "kept",
    onChanged() {},
  };
  return new Records(parts, disk && { storage: disk.open(), isNewHost });
}

function add(records, name, output = "") {
  records.put(records.of(name), { ...nextRun(records.of(name), 1), state: "ok", output });
}

Deno.test("Records stay below 8 MiB and 4 096 names, and keep the last run of a retained name", () => {
  const records = open();
  add(records, "kept");
  for (let i = 0; i < 1_200; i++) add(records, `name ${Math.floor(i / 20)}`, "x".repeat(8_192));
  ok(JSON.stringify(records.all).length <= 8 * 1024 * 1024);
  deepEqual([records.of("name 0").runs.length, records.of("name 59").runs.length], [1, 20]);
  for (let i = 0; i < 4_096; i++) add(records, `other ${i}`);
  deepEqual([records.all.length, records.of("kept").runs.length], [4_096, 1]);
});

Deno.test("A damaged line in the records file does not affect the other lines", () => {
  const disk = new SimDisk();
  const records = open(disk);
  for (const name of ["one", "two", "three"]) add(records, name);
  records.close();
  disk.replace(bytesOf(new TextDecoder().decode(disk.content).replace('"one"', "1").slice(0, -5)));
  const lines = [];
  deepEqual(open(disk, "a", false, lines).all.map(({ name }) => name), ["two"]);
  match(`${lines}`, /is damaged/);
});

Deno.test("A renamed host keeps its runs but counts as never having served, and a host cloned from an image keeps nothing", () => {
  const disk = new SimDisk();
  const first = open(disk, "a", true);
  add(first, "deploy");
  first.onServed(["web"]);
  const stateOf = (records) => [records.all.length, records.hasServed(["web"])];
  deepEqual(stateOf(open(disk, "a", true)), [1, true]);
  deepEqual(stateOf(open(disk, "b")), [1, false]);
  deepEqual(stateOf(open(disk, "c", true)), [0, false]);
  deepEqual(stateOf(open(new SimDisk(), "upgraded")), [0, true]);
});

Deno.test("A run records the first and last 4 KiB of its output, with the command's arguments hidden", () => {
  const output = new RunOutput();
  for (const text of ["with hunter2\n", "a".repeat(9_983), "\nend"]) {
    output.write(bytesOf(text), "deploy -p hunter2");
  }
  match(output.text, /^with \.\.\.\na{4083}\n\[1808 bytes left out\]\na{4092}\nend$/);
  equal(output.lastLine, "end");
});

Deno.test("A version is the payload if that is short and printable, and otherwise a hash", () => {
  for (const text of ["", "v1", "x".repeat(64), "caf\u00e9 2"]) equal(versionOf(bytesOf(`${text}\n`)), text);
  for (const bytes of [bytesOf("x".repeat(65)), bytesOf("a\nb"), bytesOf("\x1b[2J"), Uint8Array.of(255)]) {
    match(versionOf(bytes), /^sha256:[0-9a-f]{16}$/);
  }
});

Deno.test("Without a boot ID, a reboot is detected from the uptime", () => {
  const before = { id: "", uptimeMs: 20_000, atMs: 0 };
  const after = (uptimeMs) => hasBooted(before, { id: "", uptimeMs, atMs: 60_000 });
  deepEqual([after(10_000), after(40_000), after(80_000)], [true, true, false]);
});

/** Records on disks of their own. `reopen` stands for a restart of the agent. */
function withExtras(disk = new SimDisk(), extraDisk = new SimDisk()) {
  const logger = { log() {} };
  const extras = new ExtraFile(extraDisk.open(), new SimClock(), logger);
  const options = { clock: new SimClock(), logger, extras, node: "a", isKept: () => false, onChanged() {} };
  const records = new Records(options, { storage: disk.open(), isNewHost: false });
  const run = (version, intent, state = "ok") => {
    const next = nextRun(records.of("deploy"), 1);
    const revision = { stamp: next.id, log: 1, number: 0 };
    records.put(records.of("deploy"), { ...next, payload: btoa(version), revision, intent, state });
  };
  const reopen = () => {
    records.close();
    extras.close();
    return withExtras(disk, extraDisk).records;
  };
  return { records, run, reopen };
}

Deno.test("The records keep the good versions and the last release despite many repairs, failures and a restart", () => {
  const { records, run, reopen } = withExtras();
  for (const version of ["v0", "bad", "v1"]) run(version, "release");
  const until = { stamp: 3, log: 0, number: 0 };
  records.releases.mark("deploy", { versions: [{ version: "bad", files: "" }], until }, () => true);
  run("v2", "release", "failed");
  for (let i = 0; i < 30; i++) run("v1", "repair", i % 2 ? "ok" : "failed");
  const ids = records.of("deploy").runs.map(({ id }) => id);
  deepEqual([ids.length, ids.slice(0, 4), ids.at(-1)], [20, [1, 3, 4, 18], 34]);
  deepEqual(reopen().of("deploy").runs, records.of("deploy").runs);
});

Deno.test("The releases of other hosts do not push out a host's own, and both survive a restart", () => {
  const { records, reopen } = withExtras();
  const release = (stamp) => ({
    revision: { stamp, log: 1, number: 0 },
    version: `v${stamp}`,
    by: "",
    from: "",
  });
  records.releases.add("deploy", release(1), "current", 0);
  records.releases.add("deploy", release(1), "target", 0);
  for (let stamp = 2; stamp < 40; stamp++) records.releases.add("deploy", release(stamp), "other", 0);
  const { releases } = reopen().releases.of("deploy");
  deepEqual([releases.length, releases[0].role, releases[1].version], [17, "current", "v24"]);
});
