/** Makes work take time in a simulated cluster: all its nodes share the CPU of one machine. */
import { Timer } from "../../lib/base/timer_heap.ts";
import type { SerfCluster } from "../../lib/sim/serf_cluster.ts";

/**
 * CPU time in milliseconds, roughly fitted to 100 real agents with a key on a slow machine (`deno task bench --only
 * crowd`). Such agents run mostly unoptimized code with cold caches, so these are far above the costs in a flood.
 */
const COSTS = {
  packetsSent: 0.3,
  packetsReceived: 0.5,
  bytesReceived: 0.000_6,
  streamsServed: 3,
  pushPulls: 10,
};
const START_MS = 300;
/** A process works for this long before the others get their turn. */
const SLICE_MS = 3;

type Node = SerfCluster["nodes"][number];

/** After each slice of work, a process waits until the cores have done this work and all that was queued before it. */
export class SharedCores {
  /** The CPU time that all nodes have used. */
  usedMs = 0;
  #freeAtMs = 0;

  constructor(readonly cluster: SerfCluster, readonly count: number) {}

  /** Starts `node` once the cores have done the work of a start, and then calls `then`. */
  start(node: Node, then: () => void = () => {}): void {
    const { clock } = this.cluster.world;
    let leftMs = START_MS;
    const timer: Timer = new Timer(() => {
      leftMs -= SLICE_MS;
      if (leftMs > 0) return clock.arm(timer, this.#run(SLICE_MS));
      node.start();
      this.charge(node);
      then();
    });
    clock.arm(timer, 0);
  }

  /** From now on, the work of this running node takes time. */
  charge(node: Node): void {
    const { counters } = node.memberlist;
    const totalMs = () => Object.entries(COSTS).reduce((sum, [name, ms]) => sum + counters[name] * ms, 0);
    let chargedMs = totalMs();
    node.onHandled = () => {
      const workMs = totalMs() - chargedMs;
      if (workMs < SLICE_MS) return;
      chargedMs += workMs;
      node.process.blockFor(this.#run(workMs));
    };
  }

  /** @returns the time from now until the work is done. */
  #run(workMs: number): number {
    const nowMs = this.cluster.world.clock.nowMs();
    this.usedMs += workMs;
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + workMs / this.count;
    return Math.max(workMs, this.#freeAtMs - nowMs);
  }
}
