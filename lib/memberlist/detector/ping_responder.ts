/** Answers pings, and pings other nodes when a member asks for an indirect ping. See protocol.md C.10. */
import { isGone, type NodeState } from "../state/node_state.ts";
import { Address, sameIp } from "../../base/address.ts";
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { MemberlistEngine } from "../engine.ts";
import {
  encodeAck,
  encodeNack,
  encodePing,
  type IndirectPing,
  type Ping,
  pingFrom,
} from "../messages/messages.ts";
import type { PacketSender } from "../network/packet_sender.ts";
import type { PingTarget } from "../ping/stream_ping.ts";

/** The ping fields that say where to send the ack. */
type Source = Pick<Ping, "sourceAddr" | "sourcePort">;

// Only one message is encoded at a time, so all responders can share the writer.
const writer = new MsgpackWriter();

/**
 * True if the ping was meant for an address that this node no longer advertises. This can happen if the node restarted
 * with a new address. Answering such a ping would make other members think that two nodes have the same name.
 */
export function isForOldAddress({ at }: Readonly<Ping>, { address }: Readonly<NodeState>): boolean {
  return at !== "" && at !== String(address);
}

export class PingResponder {
  readonly #engine: MemberlistEngine;
  readonly #sender: PacketSender;
  readonly #onCaller: (caller: PingTarget) => void;
  /** Timeouts for pings sent on behalf of other members, keyed by sequence number. At most PENDING_MAX entries. */
  readonly #timeouts = new Map<number, Timer>();

  /**
   * @param onCaller called with the sender's name and address after a ping is answered. Not called if the ping omits
   *   the sender's name or the target's name.
   */
  constructor(engine: MemberlistEngine, sender: PacketSender, onCaller: (caller: PingTarget) => void) {
    this.#engine = engine;
    this.#sender = sender;
    this.#onCaller = onCaller;
  }

  /** Cancels all pings sent on behalf of other members, without replying to the requesters. */
  stop(): void {
    for (const seqNo of this.#timeouts.keys()) this.#drop(seqNo);
  }

  /** Answers a UDP ping. The `ping` object is valid only during the call. */
  onPing(ping: Readonly<Ping>, from: Address): void {
    const { local, delegate, observer } = this.#engine;
    if (ping.node !== "" && ping.node !== local.name) {
      this.#onStrayPing(ping.node, from);
      return;
    }
    if (isForOldAddress(ping, local)) return;
    const to = this.#replyAddress(ping, from);
    if (to === undefined) return;
    observer?.onPing(ping.sourceNode, from, to === from);
    encodeAck(writer.reset(), ping.seqNo, delegate.coordinates.payload());
    this.#send(ping.sourceNode, to);
    if (ping.node !== "" && ping.sourceNode !== "") this.#onCaller({ name: ping.sourceNode, address: to });
  }

  /** Pings a node on behalf of another member. The `request` object is valid only during the call. */
  onIndirectPing(request: Readonly<IndirectPing>, from: Address): void {
    const { acks, counters, bindPort, local, table } = this.#engine;
    const to = this.#replyAddress(request, from);
    const target = Address.fromBytes(request.target, request.port === 0 ? bindPort : request.port);
    if (target === undefined) this.#onMalformed(request.target, "target", from);
    if (to === undefined || target === undefined) return;
    if (acks.isFull) {
      counters.overLimit++;
      return;
    }
    const ownSeqNo = this.#register(to, request);
    const node = table.get(request.node);
    const isLive = node !== undefined && !isGone(node) && node.address.equals(target);
    encodePing(writer.reset(), { ...pingFrom(local, ownSeqNo, request.node), at: String(target) });
    // Piggyback broadcasts only if the target address belongs to a live member. Any other address might belong to an
    // agent in a different cluster. That agent would ignore the ping but still process the broadcasts.
    if (isLive) this.#sender.sendDirect(target, writer.view());
    else this.#sender.sendAlone(target, writer.view());
  }

  /**
   * Registers a ping sent on behalf of `requester`. If the target answers, the ack is forwarded to the requester. If
   * the ping times out and `nack` is set, a nack is sent instead.
   * @returns the sequence number for the ping.
   */
  #register(requester: Address, { seqNo, nack, sourceNode }: Readonly<IndirectPing>): number {
    const { acks, clock, options } = this.#engine;
    const onEnd = (isAcked: boolean) => {
      this.#drop(ownSeqNo);
      if (!isAcked && !nack) return;
      writer.reset();
      // Leave the target's network coordinate out of the forwarded ack. A coordinate is only useful together with a
      // direct round-trip time, which the requester does not have.
      if (isAcked) encodeAck(writer, seqNo, null);
      else encodeNack(writer, seqNo);
      this.#send(sourceNode, requester);
    };
    const ownSeqNo = acks.register({ onAck: () => onEnd(true) });
    const timeout = new Timer(() => onEnd(false));
    this.#timeouts.set(ownSeqNo, timeout);
    clock.arm(timeout, options.probeTimeoutMs);
    return ownSeqNo;
  }

  /**
   * Sends the message in `writer`. Serf's broadcasts are piggybacked only if the recipient's name and address match a
   * known member.
   */
  #send(name: string, to: Address): void {
    const isMember = this.#engine.table.get(name)?.address.equals(to) === true;
    this.#sender.sendDirect(to, writer.view(), isMember);
  }

  #drop(seqNo: number): void {
    const { acks, clock } = this.#engine;
    acks.release(seqNo);
    clock.disarm(this.#timeouts.get(seqNo)!);
    this.#timeouts.delete(seqNo);
  }

  /**
   * Determines where to send an ack. A ping normally includes a reply address and port. If either is missing, the ack
   * goes to the packet's sender.
   * @returns undefined if the reply address is malformed.
   */
  #replyAddress(source: Readonly<Source>, from: Address): Address | undefined {
    const { sourceAddr, sourcePort } = source;
    if (sourceAddr.length === 0 || sourcePort === 0) return from;
    if (sourcePort === from.port && sameIp(sourceAddr, from.ip)) return from;
    const address = Address.fromBytes(sourceAddr, sourcePort);
    if (address === undefined) this.#onMalformed(sourceAddr, "source", from);
    return address;
  }

  #onMalformed(ip: Uint8Array, what: string, from: Address): void {
    const { counters, peerLog } = this.#engine;
    counters.malformed++;
    peerLog.log(LogLevel.error, `memberlist: Got ping with a ${what} of ${ip.length} bytes from=${from}`);
  }

  #onStrayPing(name: string, from: Address): void {
    const { counters, peerLog, table, local } = this.#engine;
    counters.strayPings++;
    const isHere = table.get(name)?.address.equals(local.address) === true;
    const note = isHere ? ` (${name} advertises ${local.address}, the address of this agent)` : "";
    peerLog.log(LogLevel.warn, `memberlist: Got ping for unexpected node '${name}' from=${from}${note}`);
  }
}
