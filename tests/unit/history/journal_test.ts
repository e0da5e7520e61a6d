/** The history of one agent. */
import { deepEqual, equal, ok, throws } from "../../support/assert.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { Journal } from "../../../lib/history/journal.ts";
import { Tally } from "../../../lib/history/tally.ts";
import { MemberRecorder } from "../../../lib/history/recorder.ts";

const SILENT = { enabled: () => true, log: () => {} };

const fileOn = (disk: SimDisk, node = "me") => ({ storage: disk.open(), node });

function setUp(disk = new SimDisk()) {
  const clock = new SimClock();
  const lines: string[] = [];
  const open = () =>
    new Journal(clock, { enabled: () => true, log: (_, text) => lines.push(text) }, fileOn(disk));
  return { clock, disk, lines, open, journal: open() };
}

const kinds = (journal: Journal) => journal.between(0, Infinity).map(({ kind, about }) => `${kind} ${about}`);
const textOf = (disk: SimDisk) => new TextDecoder().decode(disk.content);

Deno.test("Journal: entries survive a restart, including one that was added just before close()", () => {
  const { clock, disk, journal, open } = setUp();
  journal.add("failed", "web3");
  clock.runFor(1_500);
  journal.add("returned", "web3");
  journal.close();
  equal(textOf(disk).split("\n")[0], "serf-history 1");
  deepEqual(kinds(open()), ["failed web3", "returned web3"]);
});

Deno.test("Journal: an incomplete last line is dropped, and the next entry does not continue it", () => {
  const { clock, disk, journal, open } = setUp();
  journal.add("failed", "web3");
  journal.close();
  disk.content = new Uint8Array([...disk.content, ...new TextEncoder().encode('[17,"fai')]);
  const next = open();
  deepEqual(kinds(next), ["failed web3"]);
  next.add("left", "web4");
  clock.runFor(1_500);
  deepEqual(kinds(open()), ["failed web3", "left web4"]);
});

Deno.test("Journal: a file that is not a history is rejected and left intact, and unknown kinds of entries are skipped", () => {
  const disk = new SimDisk();
  const write = (text: string) => disk.content = new TextEncoder().encode(text);
  write("alive: web1 10.0.0.1:7946\n");
  throws(
    () => new Journal(new SimClock(), SILENT, fileOn(disk)),
    /^Error: the file has no history that this version can read$/,
  );
  equal(textOf(disk), "alive: web1 10.0.0.1:7946\n");
  write('serf-history 1\n[1,"teleported","a"]\n[2,"left","b"]\nnonsense\n[3,4,5]\n');
  deepEqual(kinds(new Journal(new SimClock(), SILENT, fileOn(disk))), ["left b"]);
});

Deno.test("Journal: a file that was emptied while the agent ran is read, and gets its header back", () => {
  for (const blank of ["", "\n", "\r\n \n", "\0\0\0"]) {
    for (const later of [[], ["b", "c"]]) {
      const { clock, disk, journal, open } = setUp();
      journal.add("failed", "a");
      clock.runFor(1_500);
      disk.content = new TextEncoder().encode(blank);
      for (const name of later) journal.add("failed", name);
      journal.close();
      const next = open();
      next.add("failed", "d");
      next.close();
      ok(textOf(disk).startsWith('serf-history 1\n{"node":"me"}\n['), textOf(disk));
      deepEqual(kinds(open()), [...later, "d"].map((name) => `failed ${name}`));
    }
  }
});

Deno.test("Journal: a file that only resembles an emptied history is rejected and left intact", () => {
  const entry = '[2,"left","b"]\n';
  for (
    const first of ['["a2V5"]', "[]", "{}", '[1,"a","b"]', "\n\nnotes", "serf-history 2", '{"node":"me"}']
  ) {
    const disk = new SimDisk();
    disk.content = new TextEncoder().encode(`${first}\n${entry}`);
    throws(() => setUp(disk), /no history that this version can read/);
    equal(textOf(disk), `${first}\n${entry}`);
  }
});

Deno.test("Journal: the file keeps the newest 10,000 entries in about 2 MB at most", () => {
  const { clock, disk, journal, open } = setUp();
  for (let i = 0; i < 60_000; i++) {
    journal.add("failed", `member-with-a-rather-long-name-${i}`);
    if (i % 100 === 0) clock.runFor(1_000);
  }
  journal.close();
  equal(disk.content.length < 2_100_000, true);
  const kept = kinds(open());
  equal(kept.length, 10_000);
  equal(kept.at(-1), "failed member-with-a-rather-long-name-59999");
});

Deno.test("Journal: long texts neither fill the disk, nor make it write the whole file each second", () => {
  const { clock, disk, journal, open } = setUp();
  for (let i = 0; i < 10_000; i++) {
    journal.add("conflict", `${i} ${"\u0001".repeat(250)}`, "\u0001".repeat(256));
    if (i % 100 === 0) clock.runFor(1_000);
  }
  clock.runFor(1_000);
  const before = disk.replacements;
  for (let i = 0; i < 20; i++) {
    journal.add("failed", "a");
    clock.runFor(1_000);
  }
  ok(disk.replacements - before <= 1);
  ok(disk.content.length < 2_400_000);
  equal(kinds(open()).at(-1), "failed a");
});

Deno.test("Journal: a file that a power failure filled or padded with NUL bytes still opens, and keeps its intact entries", () => {
  const disk = new SimDisk();
  disk.content = new TextEncoder().encode('serf-history 1\n[1,"left","a"]\n\0\0\0\0');
  deepEqual(kinds(new Journal(new SimClock(), SILENT, fileOn(disk))), ["left a"]);
  disk.content = new Uint8Array(50);
  const journal = new Journal(new SimClock(), SILENT, fileOn(disk));
  journal.close();
  equal(textOf(disk), 'serf-history 1\n{"node":"me"}\n');
});

Deno.test("Journal: after a clock was set back, the history begins with its oldest entry", () => {
  const disk = new SimDisk();
  disk.content = new TextEncoder().encode(
    'serf-history 1\n[900,"left","a"]\n[5,"left","b"]\n[7,"left","c"]\n',
  );
  equal(new Journal(new SimClock(), SILENT, fileOn(disk)).beginMs, 5);
});

Deno.test("Journal: a file that is much too large is not read", () => {
  const disk = new SimDisk();
  disk.content = new Uint8Array(9_000_000);
  throws(() => new Journal(new SimClock(), SILENT, fileOn(disk)), /no history that this version can read/);
});

Deno.test("Journal: after a full disk, the whole history is written as soon as there is space", () => {
  const { clock, disk, journal, lines, open } = setUp();
  journal.add("failed", "a");
  clock.runFor(1_500);
  disk.capacityBytes = disk.content.length;
  for (const name of ["b", "c"]) {
    journal.add("failed", name);
    clock.runFor(5_000);
  }
  equal(lines.length, 1);
  disk.capacityBytes = Infinity;
  clock.runFor(31_000);
  deepEqual(kinds(open()), ["failed a", "failed b", "failed c"]);
});

Deno.test("MemberRecorder records only changes, not what an agent learns again after a restart", () => {
  const { journal } = setUp();
  const record = () => new MemberRecorder(journal, journal.between(0, Infinity));
  let recorder = record();
  recorder.onAlive("a", "10.0.0.1:7946");
  recorder.onAlive("b", "10.0.0.2:7946");
  recorder.onGone("b", "failed");
  recorder = record();
  recorder.onAlive("a", "10.0.0.1:7946");
  recorder.onGone("b", "failed");
  recorder.onAlive("b", "10.0.0.2:7946");
  recorder.onAlive("b", "10.0.0.9:7946");
  recorder.onGone("a", "left");
  recorder.onAlive("a", "10.0.0.1:7946");
  recorder.onRemoved("a");
  recorder.onRemoved("unknown");
  deepEqual(kinds(journal), [
    "joined a",
    "joined b",
    "failed b",
    "returned b",
    "moved b",
    "left a",
    "joined a",
    "removed a",
  ]);
});

Deno.test("MemberRecorder does not record a move if the member's old address is no longer in the history", () => {
  const { journal } = setUp();
  journal.add("failed", "a");
  new MemberRecorder(journal, journal.between(0, Infinity)).onAlive("a", "10.0.0.1:7946");
  deepEqual(kinds(journal), ["failed a", "returned a"]);
});

Deno.test("Journal: the file of another running agent is refused and kept", () => {
  const { clock, disk, journal } = setUp();
  journal.add("started", "");
  clock.runFor(1_500);
  const before = textOf(disk);
  throws(
    () => new Journal(clock, SILENT, fileOn(disk, "other")),
    /belongs to the node "me". Give each agent its own/,
  );
  equal(textOf(disk), before);
});

Deno.test("Journal: a renamed node takes over its old file with a warning, and a file without a node name silently", () => {
  const disk = new SimDisk();
  const entries =
    '[1,"started",""]\n[2,"left","b"]\n[3,"joined","me"]\n[4,"paused","","5 s"]\n[5,"stopped",""]\n';
  disk.content = new TextEncoder().encode(`serf-history 1\n{"node":"old"}\n${entries}`);
  const renamed = setUp(disk);
  deepEqual(kinds(renamed.journal), ["left b"]);
  ok(renamed.lines.length === 1 && renamed.lines[0]!.includes('written by the node "old"'));
  disk.content = new TextEncoder().encode(`serf-history 1\n${entries}`);
  const { journal, lines } = setUp(disk);
  journal.close();
  deepEqual([lines, textOf(disk)], [[], `serf-history 1\n{"node":"me"}\n${entries}`]);
});

const countsOf = (journal: Journal) => journal.between(0, Infinity).map(({ count }) => count ?? 0);

Deno.test("Tally: repeats share one entry for up to an hour or until they pause, and their count survives a crash", () => {
  const { clock, journal, open } = setUp();
  const tally = new Tally(clock, journal);
  for (const minutes of [...Array(89).fill(1), 11, 0]) {
    tally.count("handler-failed", "go", "exit status 1");
    clock.runFor(minutes * 60_000);
  }
  deepEqual(countsOf(journal), [60, 30, 1]);
  deepEqual(open().between(0, Infinity), journal.between(0, Infinity));
});

Deno.test("Tally: a minute of 5,000 user events per second writes at most a dozen lines, and every event is counted", () => {
  const { clock, disk, journal, open } = setUp();
  const tally = new Tally(clock, journal);
  for (let second = 0; second < 60; second++) {
    for (let i = 0; i < 5_000; i++) tally.countEvent("deploy");
    clock.runFor(1_000);
  }
  journal.close();
  ok(textOf(disk).split("\n").length <= 12, textOf(disk));
  equal(countsOf(open()).reduce((a, b) => a + b), 300_000);
});

Deno.test("Tally: user events with unique names take a bounded number of entries, and do not push out a failure", () => {
  const { clock, journal, open } = setUp();
  const tally = new Tally(clock, journal);
  journal.add("failed", "a");
  for (let minute = 0; minute < 720; minute++) {
    for (let i = 0; i < 20; i++) tally.countEvent(`${minute} ${i} ${"x".repeat(300)}`);
    clock.runFor(60_000);
  }
  journal.close();
  for (const kept of [journal, open()]) {
    equal(kinds(kept)[0], "failed a");
    ok(kinds(kept).length <= 2_001);
    equal(countsOf(kept).reduce((a, b) => a + b), 720 * 20);
  }
});
