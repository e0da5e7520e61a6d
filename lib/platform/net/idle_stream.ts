/**
 * Keeps a connection open after its request has completed, so that this node notices immediately if the peer process
 * exits.
 */
import { assert } from "../../base/assert.ts";
import type { ExchangeStream, IdleStream, IdleStreamSink } from "../../base/ports.ts";
import type { FaultHook } from "../faults.ts";
import type { Connection } from "./sockets.ts";
import { closeQuietly } from "./stream_io.ts";

/** Tells the peer that this node closes the connection on purpose. */
const GOODBYE = new Uint8Array(1);

/**
 * The connection of an exchange. It can stay open after the exchange. The states:
 * ```
 * offered --keepOpen()--> idle --close(), drop(), a byte or the end of the stream--> ended
 * ```
 * The code that handles the request or the reply receives this object. To keep the connection open, this code calls
 * {@linkcode keepOpen}.
 *
 * A member that closes an idle connection on purpose sends one byte first. This byte is the goodbye.
 */
export class KeepableConnection implements ExchangeStream, IdleStream {
  readonly #conn: Connection;
  readonly #faults: FaultHook;
  /** Is notified when the stream has ended. Set by {@linkcode keepOpen}. */
  #sink: IdleStreamSink | undefined = undefined;

  /** @param faults receives the errors that callbacks throw. */
  constructor(conn: Connection, faults: FaultHook) {
    this.#conn = conn;
    this.#faults = faults;
  }

  get isKeptOpen(): boolean {
    return this.#sink !== undefined;
  }

  keepOpen(sink: IdleStreamSink): IdleStream {
    assert(this.#sink === undefined, "a stream is kept open once");
    this.#sink = sink;
    return this;
  }

  close(): void {
    if (this.#sink === undefined) return;
    this.drop();
    // The byte reaches the kernel before this call returns, so it is safe to close the connection or exit without
    // awaiting the promise. The promise rejects if the peer has already closed the connection.
    this.#conn.write(GOODBYE).catch(() => {});
    closeQuietly(this.#conn);
  }

  /** Removes the callback for the end of the stream. The caller must then close the connection. */
  drop(): void {
    this.#sink = undefined;
  }

  /**
   * Waits until the stream ends, and then calls the callback that {@linkcode keepOpen} has stored. Never rejects.
   * @param hasMore true if the peer's goodbye has already arrived, directly after the message.
   */
  async watch(hasMore: boolean): Promise<void> {
    let isGoodbye = hasMore;
    try {
      isGoodbye ||= await this.#conn.read(new Uint8Array(1)) !== null;
    } catch {
      // The peer or the network reset the connection, or this process closed it.
    }
    this.end(isGoodbye);
  }

  /**
   * Tells the callback that the stream has ended. Does nothing if no callback is set.
   * @param isGoodbye true if the peer closed the stream on purpose.
   */
  end(isGoodbye: boolean): void {
    const sink = this.#sink;
    this.#sink = undefined;
    try {
      sink?.onEnd(isGoodbye);
    } catch (error) {
      this.#faults.report(error);
    }
  }
}
