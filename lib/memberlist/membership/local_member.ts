/** Announces the local node to other members, and refutes false messages about it. See protocol.md C.2, C.6. */
import { type Address, ipText } from "../../base/address.ts";
import { bytesEqual } from "../../base/bytes.ts";
import { LogLevel } from "../../base/ports.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { MembershipBroadcasts } from "./membership_broadcasts.ts";
import { type Accusation, accuse, type Alive, sharedVersions, versionBytes } from "../messages/messages.ts";
import type { MemberlistOptions } from "../options.ts";
import { isGone, type LocalNode, META_BYTES_MAX, NodeState, NodeStatus } from "../state/node_state.ts";

/**
 * The highest incarnation that fits in the 32-bit wire field. Refuting a message requires a higher incarnation, so a
 * node that reaches this value can no longer refute anything.
 */
const INCARNATION_MAX = 0xffffffff;

/**
 * The protocol versions that the local node announces: memberlist's minimum, maximum and current version, followed by
 * Serf's minimum and maximum. These match HashiCorp's Serf.
 */
const VERSIONS = [1, 5, 2, 2, 5] as const;

/**
 * The minimum memberlist version that a node advertises when its metadata is full (protocol.md D.9).
 *
 * A node normally signals support for the protocol extensions by adding a byte to its metadata. If the tags leave no
 * room for that byte, the node advertises this minimum version instead. Requiring version 2 is harmless, because every
 * Serf release supports it.
 */
export const FULL_META_PROTOCOL_MIN = 2;

/** Creates the local node's record. Its status starts as `dead`, and becomes `alive` when the memberlist starts. */
export function createLocalNode(options: MemberlistOptions, address: Address, nowMs: number): LocalNode {
  const versions = sharedVersions(Uint8Array.of(...VERSIONS, options.delegateProtocol));
  return new NodeState(options.name, address, NodeStatus.dead, nowMs, { versions });
}

/** Broadcasts the local node's state. Only this class increases the local incarnation. */
export class LocalMember {
  /**
   * Checks whether this host still has its advertised address. A node that has lost its address can still send, but
   * peers cannot reach it. It must not refute failure reports, or its status would flap between alive and failed.
   */
  hasAddress: () => boolean = () => true;
  readonly #engine: MemberlistEngine;
  readonly #broadcasts: MembershipBroadcasts;

  constructor(engine: MemberlistEngine, broadcasts: MembershipBroadcasts) {
    this.#engine = engine;
    this.#broadcasts = broadcasts;
  }

  /** Adds the local node to the table as alive with incarnation 1, and broadcasts an `alive` message. */
  announceAlive(): void {
    const { table, clock, local, metrics, delegate } = this.#engine;
    table.addLocal(local);
    local.incarnation = 1;
    this.#fitVersionsToMeta();
    table.setStatus(local, NodeStatus.alive, clock.nowMs());
    this.#broadcasts.alive(local);
    metrics.counter("memberlist.msg.alive", 1);
    delegate.nodeEvents.onJoin(local);
  }

  /**
   * Increments the incarnation and broadcasts the new metadata.
   * @param meta at most 512 bytes. The bytes are copied.
   * @param onSent called once, when the broadcast reaches its transmit limit or is replaced by a newer one.
   */
  announceMeta(meta: Uint8Array, onSent: () => void): void {
    const { local, metrics, delegate } = this.#engine;
    const isNew = !bytesEqual(local.meta, meta);
    if (isNew) local.meta = meta.slice();
    this.#fitVersionsToMeta();
    this.#raiseIncarnation(0);
    this.#broadcasts.alive(local, onSent);
    metrics.counter("memberlist.msg.alive", 1);
    if (isNew) delegate.nodeEvents.onUpdate(local);
  }

  #fitVersionsToMeta(): void {
    const { local } = this.#engine;
    const pMin = local.meta.length === META_BYTES_MAX ? FULL_META_PROTOCOL_MIN : VERSIONS[0];
    local.versions = sharedVersions(versionBytes({ ...local.versions, pMin }));
  }

  /**
   * Sets this node's status to `left` and tells the cluster. In the protocol, a node leaves by broadcasting a `dead`
   * message about itself. A node that has left no longer refutes messages.
   * @param onSent called once, when the broadcast reaches its transmit limit.
   */
  announceLeave(onSent: () => void): void {
    const { table, clock, local, metrics, delegate } = this.#engine;
    table.setStatus(local, NodeStatus.left, clock.nowMs());
    local.reason = { kind: "farewell" };
    this.#broadcasts.dead(accuse(local, local.name), onSent);
    metrics.counter("memberlist.msg.dead", 1);
    delegate.nodeEvents.onLeave(local);
  }

  /**
   * Handles an `alive` message about this node. The message is refuted unless one of the following is true:
   * - The message has an older incarnation.
   * - The message is just an echo of this node's latest announcement.
   */
  onAlive({ incarnation, addr, meta, vsn }: Readonly<Alive>, port: number): void {
    const { local, peerLog } = this.#engine;
    const ownVsn = versionBytes(local.versions);
    const isEcho = incarnation === local.incarnation && bytesEqual(meta, local.meta) &&
      bytesEqual(vsn.subarray(0, 6), ownVsn);
    if (incarnation < local.incarnation || isEcho) return;
    // Don't log a warning: after a restart, it is normal for peers to still have this node's previous state.
    if (peerLog.admits(LogLevel.info)) {
      const address = `${ipText(addr)}:${port}`;
      peerLog.log(
        LogLevel.info,
        `memberlist: Replacing outdated state for '${local.name}' (${address}) on other members`,
      );
    }
    this.#refute(incarnation);
  }

  /** Refutes a `suspect` or `dead` message about the local node. */
  onAccusation(type: "suspect" | "dead", { incarnation, from }: Readonly<Accusation>): void {
    if (!this.hasAddress()) return;
    // After a rejoin, peers may echo this node's own leave announcement. This is normal, so don't log a warning.
    const level = from === this.#engine.local.name ? LogLevel.info : LogLevel.warn;
    this.#engine.peerLog.log(level, `memberlist: Refuting a ${type} message (from: ${from})`);
    this.#refute(incarnation);
  }

  /** @returns the local node's `alive` message, valid until the next membership message is encoded. */
  encodeAlive(): Uint8Array {
    return this.#broadcasts.encodeKnown(this.#engine.local);
  }

  /** Broadcasts the latest `alive` message again. */
  announceAgain(): void {
    this.#broadcasts.alive(this.#engine.local);
  }

  /**
   * Broadcasts this node's current address to replace an outdated record that peers still have.
   * @param incarnation the incarnation of the outdated record. This node raises its own incarnation above this number,
   *   so that peers accept the broadcast.
   */
  overrule(incarnation: number): void {
    const { local } = this.#engine;
    if (!isGone(local) && incarnation >= local.incarnation) this.#refute(incarnation);
  }

  /**
   * Refutes a false message about this node by broadcasting a higher incarnation. Also adds a penalty to the local
   * health score, because this node may have been too slow to respond (Lifeguard IV-A).
   */
  #refute(incarnation: number): void {
    this.#engine.counters.refutes++;
    this.#raiseIncarnation(incarnation);
    this.#engine.awareness.apply(1);
    this.#broadcasts.alive(this.#engine.local);
  }

  /** Raises the local incarnation above its current value and above `incarnation`. */
  #raiseIncarnation(incarnation: number): void {
    const { local } = this.#engine;
    local.incarnation = Math.min(Math.max(local.incarnation, incarnation) + 1, INCARNATION_MAX);
  }
}
