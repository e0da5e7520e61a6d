/** The objects that all parts of one memberlist share. memberlist.ts creates them once. */
import type { LogLimiter } from "../base/log_limiter.ts";
import type { MetricsSink } from "../base/metrics.ts";
import type { CorePorts } from "../base/ports.ts";
import type { AckRegistry } from "./state/ack_registry.ts";
import type { Awareness } from "./state/awareness.ts";
import type { BroadcastQueue } from "./state/broadcast_queue.ts";
import type { MemberlistCounters } from "./counters.ts";
import type { MemberlistDelegate } from "./delegate.ts";
import type { LocalNode } from "./state/node_state.ts";
import type { NodeTable } from "./state/node_table.ts";
import type { MemberlistOptions } from "./options.ts";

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
  readonly acks: AckRegistry;
  readonly counters: MemberlistCounters;
  readonly metrics: MetricsSink;
  /** Limits the rate of log lines that packets of other members can cause. */
  readonly peerLog: LogLimiter;
  /** Limits the rate of log lines about addresses outside of the allowed networks. */
  readonly refusalLog: LogLimiter;
}
