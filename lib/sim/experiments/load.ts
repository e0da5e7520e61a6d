/** Measures the traffic and queue lengths of simulated members. */
import type { SimCluster } from "../sim_cluster.ts";
import type { SerfLife } from "../serf_life.ts";

/** What one member sends per second, on average. Bytes are payload bytes, without the headers of UDP, TCP and IP. */
export interface Traffic {
  readonly packets: number;
  readonly packetBytes: number;
  /** Number of TCP connections that the member opens. `streamBytes` is the size of their requests and replies. */
  readonly streams: number;
  readonly streamBytes: number;
}

/** Number of messages in one queue of a member: the average over members and time, and the maximum. */
export interface QueueDepth {
  readonly mean: number;
  readonly max: number;
}

/** The gossip queues: one in memberlist and three in Serf. */
export const QUEUES = ["membership", "intent", "event", "query"] as const;
export type QueueName = typeof QUEUES[number];

/** Measures a cluster's traffic and queue lengths, starting when this object is created. */
export class LoadMeter {
  readonly #cluster: SimCluster<SerfLife>;
  readonly #before: number[];
  readonly #sums: number[] = QUEUES.map(() => 0);
  readonly #maxima: number[] = QUEUES.map(() => 0);
  #samples = 0;
  #memberMs = 0;

  constructor(cluster: SimCluster<SerfLife>) {
    this.#cluster = cluster;
    this.#before = this.#readings();
  }

  /**
   * Reads the current queue lengths of all running members.
   * @param sinceMs time since the previous call. A running member is assumed to have run for the whole interval.
   */
  sample(sinceMs: number): void {
    for (const node of this.#cluster.nodes) {
      if (!node.running) continue;
      this.#memberMs += sinceMs;
      this.#samples++;
      const { memberlist, life } = node;
      const { intentQueue, eventQueue, queryQueue } = life.serf.sizes;
      [memberlist.sizes.broadcasts, intentQueue, eventQueue, queryQueue].forEach((depth, index) => {
        this.#sums[index]! += depth;
        this.#maxima[index] = Math.max(this.#maxima[index]!, depth);
      });
    }
  }

  get traffic(): Traffic {
    const seconds = Math.max(this.#memberMs, 1) / 1_000;
    const [packets, packetBytes, streams, streamBytes] = this.#readings().map((reading, index) =>
      (reading - this.#before[index]!) / seconds
    );
    return { packets: packets!, packetBytes: packetBytes!, streams: streams!, streamBytes: streamBytes! };
  }

  get queues(): Readonly<Record<QueueName, QueueDepth>> {
    const depth = (index: number) => ({
      mean: this.#sums[index]! / Math.max(1, this.#samples),
      max: this.#maxima[index]!,
    });
    return { membership: depth(0), intent: depth(1), event: depth(2), query: depth(3) };
  }

  #readings(): number[] {
    const { packetsSent, packetBytesSent, exchangesOpened, exchangeBytesSent } =
      this.#cluster.world.network.counters;
    return [packetsSent, packetBytesSent, exchangesOpened, exchangeBytesSent];
  }
}
