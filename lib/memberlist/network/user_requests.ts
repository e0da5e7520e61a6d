/** Sends a message of Serf over TCP, and reads the reply, which has the same form. See protocol.md B. */
import type { Address } from "../../base/address.ts";
import { WireError } from "../../base/errors.ts";
import type { Network } from "./network.ts";
import { decodeUserStream, MessageType } from "../messages/messages.ts";
import { encodeUserFrame } from "./user_stream.ts";

export class UserRequests {
  readonly #parts: Network;

  constructor(parts: Network) {
    this.#parts = parts;
  }

  /**
   * @param message as for {@linkcode encodeUserFrame}.
   * @param done called once, after this method has returned, but not after the transport was closed. `reply` is
   *   undefined if the exchange has failed, or if the peer has sent no valid reply.
   */
  send(to: Address, message: Uint8Array, done: (reply?: Uint8Array) => void): void {
    const { engine: { transport, options, metrics }, frames } = this.#parts;
    const request = encodeUserFrame(frames, message, "request");
    transport.openExchange(to, request, options.tcpTimeoutMs, {
      newFrameReader() {
        metrics.counter("memberlist.tcp.sent", request.length);
        return frames.newFrameReader("reply");
      },
      onReply: (reply) => done(reply === null ? undefined : this.#decode(reply, to)),
      onError: () => done(),
    });
  }

  #decode(reply: Uint8Array, from: Address): Uint8Array | undefined {
    try {
      const message = this.#parts.frames.decode(reply, "reply", from);
      return message[0] === MessageType.user ? decodeUserStream(message) : undefined;
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#parts.engine.counters.malformed++;
      return undefined;
    }
  }
}
