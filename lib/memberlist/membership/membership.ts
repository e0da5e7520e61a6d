/**
 * Applies membership messages to the node table, following the rules in precedence.ts. Messages about the local node
 * are handled in local_member.ts. Each suspected node has a Suspicion object until its status changes.
 *
 * Inputs: `alive`, `suspect` and `dead` messages, push/pull entries, and incoming pings.
 * Outputs: broadcasts, delegate calls, and packets that ask a node to correct stale state. Only the newest broadcast
 * about each node stays queued.
 */
import { Address, ipText, sameIp } from "../../base/address.ts";
import { bytesEqual } from "../../base/bytes.ts";
import { isTextWithin } from "../../base/byte_text.ts";
import { goBytes } from "../../base/go_text.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import { LogLevel } from "../../base/ports.ts";
import { SharedCopies } from "../../base/shared_copies.ts";
import { ANNOUNCED, isCertainEnd, type ReasonKind, type StatusReason } from "../../base/status_reason.ts";
import { refuseAddress, refuseLoopback } from "../network/address_filter.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { MembershipListener } from "./listener.ts";
import { LocalMember } from "./local_member.ts";
import { MembershipBroadcasts } from "./membership_broadcasts.ts";
import { type Accusation, accuse, type Alive, sharedVersions } from "../messages/messages.ts";
import { isGone, META_BYTES_MAX, NAME_BYTES_MAX, type NodeState, NodeStatus } from "../state/node_state.ts";
import type { PacketSender } from "../network/packet_sender.ts";
import { changeBy, type Claim } from "./precedence.ts";
import type { PushPullNode } from "../messages/push_pull_messages.ts";
import { Suspicions } from "./suspicions.ts";
import { TableRoom } from "./table_room.ts";
import { Tombstones } from "./tombstones.ts";
import { isCompatible } from "./version_check.ts";

/** Lets nodes with identical metadata share one array. Caches up to 256 distinct values. */
const metas = new SharedCopies(256);

/** Rate limit for packets that ask a node to correct outdated state. Without it, any host could trigger a flood. */
const KNOWN_STATES_BURST = 32;
const KNOWN_STATES_PER_SECOND = 8;

/** How to interpret each node status in a push/pull. Indexed by status: `alive`, `suspect`, `dead`, `left`. */
const LISTED_CLAIMS: readonly (Claim | undefined)[] = [undefined, "suspect", "reportedDead", "reportedDead"];

/** Applies membership messages to the node table. */
export class Membership {
  readonly self: LocalMember;
  readonly #engine: MemberlistEngine;
  readonly #local: NodeState;
  readonly #broadcasts: MembershipBroadcasts;
  readonly #suspicions: Suspicions;
  readonly #room: TableRoom;
  readonly #tombstones = new Tombstones();
  readonly #sender: PacketSender;
  readonly #knownStates: TokenBucket;
  readonly #listener: MembershipListener;

  constructor(engine: MemberlistEngine, sender: PacketSender, listener: MembershipListener) {
    this.#engine = engine;
    this.#local = engine.local;
    this.#listener = listener;
    this.#broadcasts = new MembershipBroadcasts(engine.queue, engine.local.name);
    this.self = new LocalMember(engine, this.#broadcasts);
    this.#suspicions = new Suspicions(engine, sender, listener, (node) => this.#onSuspicionTimedOut(node));
    this.#room = new TableRoom(engine, this.#suspicions);
    this.#sender = sender;
    this.#knownStates = new TokenBucket(KNOWN_STATES_BURST, KNOWN_STATES_PER_SECOND, engine.clock.nowMs());
  }

  /** Cancels all suspicions. */
  stop(): void {
    for (const node of this.#engine.table.nodes) this.#suspicions.end(node);
  }

  /** Applies an `alive` message (protocol.md C.3). `from` is the sender's address, if known. */
  onAlive(alive: Readonly<Alive>, from?: Address): void {
    const { counters, table, bindPort } = this.#engine;
    const isAboutLocal = alive.node === this.#local.name;
    const fault = findFault(alive, isAboutLocal);
    if (fault !== undefined) {
      counters.malformed++;
      this.#logIgnored(alive, fault);
      return;
    }
    if (!isAboutLocal && refuseAddress(this.#engine, alive.addr, "Member", alive.node)) return;
    if (from !== undefined && refuseLoopback(this.#engine, alive.node, alive.addr, from)) return;
    // Do not add or gossip nodes with incompatible protocol versions. A single incompatible node makes HashiCorp's
    // agents reject every push/pull.
    if (!isAboutLocal && !isCompatible(alive.vsn, this.#local.versions)) {
      counters.nodesRefused++;
      this.#engine.observer?.onRefusal("version", alive.addr, alive.node);
      this.#logIgnored(alive, `protocol version(s) are wrong: ${goBytes(alive.vsn.subarray(0, 6))}`);
      return;
    }
    const port = alive.port === 0 ? bindPort : alive.port;
    const node = isAboutLocal ? this.#local : table.get(alive.node);
    if (node === undefined) this.#addNode(alive, port);
    else if (node !== this.#local) this.#onAliveOfKnown(node, alive, port);
    else if (isGone(node)) return;
    else if (sameEndpoint(node, alive.addr, port)) this.self.onAlive(alive, port);
    else if (!refuseAddress(this.#engine, alive.addr, "Member", alive.node)) {
      this.#listener.onAddressClaimed(node, alive, port);
    }
  }

  /** Handles a ping from the named node. A sender that is listed as `dead` or `left` is asked to announce itself. */
  onPingFrom(name: string): void {
    const node = this.#engine.table.get(name);
    if (node !== undefined && isGone(node)) this.#sendKnownState(node);
  }

  /** Applies a `suspect` message (protocol.md C.4). */
  onSuspect(accusation: Readonly<Accusation>): void {
    const kind = accusation.from === this.#local.name ? "unanswered" : "reported";
    this.#onAccusation("suspect", accusation, kind);
  }

  /** Applies a `dead` message (protocol.md C.5). A node that sends one about itself is leaving gracefully. */
  onDead(accusation: Readonly<Accusation>): void {
    const { refutableDeaths, suspicionMult } = this.#engine.options;
    const isRefutable = refutableDeaths && suspicionMult > 0;
    if (accusation.from === accusation.node) return this.#onAccusation("left", accusation, "farewell");
    this.#onAccusation(isRefutable ? "reportedDead" : "dead", accusation, "reported");
  }

  /** Declares a node dead after the local node has verified that its process exited. */
  onProcessEnded(accusation: Readonly<Accusation>): void {
    this.#onAccusation("dead", accusation, "refused");
  }

  /** Applies a `suspect` or `dead` message. If the node's status changes, `kind` is recorded as the reason. */
  #onAccusation(claim: Claim, accusation: Readonly<Accusation>, kind: ReasonKind): void {
    const { table, counters } = this.#engine;
    const node = table.get(accusation.node);
    if (node === undefined) return;
    const change = changeBy(claim, accusation.incarnation, node);
    if (change === "none") {
      const isMissed = claim !== "left" && accusation.from !== this.#local.name;
      if (isMissed && node.status === NodeStatus.left && accusation.incarnation === node.incarnation) {
        this.#listener.onLeaveMissed(node);
      }
      if (claim === "suspect" && node === this.#local) this.#repeatRefutation(accusation.from);
      return;
    }
    if (node === this.#local) {
      if (change !== "raise") this.self.onAccusation(claim === "suspect" ? "suspect" : "dead", accusation);
      return;
    }
    if (!isTextWithin(accusation.from, NAME_BYTES_MAX)) {
      counters.malformed++;
      return;
    }
    const reason = { kind, by: accusation.from };
    switch (change) {
      case "suspect":
        return this.#suspect(node, accusation, reason);
      case "confirm":
        return this.#confirm(node, accusation);
      case "suspectBriefly":
        return this.#suspectBriefly(node, accusation, reason);
      case "raise":
        return void table.change(node, { incarnation: accusation.incarnation });
      default:
        this.#declareDead(node, accusation, reason);
    }
  }

  /**
   * Resends this node's `alive` message to a member that still suspects this node. Otherwise, that member would start a
   * push/pull, which is far more expensive. The cost matters because a suspected node is probably overloaded.
   */
  #repeatRefutation(accuser: string): void {
    const node = this.#engine.table.get(accuser);
    if (node === undefined || node === this.#local || isGone(node) || isGone(this.#local)) return;
    this.#sendKnown(node.address, () => this.self.encodeAlive());
  }

  /**
   * Tests whether a node is still alive by marking it as suspect, with a short timeout. A running node will refute the
   * suspicion. A member with newer information may also respond.
   */
  suspectMissing(node: NodeState): void {
    this.#onAccusation("reportedDead", accuse(node, this.#local.name), "doubted");
  }

  /** Tells the cluster again that a node left, by queuing Serf's `leave` message and then a `dead` message. */
  repeatLeave(node: NodeState): void {
    this.#engine.delegate.intents?.repeatLeave(node.name);
    this.#broadcasts.dead(accuse(node, node.name));
  }

  #suspect(node: NodeState, accusation: Readonly<Accusation>, reason: StatusReason): void {
    this.#engine.observer?.onSuspicion(node.name, accusation.from);
    this.#broadcastSuspect(node, accusation);
    this.#setStatus(node, NodeStatus.suspect, reason);
    this.#suspicions.begin(node, accusation.from);
  }

  /** Handles another `suspect` message about a suspected node. The message is relayed if it shortens the timeout. */
  #confirm(node: NodeState, accusation: Readonly<Accusation>): void {
    if (!node.suspicion!.confirm(accusation.from)) return;
    this.#engine.observer?.onSuspicion(node.name, accusation.from);
    this.#broadcasts.suspect(accusation);
    this.#suspicions.arm(node);
  }

  #suspectBriefly(node: NodeState, accusation: Readonly<Accusation>, reason: StatusReason): void {
    if (accusation.refused && this.#listener.onProcessEndReported(accusation)) return;
    if (node.suspicion === undefined) this.#suspect(node, accusation, reason);
    // The node is already suspected. Gossip the message anyway if it has a higher incarnation, because the node needs
    // to know which incarnation to refute.
    else if (accusation.incarnation > node.incarnation) this.#broadcastSuspect(node, accusation);
    this.#suspicions.onDeclaredDead(node, reason.kind === "reported");
  }

  #broadcastSuspect(node: NodeState, accusation: Readonly<Accusation>): void {
    this.#broadcasts.suspect(accusation);
    this.#engine.metrics.counter("memberlist.msg.suspect", 1);
    this.#engine.table.change(node, { incarnation: accusation.incarnation });
  }

  #onSuspicionTimedOut(node: NodeState): void {
    const unrefutedMs = this.#engine.clock.nowMs() - node.statusChangeMs;
    this.#declareDead(node, accuse(node, this.#local.name), { ...node.reason, unrefutedMs });
  }

  /** Sets the node's status to `dead`, or to `left` if the node sent the message about itself. */
  #declareDead(node: NodeState, accusation: Readonly<Accusation>, reason: StatusReason): void {
    const { delegate, metrics, peerLog, table } = this.#engine;
    const { incarnation, from } = accusation;
    if (from !== node.name) this.#tombstones.onDead(node.name, incarnation, isCertainEnd(reason));
    if (reason.kind === "refused") {
      const by = from === this.#local.name ? "" : `, reported by ${from}`;
      peerLog.log(
        LogLevel.info,
        `memberlist: Marking ${node.name} as failed: its process has ended (connection refused${by})`,
      );
    }
    this.#suspicions.end(node);
    this.#broadcasts.dead(accusation);
    metrics.counter("memberlist.msg.dead", 1);
    const status = from === node.name ? NodeStatus.left : NodeStatus.dead;
    delegate.nodeEvents.onLeave(this.#setStatus(table.change(node, { incarnation }), status, reason));
  }

  #setStatus(node: NodeState, status: NodeStatus, reason: StatusReason): NodeState {
    return this.#engine.table.change(node, { status, reason, statusChangeMs: this.#engine.clock.nowMs() });
  }

  /**
   * Applies one node's entry from a push/pull (protocol.md C.8). An entry that says `dead` or `left` may be out of
   * date, so the node is only marked as suspect. This gives it a chance to show that it is alive.
   */
  mergeNode(entry: Readonly<PushPullNode>, from?: Address): void {
    const { name: node, state, incarnation, addr, port, meta, vsn } = entry;
    const { delegate, table } = this.#engine;
    // If the entry lists the wrong address for the local node, call onAlive() so that the address gets corrected.
    if (state === NodeStatus.alive || node === this.#local.name && !sameEndpoint(this.#local, addr, port)) {
      this.onAlive({ incarnation, node, addr, port, meta, vsn }, from);
    }
    const claim = LISTED_CLAIMS[state];
    const hasLeft = state === NodeStatus.left;
    if (claim === undefined || !isTextWithin(node, NAME_BYTES_MAX)) return;
    if (hasLeft) delegate.nodeEvents.onListedLeft?.(node, incarnation);
    if (table.get(node) !== undefined) {
      this.#onAccusation(claim, accuse(entry, this.#local.name), "listedGone");
    } else if (claim !== "suspect") this.#tombstones.onListed(node, incarnation, hasLeft);
  }

  /** Adds a node that is not in the table yet. Ignores messages with incarnation 0, because incarnations begin at 1. */
  #addNode(alive: Readonly<Alive>, port: number): void {
    if (alive.incarnation === 0) return;
    const node = this.#room.add(alive.node, Address.fromBytes(alive.addr, port)!);
    if (node === undefined) return;
    const incarnation = this.#tombstones.of(node.name);
    if (alive.incarnation > incarnation) return this.#makeAlive(node, alive, port);
    // The node died or left earlier, so the `alive` message may be stale. Keep the node marked as dead, and send it a
    // `suspect` message. If the node really restarted, it will reply with a higher incarnation.
    this.#sendKnownState(
      this.#engine.table.change(node, { incarnation, versions: sharedVersions(alive.vsn) }),
    );
  }

  #onAliveOfKnown(node: NodeState, alive: Readonly<Alive>, port: number): void {
    if (sameEndpoint(node, alive.addr, port)) {
      if (changeBy("alive", alive.incarnation, node) === "none") {
        const isOtherMeta = alive.incarnation === node.incarnation && !bytesEqual(alive.meta, node.meta);
        if (isGone(node) || isOtherMeta) this.#sendKnownState(node);
        return;
      }
    } else if (node.status !== NodeStatus.left) {
      this.#listener.onAddressClaimed(node, alive, port);
      return;
    } else if (changeBy("alive", alive.incarnation, node) === "none") {
      // A node with this name left earlier. Either the message is stale, or a new node took the name. To find out, send
      // the old leave message to the new address. A new node will refute it with a higher incarnation.
      const { name, incarnation } = node;
      this.#sendKnown(
        Address.fromBytes(alive.addr, port)!,
        () => this.#broadcasts.encodeLeave(name, incarnation),
      );
      return;
    } else {
      this.#logMove(node, alive.addr, port);
    }
    this.#suspicions.end(node);
    this.#makeAlive(node, alive, port);
  }

  /**
   * Records that a node moved away from `oldAddress`, which implies that its previous process exited.
   * @param alive the message with the new address.
   */
  onMoved(alive: Readonly<Alive>, oldAddress: Address): void {
    const { delegate, table } = this.#engine;
    const node = table.get(alive.node);
    const isNews = node !== undefined && changeBy("alive", alive.incarnation, node) !== "none";
    // If the node's record changed while the move was being verified, process the message again from the start.
    if (!isNews || !node.address.equals(oldAddress)) return this.onAlive(alive);
    this.#logMove(node, alive.addr, alive.port);
    this.#suspicions.end(node);
    if (isGone(node)) return this.#makeAlive(node, alive, alive.port);
    const dead = this.#setStatus(node, NodeStatus.dead, { kind: "moved" });
    delegate.nodeEvents.onLeave(dead);
    this.#makeAlive(dead, alive, alive.port);
  }

  #logMove({ name, address }: NodeState, ip: Uint8Array, port: number): void {
    const { peerLog } = this.#engine;
    if (!peerLog.admits(LogLevel.info)) return;
    const to = `${ipText(ip)}:${port}`;
    peerLog.log(
      LogLevel.info,
      `memberlist: Updating address for left or failed node ${name} from ${address} to ${to}`,
    );
  }

  /**
   * Sends a `suspect` message to the named node, which prompts the node to announce a higher incarnation. Nothing is
   * sent if another member now uses the address. That member would mistake the message for a real suspicion.
   */
  sendIncarnation(name: string, incarnation: number, to: Address): void {
    const isTaken = this.#engine.table.nodes.some((node) =>
      !isGone(node) && node.name !== name && node.address.equals(to)
    );
    if (!isTaken) this.#sendKnown(to, () => this.#broadcasts.encodeSuspicion(name, incarnation));
  }

  /**
   * Tells a node what this member knows about it, so that the node can correct outdated information.
   *
   * This matters after a restart, which resets the node's incarnation to 1 and makes its `alive` messages look stale.
   * Without a correction, the table would keep the old metadata, or the `dead` or `left` status.
   */
  #sendKnownState(node: NodeState): void {
    this.#sendKnown(node.address, () => this.#broadcasts.encodeKnown(node));
  }

  #sendKnown(to: Address, encode: () => Uint8Array): void {
    if (!this.#knownStates.has(this.#engine.clock.nowMs())) return;
    this.#knownStates.take(1);
    this.#sender.sendAlone(to, encode());
  }

  /** Updates the node's record from an `alive` message, rebroadcasts the message, and notifies the delegate. */
  #makeAlive(node: NodeState, alive: Readonly<Alive>, port: number): void {
    const { clock, counters, delegate, metrics, observer, table } = this.#engine;
    const isNewMeta = !bytesEqual(node.meta, alive.meta);
    // An IPv4 address can be encoded in 4 or 16 bytes. Keep the encoding from the newest message, because HashiCorp's
    // agents compare addresses byte by byte.
    const isSameAddress = node.port === port && bytesEqual(node.ip, alive.addr);
    if (node.status === NodeStatus.suspect) observer?.onRefutation(node.name);
    if (node.status === NodeStatus.dead && node.incarnation > 0) counters.returns++;
    const changed = table.change(node, {
      status: NodeStatus.alive,
      statusChangeMs: node.status === NodeStatus.alive ? node.statusChangeMs : clock.nowMs(),
      reason: ANNOUNCED,
      incarnation: alive.incarnation,
      meta: isNewMeta ? metas.copy(alive.meta) : node.meta,
      versions: sharedVersions(alive.vsn),
      address: isSameAddress ? node.address : Address.fromBytes(alive.addr, port)!,
      hasAnswered: node.hasAnswered && sameEndpoint(node, alive.addr, port),
    });
    if (node.incarnation === 0) this.#broadcasts.joined(changed);
    else this.#broadcasts.alive(changed);
    metrics.counter("memberlist.msg.alive", 1);
    if (isGone(node)) delegate.nodeEvents.onJoin(changed);
    else if (isNewMeta || changed.versions.pMin !== node.versions.pMin) delegate.nodeEvents.onUpdate(changed);
  }

  /** Reports a name conflict between `node` and another node at `ip` and `port`. */
  onConflict(node: NodeState, ip: Uint8Array, port: number): void {
    const { counters, peerLog, delegate, observer } = this.#engine;
    counters.conflicts++;
    if (!isGone(node)) observer?.onNameConflict(node.name, node.address, Address.fromBytes(ip, port)!);
    if (peerLog.admits(LogLevel.error)) {
      const theirs = `${ipText(ip)}:${port}`;
      const text = `Conflicting address for ${node.name}. Mine: ${
        ipText(node.ip)
      }:${node.port} Theirs: ${theirs}`;
      peerLog.log(LogLevel.error, `memberlist: ${text} Old state: ${node.status}`);
    }
    delegate.conflicts.onConflict(node, ip, port);
  }

  #logIgnored(alive: Readonly<Alive>, reason: string): void {
    const text = `memberlist: Ignoring an alive message for '${alive.node}' because ${reason}`;
    this.#engine.peerLog.log(LogLevel.warn, text);
  }
}

function sameEndpoint(node: Readonly<NodeState>, ip: Uint8Array, port: number): boolean {
  return node.port === port && sameIp(node.ip, ip);
}

/**
 * Validates the name, address and metadata in an `alive` message. An oversized message would not fit in any gossip
 * packet, so it would stay queued forever. A hostile peer could use this to exhaust memory.
 *
 * Messages about the local node are exempt from the metadata limit, because they still have to be refuted.
 * @returns the reason why the message is malformed, or undefined if it is valid.
 */
function findFault({ node, addr, meta }: Readonly<Alive>, isAboutLocal: boolean): string | undefined {
  if (node === "") return "its name is empty";
  if (!isTextWithin(node, NAME_BYTES_MAX)) return `its name has more than ${NAME_BYTES_MAX} bytes`;
  if (addr.length !== 4 && addr.length !== 16) return `its address has ${addr.length} bytes`;
  return meta.length > META_BYTES_MAX && !isAboutLocal ? `its metadata has ${meta.length} bytes` : undefined;
}
