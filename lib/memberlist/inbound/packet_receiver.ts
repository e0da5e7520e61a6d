/**
 * Handles inbound datagrams: unwraps the label, encryption, checksum and compression layers, splits compound messages,
 * and dispatches each message. See protocol.md A.9.
 *
 * Malformed messages are counted, logged (subject to a rate limit) and dropped. The rest of the packet is still
 * processed.
 */
import { NO_BYTES } from "../../base/bytes.ts";
import type { Address } from "../../base/address.ts";
import type { Metric } from "../../base/metrics.ts";
import { WireError } from "../../base/errors.ts";
import { LogLevel } from "../../base/ports.ts";
import { decodeCompound } from "../../wire/compound.ts";
import { checkCrcHeader } from "../../wire/crc32.ts";
import type { Label } from "../../wire/label.ts";
import { CIPHER_VERSION_MAX } from "../../wire/packet_cipher.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { Keyring } from "../network/keyring.ts";
import type { Membership } from "../membership/membership.ts";
import {
  createAck,
  createAlive,
  createPing,
  decodeAccusation,
  decodeAck,
  decodeAlive,
  decodeIndirectPing,
  decodeNack,
  decodePing,
  decompressMessage,
  MessageType,
  PACKET_DECOMPRESSED_BYTES_MAX,
} from "../messages/messages.ts";
import type { DeathWatch } from "../detector/death_watch.ts";
import type { PingResponder } from "../detector/ping_responder.ts";

/**
 * The maximum nesting depth of `compress` and `compound` messages. Real agents use two levels: a `compound` message
 * inside a `compress` message.
 */
const DEPTH_MAX = 8;
/** The maximum number of messages in one packet. Agents send at most 255. */
const MESSAGES_MAX = 512;
/** The maximum number of pings in one packet, including indirect pings. A well-behaved agent sends only one. */
const REQUESTS_MAX = 8;

/** The text to log when a packet has the wrong label, cannot be decrypted or has a bad checksum. */
const WRAPPER_FAILURES = {
  labelMismatches: "discarding packet with",
  undecryptable: "Decrypt packet failed:",
  badChecksums: "Got invalid checksum for UDP packet:",
} as const;

/** A placeholder type for empty messages, which have no type byte. */
const NO_TYPE = -1;
/** Log prefixes for decoding errors, keyed by message type. The wording matches HashiCorp's agents. */
const DECODE_FAILURES: Readonly<Record<number, string>> = {
  [MessageType.ping]: "Failed to decode ping request:",
  [MessageType.indirectPing]: "Failed to decode indirect ping request:",
  [MessageType.ack]: "Failed to decode ack response:",
  [MessageType.nack]: "Failed to decode nack response:",
  [MessageType.suspect]: "Failed to decode suspect message:",
  [MessageType.alive]: "Failed to decode alive message:",
  [MessageType.dead]: "Failed to decode dead message:",
  [MessageType.compound]: "Failed to decode compound request:",
  [MessageType.compress]: "Failed to decompress payload:",
};

// Packets are handled synchronously and one at a time, so all receivers share these objects.
const ping = createPing();
const ack = createAck();
const alive = createAlive();

export class PacketReceiver {
  readonly #engine: MemberlistEngine;
  readonly #label: Label;
  readonly #keyring: Keyring | undefined;
  readonly #membership: Membership;
  readonly #responder: PingResponder;
  readonly #deathWatch: DeathWatch | undefined;
  readonly #receivedBytes: Metric;

  // Per-packet limits: how many more messages, pings and decompressed bytes the current packet may contain.
  #messagesLeft = 0;
  #requestsLeft = 0;
  #decompressedBytesLeft = 0;

  constructor(
    engine: MemberlistEngine,
    label: Label,
    keyring: Keyring | undefined,
    membership: Membership,
    responder: PingResponder,
    deathWatch?: DeathWatch,
  ) {
    this.#engine = engine;
    this.#label = label;
    this.#keyring = keyring;
    this.#membership = membership;
    this.#responder = responder;
    this.#deathWatch = deathWatch;
    this.#receivedBytes = engine.metrics.named("counter", "memberlist.udp.received");
  }

  /** Handles an incoming datagram. The `bytes` array is valid only during the call. */
  onPacket(from: Address, bytes: Uint8Array): void {
    const { counters } = this.#engine;
    counters.packetsReceived++;
    counters.bytesReceived += bytes.length;
    this.#receivedBytes.record(bytes.length);
    this.#messagesLeft = MESSAGES_MAX;
    this.#requestsLeft = REQUESTS_MAX;
    this.#decompressedBytesLeft = PACKET_DECOMPRESSED_BYTES_MAX;

    let start: number;
    let plain = bytes;
    let failure: keyof typeof WRAPPER_FAILURES = "labelMismatches";
    try {
      start = this.#label.strip(bytes, 0, bytes.length);
      if (this.#keyring !== undefined) {
        failure = "undecryptable";
        plain = this.#decrypt(from, this.#keyring, bytes.subarray(start));
        start = 0;
      }
      failure = "badChecksums";
      start = checkCrcHeader(plain, start, plain.length);
    } catch (error) {
      const level = failure === "badChecksums" ? LogLevel.warn : LogLevel.error;
      this.#report(level, WRAPPER_FAILURES[failure], error, from);
      counters[failure]++;
      if (failure === "labelMismatches") this.#engine.observer?.onRefusal("label", from.ip, "");
      return;
    }
    this.#onMessage(from, plain, start, plain.length, 0);
  }

  /**
   * Decrypts a packet. If decryption fails but plaintext is allowed, the packet is returned unchanged.
   * @throws {WireError} when decryption fails and plaintext is not allowed.
   */
  #decrypt(from: Address, keyring: Keyring, packet: Uint8Array): Uint8Array {
    try {
      return keyring.open(packet, 0, packet.length, this.#label.bytes);
    } catch (error) {
      if (!keyring.verifyIncoming) return packet;
      this.#engine.observer?.onUndecryptable(from, packet[0]! > CIPHER_VERSION_MAX);
      throw error;
    }
  }

  /**
   * Handles the message in `bytes[start, end)`, which begins with its type byte.
   * @param depth how many `compress` and `compound` messages enclose this message.
   */
  #onMessage(from: Address, bytes: Uint8Array, start: number, end: number, depth: number): void {
    if (this.#messagesLeft === 0 || depth > DEPTH_MAX) {
      this.#engine.counters.overLimit++;
      return;
    }
    this.#messagesLeft--;
    const type = start < end ? bytes[start]! : NO_TYPE;
    try {
      this.#dispatch(type, from, bytes, start + 1, end, depth);
    } catch (error) {
      this.#report(LogLevel.error, DECODE_FAILURES[type] ?? "Failed to decode message:", error, from);
      this.#engine.counters.malformed++;
    }
  }

  /**
   * Decodes a message and passes it to the handler for its type.
   * @param body the offset just after the type byte.
   * @throws {WireError} when the message is malformed.
   */
  #dispatch(
    type: number,
    from: Address,
    bytes: Uint8Array,
    body: number,
    end: number,
    depth: number,
  ): void {
    switch (type) {
      case MessageType.ping:
        decodePing(bytes, body, end, ping);
        if (!this.#takeRequest()) return;
        this.#responder.onPing(ping, from);
        this.#membership.onPingFrom(ping.sourceNode);
        this.#deathWatch?.onPingFrom(ping.sourceNode);
        return;
      case MessageType.indirectPing: {
        const request = decodeIndirectPing(bytes, body, end);
        if (this.#takeRequest()) this.#responder.onIndirectPing(request, from);
        return;
      }
      case MessageType.ack:
        decodeAck(bytes, body, end, ack);
        this.#engine.acks.onAck(ack.seqNo, ack.payload ?? NO_BYTES);
        return;
      case MessageType.nack:
        this.#engine.acks.onNack(decodeNack(bytes, body, end));
        return;
      case MessageType.alive:
        decodeAlive(bytes, body, end, alive);
        this.#membership.onAlive(alive, from);
        return;
      case MessageType.suspect:
        this.#membership.onSuspect(decodeAccusation(bytes, body, end));
        return;
      case MessageType.dead:
        this.#membership.onDead(decodeAccusation(bytes, body, end));
        return;
      case MessageType.user:
        this.#engine.delegate.router.onMessage(bytes.subarray(body, end));
        return;
      case MessageType.compound:
        this.#onCompound(from, bytes, body, end, depth);
        return;
      case MessageType.compress:
        this.#onCompressed(from, bytes, body, end, depth);
        return;
      case NO_TYPE:
        throw new WireError("missing message type byte", end);
      default:
        this.#engine.counters.unsupported++;
        this.#log(LogLevel.error, `msg type (${type}) not supported`, from);
    }
  }

  #onCompound(from: Address, bytes: Uint8Array, start: number, end: number, depth: number): void {
    // Handle `dead` messages last, as HashiCorp's agents do. A departing node sends both a `dead` message and Serf's
    // `leave` message, possibly in one packet. Serf should learn that a member is leaving before it is gone.
    const deaths: number[] = [];
    const missing = decodeCompound(bytes, start, end, (partStart, partEnd) => {
      if (bytes[partStart] === MessageType.dead) deaths.push(partStart, partEnd);
      else this.#onMessage(from, bytes, partStart, partEnd, depth + 1);
    });
    for (let i = 0; i < deaths.length; i += 2) {
      this.#onMessage(from, bytes, deaths[i]!, deaths[i + 1]!, depth + 1);
    }
    if (missing === 0) return;
    this.#engine.counters.truncated += missing;
    this.#log(LogLevel.warn, `Compound request had ${missing} truncated messages`, from);
  }

  #onCompressed(from: Address, bytes: Uint8Array, start: number, end: number, depth: number): void {
    const allowance = this.#decompressedBytesLeft;
    // Set the remaining budget to 0 first. If decompression throws, the packet's other compressed messages are then
    // rejected immediately. This stops one bad packet from triggering many expensive decompressions.
    this.#decompressedBytesLeft = 0;
    const message = decompressMessage(bytes, start, end, allowance);
    this.#decompressedBytesLeft = allowance - message.length;
    this.#onMessage(from, message, 0, message.length, depth + 1);
  }

  #takeRequest(): boolean {
    if (this.#requestsLeft > 0) {
      this.#requestsLeft--;
      return true;
    }
    this.#engine.counters.overLimit++;
    return false;
  }

  /** Logs a {@linkcode WireError}. Any other error indicates a bug and is rethrown. */
  #report(level: LogLevel, what: string, error: unknown, from: Address): void {
    if (!(error instanceof WireError)) throw error;
    this.#log(level, `${what} ${error.message}`, from);
  }

  #log(level: LogLevel, text: string, from: Address): void {
    const { peerLog } = this.#engine;
    if (peerLog.admits(level)) peerLog.log(level, `memberlist: ${text} from=${from}`);
  }
}
