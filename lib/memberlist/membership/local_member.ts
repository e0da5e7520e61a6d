/** Announces the local node to other members, and refutes false messages about it. See protocol.md C.2, C.6. */
import { type Address, ipText } from "../../base/address.ts";
import { bytesEqual } from "../../base/bytes.ts";
import { LogLevel } from "../../base/ports.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { MembershipBroadcasts } from "./membership_broadcasts.ts";
import { type Accusation, accuse, type Alive, sharedVersions, versionBytes } from "../messages/messages.ts";
import type { MemberlistOptions } from "../options.ts";
import { isGone, type LocalNode, META_BYTES_MAX, NodeState, NodeStatus } from "../state/node_state.ts";

/** Incarnations are 32 bits on the wire. A node that reaches this value can no longer refute messages. */
const INCARNATION_MAX = 0xffffffff;

/**
 * The protocol versions that the local node announces: memberlist's minimum, maximum and current version, followed by
 * Serf's minimum and maximum. These match HashiCorp's Serf.
 */
const VERSIONS = [1, 5, 2, 2, 5] as const;

/**
 * The minimum memberlist protocol version that a node announces when its metadata is full. Full metadata leaves no room
 * for Serf's extension level byte after the tags, so this value signals extension support instead (protocol.md D.9). No
 * peer is excluded, because every Serf release supports version 2.
 */
export const FULL_META_PROTOCOL_MIN = 2;

/** Creates the local node's record. Its status is `dead` until the node announces itself. */
export function createLocalNode(options: MemberlistOptions, address: Address, nowMs: number): LocalNode {
  const versions = sharedVersions(Uint8Array.of(...VERSIONS, options.delegateProtocol));
  return new NodeState(options.name, address, NodeStatus.dead, nowMs, { versions });
}

/** Broadcasts the local node's state. Only this class increases the local incarnation. */
export class LocalMember {
  /**
   * Returns false while the advertised address is not assigned to this host. Refuting a failure in that state would
   * revive the member at an unreachable address, and its peers would report it as failed again.
   */
  hasAddress: () => boolean = () => true;
  readonly #engine: MemberlistEngine;
  readonly #broadcasts: MembershipBroadcasts;

  constructor(engine: MemberlistEngine, broadcasts: MembershipBroadcasts) {
    this.#engine = engine;
    this.#broadcasts = broadcasts;
  }

  /** Adds the local node to the table as alive with incarnation 1, and broadcasts an alive message. */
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
   * Broadcasts new metadata with the next incarnation.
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
   * Marks the local node as left and broadcasts its dead message. From then on, the node stops refuting messages.
   * @param onSent called once, when the transmit limit is reached.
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
   * Refutes an alive message that describes the local node incorrectly. Ignores older incarnations and echoes of the
   * node's own latest announcement.
   */
  onAlive({ incarnation, addr, meta, vsn }: Readonly<Alive>, port: number): void {
    const { local, peerLog } = this.#engine;
    const ownVsn = versionBytes(local.versions);
    const isEcho = incarnation === local.incarnation && bytesEqual(meta, local.meta) &&
      bytesEqual(vsn.subarray(0, 6), ownVsn);
    if (incarnation < local.incarnation || isEcho) return;
    // This is normal after a restart, because peers still have the node's previous state.
    if (peerLog.admits(LogLevel.info)) {
      const address = `${ipText(addr)}:${port}`;
      peerLog.log(
        LogLevel.info,
        `memberlist: Replacing an older state of '${local.name}' (${address}) at the other members`,
      );
    }
    this.#refute(incarnation);
  }

  /** Refutes a suspect or a dead message about the local node. */
  onAccusation(type: "suspect" | "dead", { incarnation, from }: Readonly<Accusation>): void {
    if (!this.hasAddress()) return;
    // Don't warn about this node's own leave message, which peers still remember when it rejoins.
    const level = from === this.#engine.local.name ? LogLevel.info : LogLevel.warn;
    this.#engine.peerLog.log(level, `memberlist: Refuting a ${type} message (from: ${from})`);
    this.#refute(incarnation);
  }

  /** @returns the local node's alive message, valid until the next membership message is encoded. */
  encodeAlive(): Uint8Array {
    return this.#broadcasts.encodeKnown(this.#engine.local);
  }

  /** Broadcasts the latest alive message again. */
  announceAgain(): void {
    this.#broadcasts.alive(this.#engine.local);
  }

  /**
   * Announces an incarnation above `incarnation`. Peers that still list the local node at an old, unresponsive address
   * accept the new address only if it comes with a higher incarnation.
   */
  overrule(incarnation: number): void {
    const { local } = this.#engine;
    if (!isGone(local) && incarnation >= local.incarnation) this.#refute(incarnation);
  }

  /**
   * Announces a higher incarnation. Also worsens the health score, since this node may have been too slow to respond
   * (Lifeguard IV-A).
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
