/** The objects that all parts of one memberlist share. */
import { LogLimiter } from "../base/log_limiter.ts";
import { type MetricsSink, NO_METRICS } from "../base/metrics.ts";
import type { CorePorts } from "../base/ports.ts";
import { AckRegistry } from "./state/ack_registry.ts";
import { Awareness } from "./state/awareness.ts";
import { BroadcastQueue, type Urgency } from "./state/broadcast_queue.ts";
import { MemberlistCounters } from "./counters.ts";
import type { MemberlistDelegate } from "./delegate.ts";
import { Lag } from "./state/lag.ts";
import type { LocalNode } from "./state/node_state.ts";
import { NODES_MAX, NodeTable } from "./state/node_table.ts";
import type { MemberlistOptions } from "./options.ts";

/** Limits the rate of log lines that packets of other members can cause. */
const PEER_LINES_BURST = 50;
const PEER_LINES_PER_SECOND = 5;
/** Limits the rate of log lines about addresses outside of the allowed networks. */
const REFUSAL_LINES_BURST = 5;
const REFUSAL_LINES_PER_SECOND = 1 / 30;

export interface MemberlistEngine extends CorePorts {
  readonly options: MemberlistOptions;
  readonly delegate: MemberlistDelegate;
  /** The record of the local node. `table` contains it only after the start of the memberlist. */
  readonly local: LocalNode;
  /** The local gossip port. If a message gives a node the port 0, this port is used instead. */
  readonly bindPort: number;
  readonly table: NodeTable;
  readonly queue: BroadcastQueue;
  readonly awareness: Awareness;
  readonly lag: Lag;
  readonly acks: AckRegistry;
  readonly counters: MemberlistCounters;
  readonly metrics: MetricsSink;
  /** Limits the rate of log lines that packets of other members can cause. */
  readonly peerLog: LogLimiter;
  /** Limits the rate of log lines about addresses outside of the allowed networks. */
  readonly refusalLog: LogLimiter;
}

/** @param onQueued called after a broadcast was queued. */
export function createEngine(
  options: MemberlistOptions,
  local: LocalNode,
  bindPort: number,
  ports: CorePorts,
  onQueued: (urgency: Urgency) => void,
): MemberlistEngine {
  const { clock, random, logger, metrics = NO_METRICS } = ports;
  const { retransmitMult } = options;
  const table = new NodeTable(random, NODES_MAX, ports.createRecords?.("nodes"));
  return {
    ...ports,
    options,
    // Only the start of the memberlist sets it, because the objects of the delegate need the memberlist.
    delegate: undefined!,
    local,
    bindPort,
    table,
    queue: new BroadcastQueue({
      retransmitMult,
      nodeCount: () => table.clusterSize,
      onQueued,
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
