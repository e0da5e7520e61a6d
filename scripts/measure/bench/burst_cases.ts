/** Measures the user event throughput of seven agents, with one sender and one RPC stream per agent. */
import { sleep } from "../../../tests/lab/agents.ts";
import { quantile } from "../tables.ts";
import { type Bus, BUS_ROLES, numbered, numberOf, openBus } from "./bus.ts";
import { figure, type Group, sharedMeters, type Side } from "./meter.ts";

const SIZE = 7;
/** The steady rates, in events per second. */
const RATES = [2_000, 5_000];
/**
 * The duration of a fixed-rate series. Latencies from the first half are ignored, because new agents are still
 * compiling their code.
 */
const SERIES_MS = 20_000;
/** The number of events that are sent as fast as the agent answers. */
const FLOOD_EVENTS = 50_000;
/** The maximum number of requests without a reply. */
const WINDOW = 1_000;
/** The interval at which the sender sends the events that are due. */
const TICK_MS = 2;
/** How long to wait after the last reply before counting outstanding deliveries as missing. */
const GIVEN_UP_MS = 5_000;

interface Outcome {
  /** The share of the deliveries that did not happen. */
  readonly missingPercent: number;
  /** The 99th percentile of the time from when an event was due until all agents have it. */
  readonly lateMs: number;
  /** The number of events per second that reached all agents, measured up to the last such event. */
  readonly wholePerSecond: number;
  /** The CPU time of all agents, divided by the deliveries that happened. */
  readonly cpuMicros: number;
}

const NONE_MISSING = { of: "limit", max: 0 } as const;

export const BURST_GROUP: Group = {
  name: "bursts",
  roles: BUS_ROLES,
  figures: [
    ...RATES.flatMap((rate) => [
      figure(`${rate} events a second to 7 agents, missing deliveries`, "%", NONE_MISSING),
      figure(`${rate} events a second, 99th percentile`, "ms", { of: "limit", max: 100 }),
      figure(`${rate} events a second, CPU per delivery`, "us", { of: "peer", ratioMax: 1 }),
    ]),
    figure("events without a pause, missing deliveries", "%", NONE_MISSING),
    figure("events without a pause that reach all 7 agents", "/s", { of: "limit", min: 5_000 }),
  ],
  open: (side, { scale }) => {
    const steady = RATES.flatMap((rate) => {
      const count = rate * SERIES_MS / 1_000 * scale;
      return sharedMeters(() => measure(side, count, rate), ["missingPercent", "lateMs", "cpuMicros"]);
    });
    const flood = () => measure(side, FLOOD_EVENTS * scale, Infinity);
    const meters = [...steady, ...sharedMeters(flood, ["missingPercent", "wholePerSecond"])];
    return Promise.resolve({ meters, close: () => Promise.resolve() });
  },
};

/** Repeats the flood in one cluster, after V8 has optimized the agents' code. HashiCorp's queues would never empty. */
export const WARM_FLOOD_GROUP: Group = {
  name: "warm-flood",
  roles: ["ours", "peer"],
  figures: [
    figure("events without a pause that reach 7 warm agents", "/s", { of: "limit", min: 5_000 }, [5, 1]),
  ],
  open: async (side, { scale }) => {
    let series: Series;
    const bus = await openBus(side, SIZE, (index, payload) => series.onEvent(index, numberOf(payload)));
    const sample = async () => {
      series = new Series(FLOOD_EVENTS * scale, Infinity);
      await series.play(bus);
      return series.outcome().wholePerSecond;
    };
    await sample();
    return { meters: [{ sample }], close: () => bus.stop() };
  },
};

/** Each series has a new cluster, because the gossip queues of HashiCorp's agents stay full for minutes. */
async function measure(side: Side, count: number, rate: number): Promise<Outcome> {
  const series = new Series(count, rate);
  const bus = await openBus(side, SIZE, (index, payload) => series.onEvent(index, numberOf(payload)));
  try {
    const cpuMicros = await bus.cpuMicros();
    await series.play(bus);
    const outcome = series.outcome();
    const eventsPerAgent = count * (1 - outcome.missingPercent / 100);
    return { ...outcome, cpuMicros: (await bus.cpuMicros() - cpuMicros) / eventsPerAgent };
  } finally {
    await bus.stop();
  }
}

/** Events whose payloads begin with their index. Times are counted from the first event. */
class Series {
  /** For each event, a bit for each agent that has it. */
  readonly #receivers: Uint8Array;
  /** For each event, when the last agent got it. */
  readonly #wholeMs: Float64Array;
  #missing: number;
  #startMs = 0;

  constructor(readonly count: number, readonly rate: number) {
    this.#receivers = new Uint8Array(count);
    this.#wholeMs = new Float64Array(count).fill(Infinity);
    this.#missing = count * SIZE;
  }

  get #nowMs(): number {
    return performance.now() - this.#startMs;
  }

  async play(bus: Bus): Promise<void> {
    const replies: Promise<void>[] = [];
    this.#startMs = performance.now();
    for (let i = 0; i < this.count; i++) {
      while (this.#nowMs < this.#dueMs(i)) await sleep(TICK_MS);
      if (i >= WINDOW) await replies[i % WINDOW];
      replies[i % WINDOW] = bus.send(0, numbered(i));
    }
    await Promise.all(replies);
    const endMs = this.#nowMs + GIVEN_UP_MS;
    while (this.#missing > 0 && this.#nowMs < endMs) await sleep(10);
  }

  onEvent(agent: number, index: number): void {
    const before = this.#receivers[index]!;
    const after = this.#receivers[index] = before | 1 << agent;
    if (after === before) return;
    this.#missing--;
    if (after === 2 ** SIZE - 1) this.#wholeMs[index] = this.#nowMs;
  }

  outcome(): Omit<Outcome, "cpuMicros"> {
    const timesMs = this.#wholeMs.map((ms, i) => ms - this.#dueMs(i)).slice(this.count / 2).sort();
    const whole = this.#wholeMs.filter(Number.isFinite).sort();
    return {
      missingPercent: 100 * this.#missing / (this.count * SIZE),
      lateMs: quantile([...timesMs], 0.99),
      wholePerSecond: 1_000 * whole.length / (whole.at(-1) ?? Infinity),
    };
  }

  #dueMs(index: number): number {
    return 1_000 * index / this.rate;
  }
}
