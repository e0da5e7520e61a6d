/**
 * Increases the size of the gossip socket's receive buffer. If the OS does not allow the requested size, this module
 * also watches for packet loss caused by buffer overflows.
 */
import { ReceiveBuffer } from "../process/c_sockets.ts";
import type { GossipOptions } from "../platform.ts";

/**
 * The desired receive buffer size, the same as in HashiCorp's agents. It holds about 5000 small packets. Linux's
 * default buffer holds 256, which a mass startup or the responses to a query can exceed.
 */
const BUFFER_BYTES = 2 * 1024 * 1024;
/** The watch reads the number of lost packets after this many received packets. */
const PACKETS_PER_CHECK = 256;

/** Reports the first time that packets are dropped because the receive buffer is too small. */
export class LossWatch {
  readonly #onLost: NonNullable<GossipOptions["onPacketsLost"]>;
  readonly #bufferBytes: number;
  readonly #wantedBytes: number;
  #buffer: ReceiveBuffer | undefined;
  #packets = 0;

  constructor(
    socket: Deno.DatagramConn,
    onLost: GossipOptions["onPacketsLost"] = () => {},
    wantedBytes = BUFFER_BYTES,
  ) {
    this.#onLost = onLost;
    this.#wantedBytes = wantedBytes;
    this.#buffer = ReceiveBuffer.of(socket);
    this.#bufferBytes = this.#buffer?.enlarge(wantedBytes) ?? 0;
    if (this.#bufferBytes >= wantedBytes) this.stop();
  }

  /** Call this method for each received packet. */
  onPacket(): void {
    if (this.#buffer === undefined || ++this.#packets % PACKETS_PER_CHECK !== 0) return;
    const { lostPackets } = this.#buffer;
    if (lostPackets === 0) return;
    this.stop();
    this.#onLost({ lostPackets, bufferBytes: this.#bufferBytes, wantedBytes: this.#wantedBytes });
  }

  /** Ends the watch. Call this method before the socket is closed. Idempotent. */
  stop(): void {
    this.#buffer?.release();
    this.#buffer = undefined;
  }
}
