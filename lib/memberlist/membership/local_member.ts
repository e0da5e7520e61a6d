/** Announces the local node to other members, and refutes false messages about it. See protocol.md C.2, C.6. */
import { type Address, ipText } from "../../base/address.ts";
import { bytesEqual } from "../../base/bytes.ts";
import { LogLevel } from "../../base/ports.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { MembershipBroadcasts } from "./membership_broadcasts.ts";
import { type Accusation, accuse, type Alive, sharedVersions, versionBytes } from "../messages/messages.ts";
import type { MemberlistOptions } from "../options.ts";
import { isGone, type LocalNode, META_BYTES_MAX, NodeState, NodeStatus } from "../state/node_state.ts";

/** The maximum incarnation, because messages store it in 32 bits. A node with this incarnation can no longer refute. */
const INCARNATION_MAX = 0xffffffff;

/**
 * The protocol versions that the local node announces: minimum, maximum and current version of memberlist's protocol,
 * then minimum and maximum version of Serf's protocol. HashiCorp's Serf announces the same versions.
 */
const VERSIONS = [1, 5, 2, 2, 5] as const;

/**
 * The minimum version of memberlist's protocol that a node announces while its metadata has the maximum size. This takes
 * the place of Serf's extension level after the tags (protocol.md D.9). It excludes nobody, because every Serf speaks version 2.
 */
export const FULL_META_PROTOCOL_MIN = 2;

/** Creates the record of the local node. It is dead until the node announces itself. */
export function createLocalNode(options: MemberlistOptions, address: Address, nowMs: number): LocalNode {
  const versions = sharedVersions(Uint8Array.of(...VERSIONS, options.delegateProtocol));
  return new NodeState(options.name, address, NodeStatus.dead, nowMs, { versions });
}

/** Sends the local node's messages about itself. Only this class raises the incarnation of the local node. */
export class LocalMember {
  /**
   * False while the host lacks the advertised address. A refutation would then bring the member back where nobody reaches
   * it, and the others would report a second failure.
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
   * @param meta at most 512 bytes; copied.
   * @param onSent called once, when the transmit limit is reached or a newer broadcast has replaced this one.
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
   * Marks the local node as left, and broadcasts a dead message about it. Then the local node refutes no messages.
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
   * Refutes an alive message if it contains wrong data about the local node. Ignores messages with an old incarnation,
   * and copies of the latest message that the local node sent about itself.
   */
  onAlive({ incarnation, addr, meta, vsn }: Readonly<Alive>, port: number): void {
    const { local, peerLog } = this.#engine;
    const ownVsn = versionBytes(local.versions);
    const isEcho = incarnation === local.incarnation && bytesEqual(meta, local.meta) &&
      bytesEqual(vsn.subarray(0, 6), ownVsn);
    if (incarnation < local.incarnation || isEcho) return;
    // Every restart leads to this message: the others still know the state from before it.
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
    // After a leave and a return, the others still know the leave, which this node itself has announced.
    const level = from === this.#engine.local.name ? LogLevel.info : LogLevel.warn;
    this.#engine.peerLog.log(level, `memberlist: Refuting a ${type} message (from: ${from})`);
    this.#refute(incarnation);
  }

  /** @returns the latest alive message, valid until the next message about a node. */
  encodeAlive(): Uint8Array {
    return this.#broadcasts.encodeKnown(this.#engine.local);
  }

  /** Broadcasts the latest alive message again. */
  announceAgain(): void {
    this.#broadcasts.alive(this.#engine.local);
  }

  /**
   * Other members may know the local node at an old address, where nobody answers. They take over the new address only
   * with a higher incarnation than they know.
   */
  overrule(incarnation: number): void {
    const { local } = this.#engine;
    if (!isGone(local) && incarnation >= local.incarnation) this.#refute(incarnation);
  }

  /**
   * Announces a higher incarnation. Also raises the health score (Lifeguard IV-A): this node may have been too slow.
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
