/** Measures the times and the costs of user events in simulated clusters with the profile `lan`. */
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { ANY_HOST } from "../../../lib/sim/faults.ts";
import { SerfCluster } from "../../../lib/sim/serf_cluster.ts";
import type { SerfLife } from "../../../lib/sim/serf_life.ts";
import type { SimNode } from "../../../lib/sim/sim_node.ts";

const PAYLOAD_BYTES = 100;
const LIMIT_MS = 120_000;

/** A formed cluster that counts the deliveries of each member. */
class Trial {
  readonly cluster: SerfCluster;
  readonly random: SeededRandom;
  readonly #counts = new Map<SimNode<SerfLife>, number>();
  #sent = 0;

  /** @param isStandard true for members that follow the rules of HashiCorp's agents. */
  constructor(seed: number, size: number, isStandard: boolean) {
    this.random = new SeededRandom(seed, "figures");
    this.cluster = new SerfCluster({ seed, size, checked: false, traced: false }, (node) => ({
      memberlist: isStandard ? { delegateProtocol: 2 } : {},
      onEvent: ({ type }) => {
        if (type !== "user") return;
        this.#counts.set(node, (this.#counts.get(node) ?? 0) + 1);
        node.life.userEvents.length = 0;
        node.clearEvents();
      },
    }));
    this.cluster.formAtOnce();
    this.cluster.runFor(5_000 + 1_000 * this.random.uniform());
  }

  get bytes(): number {
    const { packetBytesSent, exchangeBytesSent } = this.cluster.world.network.counters;
    return packetBytesSent + exchangeBytesSent;
  }

  /** The part of all deliveries that have happened. */
  get share(): number {
    return [...this.#counts.values()].reduce((sum, count) => sum + count, 0) / this.#sent /
      this.cluster.nodes.length;
  }

  send(index: number): void {
    const payload = new Uint8Array(PAYLOAD_BYTES);
    this.random.fill(payload);
    this.#sent++;
    this.cluster.node(index).life.serf.userEvent("note", payload, false);
  }

  /** The time until all members have all events; Infinity if that takes more than two minutes. */
  timeUntilWhole(checkEveryMs: number): number {
    const { clock } = this.cluster.world;
    const startMs = clock.nowMs();
    return this.cluster.runUntil(() => this.share === 1, LIMIT_MS, checkEveryMs)
      ? clock.nowMs() - startMs
      : Infinity;
  }
}

/** One of ten members hears nothing during the gossip of an event. @returns the time from then until it has the event. */
export function lastEventMs(seed: number, isStandard = false): number {
  const trial = new Trial(seed, 10, isStandard);
  const { cluster } = trial;
  cluster.world.faults.cut(ANY_HOST, cluster.node(9).host);
  trial.send(0);
  cluster.runFor(1_000);
  cluster.world.faults.heal();
  return trial.timeUntilWhole(10);
}

/** Three of seven members miss 1000 events. @returns the time from when all are alive until all have them. */
export function partitionMs(seed: number, isStandard = false): number {
  const trial = new Trial(seed, 7, isStandard);
  const { cluster } = trial;
  cluster.partition([[0, 1, 2, 3], [4, 5, 6]]);
  for (let i = 0; i < 1_000; i++) {
    trial.send(i % 4);
    cluster.runFor(30);
  }
  cluster.world.faults.heal();
  cluster.settles();
  return trial.timeUntilWhole(10);
}

/** The times until all of ten members have an event, at one event a second. */
export function singleEventsMs(seed: number, count: number, isStandard = false): number[] {
  const trial = new Trial(seed, 10, isStandard);
  return Array.from({ length: count }, (_, i) => {
    trial.send(i % 10);
    const ms = trial.timeUntilWhole(0.5);
    trial.cluster.runFor(1_000);
    return ms;
  });
}

export interface Cost {
  /** The bytes that a member sends per second, before any event and after the events. */
  readonly restBytes: number;
  readonly restBytesAfter: number;
  /** The bytes that a member sends per event, above those at rest. */
  readonly eventBytes: number;
  /** The part of all deliveries that have happened 5 s after the last event. */
  readonly share: number;
}

/** The members send `count` events in turn, `perSecond` in each second. @param restMs the time of each rest. */
export function costOf(
  size: number,
  count: number,
  perSecond: number,
  restMs: number,
  isStandard = false,
): Cost {
  const trial = new Trial(1, size, isStandard);
  const { cluster } = trial;
  const bytesDuring = (action: () => void) => {
    const before = trial.bytes;
    action();
    return (trial.bytes - before) / size;
  };
  const rest = () => bytesDuring(() => cluster.runFor(restMs)) / restMs * 1_000;
  const restBytes = rest();
  const busyBytes = bytesDuring(() => {
    for (let i = 0; i < count; i++) {
      trial.send(i % size);
      cluster.runFor(1_000 / perSecond);
    }
    cluster.runFor(5_000);
  });
  const eventBytes = (busyBytes - restBytes * (count / perSecond + 5)) / count;
  const { share } = trial;
  return { restBytes, eventBytes, share, restBytesAfter: rest() };
}
