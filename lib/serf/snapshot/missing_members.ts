/**
 * Tracks the members that this node knew before it restarted, and has not heard of since. The agent searches for them
 * (lib/agent/join/snapshot_search.ts). See interfaces.md 2.13.
 *
 * Failed members count too, until this node finds a peer. If the network goes down before the hosts do, every snapshot
 * lists all peers as failed.
 */
import type { Address } from "../../base/address.ts";
import type { PingTarget } from "../../memberlist/ping/stream_ping.ts";
import type { SerfEngine } from "../engine.ts";
import type { Snapshot } from "./snapshot.ts";

export class MissingMembers {
  readonly #engine: SerfEngine;
  readonly #snapshot: Snapshot;

  constructor(engine: SerfEngine, snapshot: Snapshot) {
    this.#engine = engine;
    this.#snapshot = snapshot;
  }

  /** How long a missing member is worth searching for while this node has no peers. */
  get timeoutMs(): number {
    return this.#engine.options.reconnectTimeoutMs;
  }

  /** Lists the members that were alive before the failed ones. In each group, the newest entry comes first. */
  list(): PingTarget[] {
    const { alive, failed, abandoned } = this.#snapshot.state;
    // An entry with this node's address is this node under an earlier name.
    const own = this.#engine.memberlist.local.address;
    return [...this.#unknownIn(failed), ...this.#unknownIn(alive)]
      .filter(({ name, address }) => !abandoned.has(name) && !address.equals(own))
      .reverse();
  }

  /** Forgets the missing members that had already failed. Without this, they would pile up from restart to restart. */
  forgetFailed(): void {
    for (const { name } of this.#unknownIn(this.#snapshot.state.failed)) this.#snapshot.forget(name);
  }

  /**
   * Excludes all missing members from future searches. Members that were alive stay in the snapshot, so that the single
   * attempt at each startup (rejoiner.ts) can still end a long split.
   */
  abandon(): void {
    this.forgetFailed();
    for (const { name } of this.#unknownIn(this.#snapshot.state.alive)) this.#snapshot.abandon(name);
  }

  #unknownIn(members: ReadonlyMap<string, Address>): PingTarget[] {
    const { table } = this.#engine;
    return [...members].flatMap(([name, address]) => table.get(name) === undefined ? { name, address } : []);
  }
}
