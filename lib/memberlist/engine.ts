/** The state and services shared by all components of a memberlist. */
import { LogLimiter } from "../base/log_limiter.ts";
import { type MetricsSink, NO_METRICS } from "../base/metrics.ts";
import type { CorePorts } from "../base/ports.ts";
import { AckRegistry } from "./state/ack_registry.ts";
import { Awareness } from "./state/awareness.ts";
import { BroadcastQueue, type BroadcastQueueOptions } from "./state/broadcast_queue.ts";
import { MemberlistCounters } from "./counters.ts";
import type { MemberlistDelegate } from "./delegate.ts";
import { Lag } from "./state/lag.ts";
import type { LocalNode } from "./state/node_state.ts";
import { NODES_MAX, NodeTable } from "./state/node_table.ts";
import type { MemberlistOptions } from "./options.ts";

/** Rate limit for log lines triggered by other members' packets. */
const PEER_LINES_BURST = 50;
const PEER_LINES_PER_SECOND = 5;
/** Rate limit for log lines about addresses outside the allowed networks. */
const REFUSAL_LINES_BURST = 5;
const REFUSAL_LINES_PER_SECOND = 1 / 30;

export interface MemberlistEngine extends CorePorts {
  readonly options: MemberlistOptions;
  readonly delegate: MemberlistDelegate;
  /** The local node's record. It is added to `table` when the memberlist starts. */
  readonly local: LocalNode;
  /** The local gossip port. Also used as the default when a message lists a node's port as 0. */
  readonly bindPort: number;
  readonly table: NodeTable;
  readonly queue: BroadcastQueue;
  readonly awareness: Awareness;
  readonly lag: Lag;
  readonly acks: AckRegistry;
  readonly counters: MemberlistCounters;
  readonly metrics: MetricsSink;
  /** A rate-limited log for lines triggered by other members' packets. */
  readonly peerLog: LogLimiter;
  /** A rate-limited log for lines about addresses outside the allowed networks. */
  readonly refusalLog: LogLimiter;
}

/** Creates the shared state for a memberlist. */
export function createEngine(
  options: MemberlistOptions,
  local: LocalNode,
  bindPort: number,
  ports: CorePorts,
  queueListener: Pick<BroadcastQueueOptions, "onBroadcastQueued" | "isRelaying">,
): MemberlistEngine {
  const { clock, random, logger, metrics = NO_METRICS } = ports;
  const { retransmitMult } = options;
  const table = new NodeTable(random, NODES_MAX, ports.createRecords?.("nodes"));
  return {
    ...ports,
    options,
    // Set in Memberlist.start(), because the delegate cannot be created until the memberlist exists.
    delegate: undefined!,
    local,
    bindPort,
    table,
    queue: new BroadcastQueue({
      retransmitMult,
      nodeCount: () => table.clusterSize,
      ...queueListener,
      first: "newest",
    }),
    metrics,
    awareness: new Awareness(
      options.lifeguard.probe ? options.awarenessMaxMultiplier : 1,
      (score) => metrics.gauge("memberlist.health.score", score),
    ),
    lag: new Lag(clock, options.lifeguard.probe),
    acks: new AckRegistry(random.below(2 ** 32)),
    counters: new MemberlistCounters(),
    peerLog: new LogLimiter(clock, logger, PEER_LINES_BURST, PEER_LINES_PER_SECOND),
    refusalLog: new LogLimiter(clock, logger, REFUSAL_LINES_BURST, REFUSAL_LINES_PER_SECOND),
  };
}
