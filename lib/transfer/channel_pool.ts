/** Keeps a download's connections open for reuse between requests. */
import type { Address } from "../base/address.ts";
import { TransportError } from "../base/errors.ts";
import type { FrameReader, Transport } from "../base/ports.ts";
import type { Channel, ChannelTransport, FlowControl } from "../platform/platform.ts";
import { FileFrameReader } from "./frames.ts";
import { REPLY_BYTES_MAX } from "./messages.ts";
import { EXCHANGE_MS } from "./transfer_context.ts";

const IDLE_MAX = 16;

export class ChannelPool {
  readonly #transport: ChannelTransport;
  /** Ordered from least to most recently used. If a channel stays idle, the peer closes its connection. */
  readonly #idle: Channel[] = [];

  constructor(transport: ChannelTransport) {
    this.#transport = transport;
  }

  /** Returns an idle channel to this address, or a new one. Release it or close it afterwards. */
  acquire(to: Address): Channel {
    const index = this.#idle.findLastIndex((channel) => channel.to.equals(to));
    if (index >= 0) return this.#idle.splice(index, 1)[0]!;
    return this.#transport.openChannel?.(to, newReplyReader) ?? new ExchangeChannel(this.#transport, to);
  }

  release(channel: Channel): void {
    this.#idle.push(channel);
    if (this.#idle.length > IDLE_MAX) this.#idle.shift()!.close();
  }

  close(): void {
    for (const channel of this.#idle.splice(0)) channel.close();
  }
}

function newReplyReader(): FrameReader {
  return new FileFrameReader(REPLY_BYTES_MAX);
}

/**
 * Emulates a channel on a transport that does not support them, such as the simulator's. Each exchange uses a new
 * connection, and there is no flow control.
 */
class ExchangeChannel implements Channel {
  readonly to: Address;
  hasConnected = false;
  readonly #transport: Transport;
  #reject: (error: Error) => void = () => {};

  constructor(transport: Transport, to: Address) {
    this.#transport = transport;
    this.to = to;
  }

  exchange(request: Uint8Array, flow: FlowControl): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      this.#transport.openExchange(this.to, request, EXCHANGE_MS, {
        newFrameReader: () => {
          this.hasConnected = true;
          return newReplyReader();
        },
        onReply: (reply) => {
          if (reply === null) return reject(new TransportError("closed", `read tcp ${this.to}: EOF`));
          flow.onBytes(reply.length);
          resolve(reply);
        },
        onError: reject,
      });
    });
  }

  close(): void {
    const operation = this.hasConnected ? "read" : "dial";
    this.#reject(new TransportError("timeout", `${operation} tcp ${this.to}: i/o timeout`));
  }
}
