/**
 * Encodes Server-Sent Events and streams them to a client. See
 * https://html.spec.whatwg.org/multipage/server-sent-events.html
 */

/** The maximum number of bytes queued for one client. A client that reaches this limit is disconnected. */
const WAITING_BYTES_MAX = 1 << 20;

const encoder = new TextEncoder();

/** Encodes an event. The result can be sent to several clients. */
export function encodeEvent(event: string, data: unknown): Uint8Array {
  return encoder.encode(`event: ${event}\ndata: ${JSON.stringify(data)}\n\n`);
}

/**
 * An empty message, which clients ignore. It keeps proxies from closing an idle connection, and shows the server that a
 * client is gone.
 */
export const KEEP_ALIVE = encoder.encode(":\n\n");

/** A stream of events to one client. */
export class ServerSentEvents {
  readonly response: Response;
  #controller!: ReadableStreamDefaultController<Uint8Array>;
  #onEnd: (() => void) | undefined;
  readonly #drop: () => void;

  /**
   * @param drop closes the connection.
   * @param onEnd called once, when the stream has ended for any reason.
   */
  constructor(drop: () => void, onEnd: () => void) {
    this.#drop = drop;
    this.#onEnd = onEnd;
    const body = new ReadableStream<Uint8Array>({
      start: (controller) => {
        this.#controller = controller;
      },
      cancel: () => this.#end(),
    }, { highWaterMark: WAITING_BYTES_MAX, size: (chunk) => chunk.length });
    // Send a message right away, because the response headers are not flushed until the first one.
    this.#controller.enqueue(KEEP_ALIVE);
    // Without the second header, nginx holds the events back until its buffer is full.
    this.response = new Response(body, {
      headers: { "content-type": "text/event-stream", "x-accel-buffering": "no" },
    });
  }

  /** Sends an encoded event. Does nothing if the stream has ended. @param bytes must not change after the call. */
  send(bytes: Uint8Array): void {
    if (this.#onEnd === undefined) return;
    if (this.#controller.desiredSize! > 0) this.#controller.enqueue(bytes);
    else this.abort();
  }

  /** Closes the connection at once. Idempotent. */
  abort(): void {
    if (this.#onEnd === undefined) return;
    this.#drop();
    this.#end();
  }

  /** Ends the stream after the waiting bytes are sent. Idempotent. */
  close(): void {
    if (this.#onEnd === undefined) return;
    this.#controller.close();
    this.#end();
  }

  #end(): void {
    const onEnd = this.#onEnd;
    this.#onEnd = undefined;
    onEnd?.();
  }
}
