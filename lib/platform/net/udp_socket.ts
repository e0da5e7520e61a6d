/** Sends and receives the gossip transport's datagrams. */
import { Address } from "../../base/address.ts";
import type { TransportSink } from "../../base/ports.ts";
import type { TransportCounters } from "../../base/transport_counters.ts";
import { SENDS_MAX } from "../../base/transport_limits.ts";
import { sendErrorText } from "../go_errors.ts";
import type { GossipOptions } from "../platform.ts";
import type { AddressFamilies, DatagramSocket, SocketAddress } from "./sockets.ts";
import { closeQuietly } from "./stream_io.ts";

/** The largest UDP payload over IPv4. IPv6 allows a few bytes more, which gossip does not need. */
const PAYLOAD_BYTES_MAX = 65507;
/** Size of a reusable send buffer. Larger datagrams are rare and get a buffer of their own. */
const SLOT_BYTES = 2048;
/** Number of entries in the cache of senders' addresses, a power of two. */
const SENDER_SLOTS = 1024;

/**
 * A buffer for one outbound datagram, with the callbacks for the result. Later datagrams reuse the buffer and the
 * callbacks.
 */
interface SendSlot {
  readonly bytes: Uint8Array;
  to: Address;
  readonly onSent: () => void;
  readonly onFailed: (error: unknown) => void;
}

/** A UDP socket with a cache of senders' addresses, and reusable send buffers. */
export class UdpSocket {
  readonly #socket: DatagramSocket;
  readonly #reach: AddressFamilies;
  readonly #counters: TransportCounters;
  readonly #onSendFailed: GossipOptions["onSendFailed"];
  readonly #senders = new SenderCache();
  /** At most SENDS_MAX entries. */
  readonly #freeSlots: SendSlot[] = [];
  #slotCount = 0;
  #closed = false;

  constructor(
    socket: DatagramSocket,
    reach: AddressFamilies,
    counters: TransportCounters,
    onSendFailed?: GossipOptions["onSendFailed"],
  ) {
    this.#socket = socket;
    this.#reach = reach;
    this.#counters = counters;
    this.#onSendFailed = onSendFailed;
  }

  /**
   * Starts to receive. Errors that `sink.onPacket` throws are reported, and do not stop the socket.
   */
  start(sink: Pick<TransportSink, "onPacket">): void {
    const onReceived = (bytes: Uint8Array, { hostname, port }: SocketAddress) => {
      // The socket may have been closed after the packet arrived.
      if (this.#closed) return;
      this.#counters.packetsReceived++;
      sink.onPacket(this.#senders.intern(hostname, port), bytes);
    };
    this.#socket.receive(onReceived, () => {
      // Some systems report here that an earlier outbound packet was not delivered. The next receive can succeed.
      this.#counters.packetErrors++;
    });
  }

  /**
   * Sends a copy of `bytes`. If sending fails later, the error is counted, and passed to `onSendFailed`.
   *
   * @returns false when the socket is closed, the datagram is too large, or the socket cannot send to this address.
   */
  send(to: Address, bytes: Uint8Array): boolean {
    if (this.#closed || to.port === 0 || bytes.length > PAYLOAD_BYTES_MAX) return false;
    if (this.#reach === (to.isIpv6 ? "v4" : "v6")) return false;
    const slot = this.#takeSlot(to);
    if (slot === undefined) {
      this.#counters.packetsDropped++;
      return true;
    }
    slot.to = to;
    let payload: Uint8Array;
    if (bytes.length <= SLOT_BYTES) {
      slot.bytes.set(bytes);
      payload = slot.bytes.subarray(0, bytes.length);
    } else {
      payload = bytes.slice();
    }
    const hostname = this.#reach === "dual" && !to.isIpv6 ? "::ffff:" + to.host : to.host;
    this.#socket.send(payload, { transport: "udp", hostname, port: to.port }).then(
      slot.onSent,
      slot.onFailed,
    );
    return true;
  }

  /** Stops receiving and sending. Idempotent. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    closeQuietly(this.#socket);
  }

  #takeSlot(to: Address): SendSlot | undefined {
    const free = this.#freeSlots.pop();
    if (free !== undefined || this.#slotCount === SENDS_MAX) return free;
    this.#slotCount++;
    const slot: SendSlot = {
      bytes: new Uint8Array(SLOT_BYTES),
      to,
      onSent: () => {
        this.#counters.packetsSent++;
        this.#freeSlots.push(slot);
      },
      onFailed: (error) => {
        if (this.#closed) return;
        this.#counters.packetErrors++;
        this.#freeSlots.push(slot);
        this.#onSendFailed?.(slot.to, sendErrorText(String(slot.to), error));
      },
    };
    return slot;
  }
}

/**
 * A cache of the addresses of recent senders, because parsing an address takes longer than all other work for a small
 * packet. The cache has a fixed size, so forged addresses cannot make it grow.
 */
class SenderCache {
  /** The host of each address in `#addresses`, as the runtime writes it. Always SENDER_SLOTS entries. */
  readonly #hosts = new Array<string>(SENDER_SLOTS).fill("");
  readonly #addresses = new Array<Address | undefined>(SENDER_SLOTS).fill(undefined);

  /**
   * Returns the address object of a sender. @param host an IP literal. `::ffff:10.0.0.5` becomes `10.0.0.5`.
   */
  intern(host: string, port: number): Address {
    const slot = slotOf(host, port);
    const known = this.#addresses[slot];
    if (known !== undefined && known.port === port && this.#hosts[slot] === host) return known;
    this.#hosts[slot] = host;
    this.#addresses[slot] = Address.fromHost(host, port);
    return this.#addresses[slot];
  }
}

/**
 * Returns the index of an address in the cache. Uses only the port and the last characters of the host, because the
 * first characters are often equal in one network.
 */
function slotOf(host: string, port: number): number {
  let hash = port;
  for (let i = Math.max(0, host.length - 8); i < host.length; i++) {
    hash = Math.imul(hash, 31) + host.charCodeAt(i);
  }
  return (hash ^ (hash >>> 15)) & (SENDER_SLOTS - 1);
}
