/**
 * Builds and sends datagrams, piggybacking queued broadcasts when there is room.
 *
 * ```
 * [f4 label] [encrypted] [0c CRC] [09 compressed] [07 compound] messages                        outermost first
 * ```
 * See protocol.md A.9, A.10.
 */
import type { Address } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import type { Metric } from "../../base/metrics.ts";
import {
  COMPOUND_HEADER_BYTES,
  COMPOUND_PART_OVERHEAD_BYTES,
  COMPOUND_PARTS_MAX,
} from "../../wire/compound.ts";
import { CRC_HEADER_BYTES, writeCrcHeader } from "../../wire/crc32.ts";
import type { Label } from "../../wire/label.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { CIPHER_OVERHEAD_BYTES } from "../../wire/packet_cipher.ts";
import type { BroadcastSink } from "../state/broadcast_queue.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { Keyring } from "./keyring.ts";
import { compressMessage, MessageType } from "../messages/messages.ts";
import { type NodeState, NodeStatus } from "../state/node_state.ts";

/** The first memberlist protocol version that supports checksums. */
const CRC_VERSION = 5;
/**
 * Packets smaller than this are not worth compressing. Compression would consume a third of the CPU time spent on each
 * packet, but would save at most 120 bytes, and often nothing.
 */
const COMPRESSION_BYTES_MIN = 400;
/**
 * Serf's messages get priority in every Nth packet, where N is this value. If membership messages always went first,
 * there might never be room for a long Serf message.
 */
const SERF_FIRST_PERIOD = 4;
/** When more than this many membership broadcasts are queued, Serf's messages get priority in every second packet. */
const LONG_QUEUE = 32;
/** The maximum size of the label header: a type byte, a length byte and a label of up to 255 bytes. */
const LABEL_HEADER_BYTES_MAX = 257;
/** Space reserved at the start of the buffer for the largest possible headers. */
const HEADROOM = new Uint8Array(
  LABEL_HEADER_BYTES_MAX + CRC_HEADER_BYTES + COMPOUND_HEADER_BYTES +
    COMPOUND_PARTS_MAX * COMPOUND_PART_OVERHEAD_BYTES,
);
/** The offset of the first message in the packet buffer. */
const START = HEADROOM.length;

// Only one packet is built at a time, so all senders in the process can share these buffers.
let packetBuffer: Uint8Array = new Uint8Array(4096);
let sealed: Uint8Array = new Uint8Array(0);
const compressed = new MsgpackWriter(2048);
const lengths = new Uint16Array(COMPOUND_PARTS_MAX);

/**
 * Builds one packet at a time in a reusable buffer. Space for the headers is reserved at the start of the buffer, so
 * each message is copied only once.
 *
 * This class is not reentrant. In particular, a broadcast's completion callback must not send a packet.
 */
export class PacketSender implements BroadcastSink {
  readonly #engine: MemberlistEngine;
  readonly #sentBytes: Metric;
  readonly #label: Label;
  readonly #keyring: Keyring | undefined;
  /**
   * The number of bytes that the label and encryption add to a packet. The encryption overhead is included whenever
   * there is a keyring, even if outgoing encryption is turned off.
   */
  readonly overheadBytes: number;
  /** The maximum size of a gossip packet in bytes, excluding label, encryption and checksum overhead. */
  readonly #budgetBytes: number;
  #end = 0;
  #count = 0;
  /** How many bytes and messages can still be added to the current packet. */
  #leftBytes = 0;
  #leftMessages = 0;
  #isFilling = false;
  /** Counts packets, so that Serf's messages can be given priority in every Nth one. See SERF_FIRST_PERIOD. */
  #sinceSerfFirst = 0;

  constructor(engine: MemberlistEngine, label: Label, keyring: Keyring | undefined) {
    this.#engine = engine;
    this.#sentBytes = engine.metrics.named("counter", "memberlist.udp.sent");
    this.#label = label;
    this.#keyring = keyring;
    this.overheadBytes = label.header.length + (keyring === undefined ? 0 : CIPHER_OVERHEAD_BYTES);
    this.#budgetBytes = engine.options.packetBytesMax - this.overheadBytes - CRC_HEADER_BYTES;
  }

  /**
   * Sends a probe message, such as a ping or an ack, and fills the rest of the packet with queued broadcasts.
   * @param isMember whether the recipient is a known member. Packets to unknown hosts omit Serf's broadcasts and do not
   *   count towards transmit limits. This prevents a flood of pings from draining the broadcast queue.
   * @returns false when the operating system refused the packet.
   */
  sendDirect(to: Address, message: Uint8Array, isMember = true): boolean {
    this.#begin();
    this.#append(message);
    this.#fill(to, this.#budgetBytes - COMPOUND_HEADER_BYTES - message.length, isMember);
    return this.#send(to, false);
  }

  /**
   * Sends two messages in one packet, without broadcasts.
   * @returns false when the operating system refused the packet.
   */
  sendPair(node: NodeState, first: Uint8Array, second: Uint8Array): boolean {
    this.#begin();
    this.#append(first);
    this.#append(second);
    return this.#send(node.address, acceptsCrc(node));
  }

  /**
   * Sends one message, without broadcasts.
   * @param mayCompress pass false when sending to many members, to avoid compressing the message once per recipient.
   * @returns false when the operating system refused the packet.
   */
  sendAlone(to: Address, message: Uint8Array, mayCompress = true): boolean {
    this.#begin();
    this.#append(message);
    return this.#send(to, false, mayCompress);
  }

  /**
   * Sends a packet containing only queued broadcasts. If `node` is dead, nothing is sent, but the broadcasts still
   * count as transmitted so that the queue keeps draining.
   * @returns the number of messages in the packet. Empty packets are not sent.
   */
  sendGossip(node: NodeState): number {
    this.#begin();
    this.#fill(node.address, this.#budgetBytes - COMPOUND_HEADER_BYTES);
    const count = this.#count;
    if (count === 0 || node.status === NodeStatus.dead) return count;
    this.#engine.counters.gossips++;
    this.#send(node.address, acceptsCrc(node));
    return count;
  }

  reserve(messageBytes: number): boolean {
    const bytes = messageBytes + COMPOUND_PART_OVERHEAD_BYTES;
    // Always accept the first message, even if it is too large. Otherwise a message with long tags might never be sent.
    const isAlone = this.#leftMessages === COMPOUND_PARTS_MAX;
    if (bytes > this.#leftBytes && !isAlone || this.#leftMessages === 0) return false;
    this.#leftBytes -= bytes;
    this.#leftMessages--;
    return true;
  }

  add(message: Uint8Array): void {
    assert(this.#isFilling, "a broadcast is added while the packet is being filled");
    this.#append(message);
  }

  #begin(): void {
    assert(!this.#isFilling, "nothing may be sent while a packet is being filled");
    this.#end = START;
    this.#count = 0;
  }

  #append(message: Uint8Array): void {
    const end = this.#end + message.length;
    if (end > packetBuffer.length) growPacketBuffer(end, this.#end);
    packetBuffer.set(message, this.#end);
    this.#end = end;
    lengths[this.#count++] = message.length;
  }

  /**
   * Adds broadcasts to the packet. Membership broadcasts usually go first, but Serf's messages periodically get
   * priority so that they are not starved. For example, joining a 1,000-member cluster queues enough membership
   * broadcasts to fill every packet for minutes.
   */
  #fill(to: Address, leftBytes: number, isMember = true): void {
    const { queue, delegate } = this.#engine;
    this.#leftBytes = leftBytes;
    this.#leftMessages = COMPOUND_PARTS_MAX - this.#count;
    this.#isFilling = true;
    const isSerfFirst = isMember &&
      ++this.#sinceSerfFirst >= (queue.size > LONG_QUEUE ? 2 : SERF_FIRST_PERIOD);
    if (isSerfFirst) this.#sinceSerfFirst = 0;
    try {
      if (isSerfFirst) delegate.broadcasts.fill(this);
      queue.fill(this, isMember, to);
      if (isMember && !isSerfFirst) delegate.broadcasts.fill(this);
    } finally {
      this.#isFilling = false;
    }
  }

  /** Assembles the messages into a packet. @returns the packet, in a buffer that the next packet will overwrite. */
  #finish(withCrc: boolean, mayCompress: boolean): Uint8Array {
    const { options } = this.#engine;
    let buffer = packetBuffer;
    let start = this.#count > 1 ? this.#writeCompoundHeader() : START;
    let end = this.#end;
    if (mayCompress && options.compression && end - start >= COMPRESSION_BYTES_MIN) {
      compressed.reset();
      compressed.raw(HEADROOM);
      if (compressMessage(compressed, buffer.subarray(start, end), true)) {
        [buffer, start, end] = [compressed.view(), START, compressed.length];
      }
    }
    if (withCrc) {
      start -= CRC_HEADER_BYTES;
      writeCrcHeader(buffer.subarray(start, end));
    }
    return this.#wrap(buffer, start, end);
  }

  #send(to: Address, withCrc: boolean, mayCompress = true): boolean {
    const { counters, transport } = this.#engine;
    const packet = this.#finish(withCrc, mayCompress);
    if (!transport.sendPacket(to, packet)) {
      counters.sendsRefused++;
      return false;
    }
    counters.packetsSent++;
    counters.bytesSent += packet.length;
    this.#sentBytes.record(packet.length);
    return true;
  }

  #writeCompoundHeader(): number {
    const count = this.#count;
    const start = START - COMPOUND_HEADER_BYTES - count * COMPOUND_PART_OVERHEAD_BYTES;
    const buffer = packetBuffer;
    buffer[start] = MessageType.compound;
    buffer[start + 1] = count;
    let at = start + COMPOUND_HEADER_BYTES;
    for (let i = 0; i < count; i++) {
      buffer[at++] = lengths[i]! >>> 8;
      buffer[at++] = lengths[i]!;
    }
    return start;
  }

  /** Encrypts the packet, if the cluster is encrypted, and adds the label. */
  #wrap(buffer: Uint8Array, start: number, end: number): Uint8Array {
    const keyring = this.#keyring?.verifyOutgoing ? this.#keyring : undefined;
    const { header, bytes: aad } = this.#label;
    if (keyring === undefined) {
      start -= header.length;
      buffer.set(header, start);
      return buffer.subarray(start, end);
    }
    const size = header.length + end - start + CIPHER_OVERHEAD_BYTES;
    if (size > sealed.length) sealed = new Uint8Array(2 * size);
    sealed.set(header);
    const plaintext = buffer.subarray(start, end);
    const length = keyring.sealInto(sealed, header.length, plaintext, aad, this.#engine.random);
    return sealed.subarray(0, header.length + length);
  }
}

/** Grows the buffer to at least `end` bytes. @param used the number of bytes to preserve. */
function growPacketBuffer(end: number, used: number): void {
  const grown = new Uint8Array(Math.max(end, packetBuffer.length * 2));
  grown.set(packetBuffer.subarray(0, used));
  packetBuffer = grown;
}

function acceptsCrc(node: NodeState): boolean {
  return node.versions.pMax >= CRC_VERSION;
}
