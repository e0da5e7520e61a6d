/**
 * Runs scenarios ("stories") on real agents, ours and HashiCorp's: crashes, leaves, and rejoins from new addresses.
 * Counts the wrong reports, and measures how long it takes all members to learn the true state.
 */
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { Cast } from "../../../tests/lab/stories/cast.ts";
import { CHANGE_KINDS } from "../../../tests/lab/stories/checker.ts";
import { ProcessStage } from "../../../tests/lab/stories/process_stage.ts";
import { SIMULATED_ONLY, STORY_NAMES } from "../../../tests/lab/stories/stories.ts";
import { Storyteller } from "../../../tests/lab/stories/storyteller.ts";
import { eventually, sleep } from "../../../tests/lab/agents.ts";
import { measuredSerf } from "../measured_serf.ts";
import { THEIRS } from "../../../tests/lab/binaries.ts";
import { ROOT } from "../../support/root.ts";
import { count, markdownTable, type Progress, quantile } from "../tables.ts";

const SIZE = 10;
/** Extra members, for stories that need a new name. */
const SPARES = 3;
/** How much is measured. */
const FULL = {
  /** How many times to crash one member in an otherwise quiet cluster. At most 9. */
  crashes: 7,
  /** How long to keep starting new stories. */
  storiesMs: 300_000,
};
/** The maximum wait for stories that are still running at the end. */
const LAST_STORIES_MS = 150_000;
/** Time until all members have detected the last crash. */
const REST_MS = 31_000;
/** The time limit for all members of a quiet cluster to agree. */
const AGREED_MS = 120_000;
/** The stories that need no simulated network. */
const PLAYED = STORY_NAMES.filter((name) => !SIMULATED_ONLY.includes(name));
/** The kinds of change that occur in these stories. */
const KINDS = CHANGE_KINDS.filter((kind) => !["new tags", "pause", "cut"].includes(kind));

/** A cluster, and what was measured in it. */
class Trial {
  readonly handledMs: number[] = [];

  constructor(readonly title: string, readonly stage: ProcessStage) {}

  /** Starts the members, and waits until they agree. */
  async form(): Promise<void> {
    const [first, ...others] = this.stage.members.slice(0, SIZE);
    this.stage.start(first!, "new name");
    await eventually(`${this.title} answers`, AGREED_MS, () => first!.answers);
    for (const member of others) this.stage.start(member, "new name");
    await this.#agree();
  }

  /** Kills the member with this number, and measures the time until the handlers have run on all others. */
  async crash(index: number): Promise<void> {
    const { stage } = this;
    const lead = stage.members[index]!;
    const others = stage.members.slice(0, SIZE).filter((member) => member !== lead);
    const killedMs = Date.now();
    stage.crash(lead);
    const times = await eventually(`the handlers of ${this.title} ran`, AGREED_MS, async () => {
      const all = await Promise.all(others.map((member) => member.handledFailureMs(lead.name)));
      return all.every((ms): ms is number => ms !== undefined && ms >= killedMs) && all;
    });
    this.handledMs.push(Math.max(...times) - killedMs);
    stage.start(lead, "restart");
    await this.#agree();
  }

  /** Runs several random stories concurrently. The first member is left out, so that the others can join through it. */
  async tell(storiesMs: number, seed: number): Promise<void> {
    const { stage } = this;
    const cast = new Cast(stage, stage.members.slice(SIZE));
    const teller = new Storyteller(stage, cast, PLAYED);
    for (const member of stage.members.slice(1, SIZE)) {
      teller.begin(member, new SeededRandom(seed, `stories of ${member.name}`));
    }
    await sleep(storiesMs);
    teller.end();
    const endMs = stage.nowMs + LAST_STORIES_MS;
    while (teller.running > 0 && stage.nowMs < endMs) await sleep(1_000);
    await sleep(REST_MS);
  }

  async #agree(): Promise<void> {
    const { checker, members } = this.stage;
    await eventually(`the members of ${this.title} agree`, AGREED_MS, () => {
      return members.every(({ name, running, answers }) => !running || answers && checker.isListed(name));
    });
    await sleep(5_000);
  }
}

/** Runs the clusters of all programs. @returns the results as a Markdown table. */
export async function agentsTable(progress: Progress, { crashes, storiesMs } = FULL): Promise<string> {
  const ours = measuredSerf(ROOT);
  if (THEIRS === undefined) {
    throw new Error("HashiCorp's agent is missing. Install Debian's serf package");
  }
  const directory = await Deno.makeTempDir({ prefix: "serf-truth-" });
  progress(`logs: ${directory}; truth.log has the wrong reports`);
  const trials = [
    trialOf("this agent", [ours], `${directory}/ours`, 1),
    trialOf("HashiCorp's", [THEIRS], `${directory}/theirs`, 20_001),
    trialOf("five and five", [ours, THEIRS], `${directory}/mixed`, 40_001),
  ];
  try {
    for (const trial of trials) await trial.form();
    // Alternate between the clusters, so that other load on this machine affects them all equally.
    for (let index = 1; index <= crashes; index++) {
      for (const trial of trials) {
        await trial.crash(index);
        progress(`${trial.title}: handlers ran after ${trial.handledMs.at(-1)} ms`);
      }
    }
    progress("stories begin");
    await Promise.all(trials.map((trial) => trial.tell(storiesMs, 1)));
  } finally {
    await Promise.all(trials.map(({ stage }) => stage.close()));
  }
  return tableOf(trials);
}

function trialOf(title: string, programs: readonly string[], directory: string, firstAddress: number): Trial {
  Deno.mkdirSync(directory);
  const binaries = Array.from({ length: SIZE + SPARES }, (_, index) => programs[index % programs.length]!);
  return new Trial(title, new ProcessStage({ firstAddress, binaries, profile: "lan", directory }));
}

function tableOf(trials: readonly Trial[]): string {
  const row = (title: string, of: (trial: Trial) => string) => [title, ...trials.map(of)];
  return markdownTable(["", ...trials.map(({ title }) => title)], [
    row(
      "wrong reports",
      ({ stage: { checker } }) => `${count(checker.faults.length)} of ${count(checker.judged.calls)}`,
    ),
    row("crash until handlers ran on all others", ({ handledMs }) => spread(handledMs)),
    row(
      "changes that not all knew before the next one",
      ({ stage }) => `${count(stage.changes - stage.checker.delays.length)} of ${count(stage.changes)}`,
    ),
    ...KINDS.map((kind) =>
      row(
        `all members know: ${kind}`,
        ({ stage }) =>
          spread(stage.checker.delays.filter((delay) => delay.kind === kind).map(({ ms }) => ms)),
      )
    ),
  ]);
}

/** Formats the median and maximum of the times, in seconds. */
function spread(timesMs: readonly number[]): string {
  if (timesMs.length === 0) return "-";
  const sorted = timesMs.toSorted((a, b) => a - b);
  return [0.5, 1].map((share) => (quantile(sorted, share) / 1_000).toFixed(1)).join(" / ");
}
