/** The stored form of deployment records, and the table from which the options come. */
import { runCli } from "../../../lib/cli/all_commands.ts";
import { progressText } from "../../../lib/cli/deploy/rollout_text.ts";
import { nextRun } from "../../../lib/deploy/records/record.ts";
import { Records } from "../../../lib/deploy/records/records.ts";
import { settingsOf } from "../../../lib/deploy/model/request.ts";
import { runText } from "../../../lib/deploy/model/run_text.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { ExtraFile } from "../../../lib/support/extra_file.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { FakeAgent } from "../cli/fake_agent.ts";

const textOf = (disk) => new TextDecoder().decode(disk.content);

function open(deployed, extra) {
  const [clock, logger] = [new SimClock(), { log() {} }];
  const extras = new ExtraFile(extra.open(), clock, logger);
  const parts = { clock, logger, extras, node: "a", isKept: () => false, onChanged() {} };
  return new Records(parts, { storage: deployed.open(), isNewHost: false });
}

function failOnce(records, cause) {
  const record = records.of("deploy");
  records.put(record, { ...nextRun(record, 1), state: "failed", failure: "other words", cause });
}

Deno.test("The cause of a failure survives a restart, in SNAPSHOT.extra", async () => {
  const [deployed, extra] = [new SimDisk(), new SimDisk()];
  const records = open(deployed, extra);
  failOnce(records, "ended");
  await records.save();
  ok(!textOf(deployed).includes("cause"));
  equal(open(deployed, extra).of("deploy").runs[0].cause, "ended");
});

Deno.test("Records are saved with the field names that released versions read", async () => {
  const [deployed, extra] = [new SimDisk(), new SimDisk()];
  const records = open(deployed, extra);
  const revision = { stamp: 5, log: 1, number: 0 };
  const cursors = [{ script: "s", tags: "t", isRetained: true, revision, lTime: "1" }];
  const record = { ...records.of("deploy"), cursors };
  records.put(record, { ...nextRun(record, 1), revision, eventRevision: revision });
  await records.save();
  const line = JSON.parse(textOf(deployed).trim().split("\n").at(-1));
  deepEqual([line.marks[0].place, line.runs[0].place], [revision, revision]);
  match(textOf(extra), /"eventPlace":\{"stamp":5/);
  deepEqual(open(deployed, extra).of("deploy"), records.of("deploy"));
});

Deno.test("A run's fields in SNAPSHOT.extra are deleted along with the run", () => {
  const extra = new SimDisk();
  const records = open(new SimDisk(), extra);
  for (let i = 0; i < 30; i++) failOnce(records, "killed");
  const keys = () => new ExtraFile(extra.open(), new SimClock(), { log() {} }).keys("run ").length;
  equal(keys(), 20);
  open(new SimDisk(), extra);
  equal(keys(), 0);
});

Deno.test("A record can be read even if it has unknown or missing fields", async () => {
  const deployed = new SimDisk();
  const records = open(deployed, new SimDisk());
  failOnce(records, "other");
  await records.save();
  const changed = textOf(deployed).replace(',"retries":0', ',"later":[1]').replace(
    '"leading":""',
    '"more":1',
  );
  ok(changed.includes("later") && changed.includes("more"));
  deployed.replace(new TextEncoder().encode(changed));
  const reopened = open(deployed, new SimDisk());
  deepEqual([reopened.isFirstStart, reopened.of("deploy").runs.map(({ retries }) => retries)], [false, [0]]);
});

Deno.test("A stored failure without a cause gets the cause that its text names", async () => {
  const texts = {
    ended: "the agent has ended during the run",
    away: "it has not returned from its restart within 10m0s",
    killed: "killed by bob on lb",
    checks: "after 1m0s, the check 'web' fails: exit status 1",
    relapse: "it has passed at first, but now its agent has failed",
    other: "exit status 1: killed by a signal",
  };
  const deployed = new SimDisk();
  const records = open(deployed, new SimDisk());
  for (const failure of Object.values(texts)) {
    records.put(records.of("deploy"), { ...nextRun(records.of("deploy"), 1), state: "failed", failure });
  }
  await records.save();
  const { runs } = open(deployed, new SimDisk()).of("deploy");
  deepEqual(runs.map(({ cause = "other" }) => cause), Object.keys(texts));
});

Deno.test("The checks that a failed run still awaits are read under their stored names", async () => {
  const [deployed, extra] = [new SimDisk(), new SimDisk()];
  const records = open(deployed, new SimDisk());
  failOnce(records, "checks");
  await records.save();
  const extras = new ExtraFile(extra.open(), new SimClock(), { log() {} });
  const awaited = { checks: ["shop-worker"], observeMs: 10_000 };
  extras.set("run 1 deploy", { atMs: 1, fields: { cause: "checks", awaited } });
  await extras.save();
  deepEqual(open(deployed, extra).of("deploy").runs[0].awaited, awaited);
});

Deno.test("0 means the default for -check-timeout and -restart-timeout, and the help says so for no other flag", async () => {
  const request = { name: "a", payload: null, filterNodes: [], filterTags: new Map() };
  const zero = settingsOf({ ...request, restartTimeout: "0s", checkTimeout: 0, minHealthy: "auto" });
  deepEqual([zero, settingsOf({ ...request, observe: "0s" }).observeMs], [settingsOf(request), 0]);
  const { fake } = new FakeAgent(() => undefined);
  await runCli(["rollout", "-h"], fake.platform);
  const flags = (fake.stdout + fake.stderr).split(/\n +(?=-[a-z-]+[= ])/).map((text) =>
    text.replace(/\s+/g, " ")
  );
  const saying = flags.filter((text) => text.includes("0 means the default")).map((text) =>
    text.split(" ")[0]
  );
  deepEqual(saying, ["-check-timeout=1m", "-restart-timeout=10m"]);
  ok(flags.some((text) => text.startsWith("-min-healthy=auto")));
});

Deno.test("A shortened progress line keeps the cause at its end", () => {
  const failure =
    "the check 'web' fails: Get http://127.0.0.1:8080/health: dial tcp 127.0.0.1:8080: connect: connection refused";
  const text = progressText(0, 3, [{
    member: "web1",
    step: "checking",
    durationMs: 9_000,
    failure,
    lastLine: "",
  }], 80);
  match(text, /^0 of 3 done\. web1 checking 9 s \(the check .*\.\.\..*connection refused\)$/);
  ok(text.length < 80, text);
});

Deno.test("A failed run shows the time since its failure, and only a successful catch-up is shown as 'caught up'", () => {
  const run = { way: "catch-up", by: "", from: "", failure: "", ageMs: 63_000 };
  deepEqual(
    [{ state: "ok" }, { state: "running" }, { state: "failed", failedAgeMs: 0 }].map((more) =>
      runText({ ...run, ...more })
    ),
    [
      "63 s ago, caught up",
      "RUNNING, began 63 s ago, in a catch-up",
      "FAILED 1 s ago, in a catch-up",
    ],
  );
});
