/** Measures user events at several rates: the time until all ten agents have an event, and the CPU use of an agent. */
import { type Bus, BUS_ROLES, numbered, numberOf, openBus } from "./bus.ts";
import { CLUSTER_SIZE } from "./cluster.ts";
import { sleep } from "../../../tests/lab/agents.ts";
import { median, quantile } from "../tables.ts";
import { type Effort, type Figure, figure, type Group, type Meter } from "./meter.ts";
import { type Goal, LIKE_PEER } from "./table.ts";

/** A series of events with a fixed interval between them, and the goals for this series. */
interface Pace {
  readonly text: string;
  readonly gapMs: number;
  readonly events: number;
  readonly quickEvents: number;
  /** How many times each program runs the series, taking turns. Defaults to 1. */
  readonly rounds?: number;
  /**
   * The latency goals (median and 90th percentile) for an event to reach all agents. If undefined, the goal is to match
   * HashiCorp's agents.
   */
  readonly goalMs: readonly [number, number] | undefined;
  /** Maximum ratio of our agents' CPU use to that of HashiCorp's agents. */
  readonly cpuRatioMax: number;
}

/** Ordinary rates, which are measured without a warm-up. */
const SLOW_PACES: readonly Pace[] = [
  { text: "4 s", gapMs: 4_000, events: 6, quickEvents: 1, goalMs: [30, 80], cpuRatioMax: 1.5 },
  { text: "1 s", gapMs: 1_000, events: 31, quickEvents: 2, goalMs: [30, 80], cpuRatioMax: 1.5 },
  { text: "300 ms", gapMs: 300, events: 40, quickEvents: 4, goalMs: [30, 80], cpuRatioMax: 1.5 },
];
/** The slower comes first, because the gossip queues of HashiCorp's agents stay full for minutes after the faster. */
const FAST_PACES: readonly Pace[] = [
  { text: "50 ms", gapMs: 50, events: 200, quickEvents: 20, rounds: 3, goalMs: [30, 80], cpuRatioMax: 1.5 },
  { text: "5 ms", gapMs: 5, events: 1_500, quickEvents: 200, rounds: 3, goalMs: undefined, cpuRatioMax: 1 },
];
/**
 * How long an event takes to reach all of HashiCorp's agents. It was measured on the machine for which
 * {@linkcode Pace.goalMs} was chosen. If HashiCorp's agents are slower on another machine, the limits for our agents
 * increase by the same factor.
 */
const PEER_MS = 300;
/**
 * Maximum wait until all agents have an event. If gossip misses an agent, a push/pull delivers the event within half a
 * minute.
 */
const GIVEN_UP_MS = 60_000;
/** How long to wait before each series, so that gossip about earlier events can finish. */
const REST_MS = 1_000;
/**
 * Number of events before the measurements at the fast rates. According to `--trace-opt`, V8 optimizes an agent's code
 * during its first 13 000 events, which takes more than a tenth of the CPU time. HashiCorp's agents need no warm-up,
 * and would still have thousands of these events queued during the measurement.
 */
const WARM_UP_EVENTS = 15_000;
/**
 * The maximum time from the last event of a series to the end of the CPU measurement, with `--quick`. Without
 * `--quick`, this time is one interval between two events.
 */
const QUICK_GAP_MS = 500;

/**
 * Makes three measurements for each series of events: the median and the 90th percentile of the time until all agents
 * have an event, and the CPU use.
 */
export const SLOW_EVENT_GROUP: Group = {
  ...groupOf("slow-events", "event", SLOW_PACES, []),
  roles: BUS_ROLES,
};
export const FAST_EVENT_GROUP: Group = {
  ...groupOf("fast-events", "event", FAST_PACES, []),
  roles: BUS_ROLES,
};
export const ENCRYPTED_GROUP: Group = groupOf("encryption", "encrypted event", FAST_PACES, [
  `-encrypt=${btoa("k".repeat(32))}`,
]);

function groupOf(name: string, what: string, paces: readonly Pace[], args: readonly string[]): Group {
  return {
    name,
    roles: ["ours", "peer"],
    figures: paces.flatMap((pace) => figuresOf(what, pace)),
    open: async (side, effort) => {
      const listeners = new Listeners();
      const bus = await openBus(
        side,
        CLUSTER_SIZE,
        (_, payload) => listeners.onEvent(numberOf(payload)),
        args,
      );
      if (paces === FAST_PACES && !effort.isQuick && !side.isHashicorp) {
        const warmUp = { ...FAST_PACES.at(-1)!, events: WARM_UP_EVENTS * effort.scale };
        await new PaceRun(bus, listeners, warmUp, effort).play();
      }
      return {
        meters: paces.flatMap((pace) => metersOf(new PaceRun(bus, listeners, pace, effort))),
        close: () => bus.stop(),
      };
    },
  };
}

function figuresOf(what: string, { text, rounds = 1, goalMs, cpuRatioMax }: Pace): Figure[] {
  const goalOf = (ms: number | undefined): Goal =>
    ms === undefined ? LIKE_PEER : { of: "peer", ratioMax: ms / PEER_MS, enough: ms };
  return [
    figure(`${what} every ${text} until all 10 agents have it, median`, "ms", goalOf(goalMs?.[0]), [
      rounds,
      1,
    ]),
    figure(`${what} every ${text}, 90th percentile`, "ms", goalOf(goalMs?.[1])),
    figure(`${what} every ${text}, CPU per agent`, "%", { of: "peer", ratioMax: cpuRatioMax }),
  ];
}

/**
 * Creates three meters: for the median time, for the 90th percentile, and for the CPU use. Only the first meter sends
 * events. The others return results for the same events.
 */
function metersOf(run: PaceRun): Meter[] {
  return [
    { sample: () => run.play() },
    { sample: () => Promise.resolve(median(run.lateMs)) },
    { sample: () => Promise.resolve(median(run.cpuPercents)) },
  ];
}

/** Sends a series of events in one cluster, and keeps the measured times and the CPU use. */
class PaceRun {
  /** The 90th percentile of the times in each round. */
  readonly lateMs: number[] = [];
  /** The mean CPU use of an agent while the events of each round are sent, in percent of one core. */
  readonly cpuPercents: number[] = [];

  constructor(
    readonly bus: Bus,
    readonly listeners: Listeners,
    readonly pace: Pace,
    readonly effort: Effort,
  ) {}

  /** Sends all events, each from a random agent, and waits until all agents have received them. @returns the median time. */
  async play(): Promise<number> {
    const { gapMs, events, quickEvents } = this.pace;
    const count = this.effort.isQuick ? quickEvents : events;
    await sleep(REST_MS);
    const cpuMicros = await this.bus.cpuMicros();
    const startMs = performance.now();
    const arrivals: Promise<number>[] = [];
    for (let i = 0; i < count; i++) {
      // The time of each event is fixed, so that a late timer does not delay the events after it.
      await sleep(Math.max(0, startMs + i * gapMs - performance.now()));
      arrivals.push(this.listeners.send(this.bus));
    }
    await sleep(this.effort.isQuick ? Math.min(gapMs, QUICK_GAP_MS) : gapMs);
    const micros = await this.bus.cpuMicros() - cpuMicros;
    this.cpuPercents.push(micros / (performance.now() - startMs) / 10);
    const timesMs = (await Promise.all(arrivals)).sort((a, b) => a - b);
    this.lateMs.push(quantile(timesMs, 0.9));
    return quantile(timesMs, 0.5);
  }
}

/** Measures the time until all agents have reported an event. */
class Listeners {
  /** The events that have not reached every agent yet, keyed by number. `count` is the number of agents remaining. */
  readonly #missing = new Map<number, { count: number; onAll: () => void }>();
  #sent = 0;

  /**
   * Sends an event from a random agent.
   * @returns milliseconds until all agents have reported the event, at most {@linkcode GIVEN_UP_MS}.
   */
  send(bus: Bus): Promise<number> {
    const number = ++this.#sent;
    const startMs = performance.now();
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => onAll(), GIVEN_UP_MS);
      const onAll = () => {
        clearTimeout(timer);
        this.#missing.delete(number);
        resolve(performance.now() - startMs);
      };
      this.#missing.set(number, { count: CLUSTER_SIZE, onAll });
      bus.send(Math.floor(Math.random() * CLUSTER_SIZE), numbered(number)).catch(reject);
    });
  }

  onEvent(number: number): void {
    const missing = this.#missing.get(number);
    if (missing !== undefined && --missing.count === 0) missing.onAll();
  }
}
