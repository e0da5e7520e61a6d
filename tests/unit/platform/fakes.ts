/** Sockets and sinks for the tests of this folder. */
import type { Address } from "../../../lib/base/address.ts";
import type { TransportError } from "../../../lib/base/errors.ts";
import type { ExchangeSink, ExchangeStream, FrameReader, TransportSink } from "../../../lib/base/ports.ts";
import { DenoTransport } from "../../../lib/platform/net/deno_transport.ts";
import type { TcpConnection } from "../../../lib/platform/net/sockets.ts";
import { FaultHook } from "../../../lib/platform/faults.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { eventually, nextTurn, PATIENCE_MS } from "../../lab/waiting.ts";

/** Reads messages whose first byte is their length in thousands of bytes. A 0 means one byte. */
export class ThousandsReader implements FrameReader {
  scan(bytes: Uint8Array, length: number): number {
    const end = Math.max(1, bytes[0]! * 1000);
    return length >= end ? end : 0;
  }
}

/** A message of `thousands` * 1000 bytes for {@linkcode ThousandsReader}. */
export function message(thousands: number): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(Math.max(1, thousands * 1000)).fill(7);
  bytes[0] = thousands;
  return bytes;
}

/** Records everything, and answers each request with a copy of it. */
export class EchoSink implements TransportSink {
  readonly packets: { from: Address; bytes: Uint8Array }[] = [];
  readonly requests: number[] = [];
  readonly failures: { received: number; error: TransportError }[] = [];
  answer: (request: Uint8Array) => Uint8Array | null = (request) => request.slice();
  onPacketHook: () => void = () => {};

  onPacket(from: Address, bytes: Uint8Array): void {
    this.packets.push({ from, bytes: bytes.slice() });
    this.onPacketHook();
  }

  newFrameReader(): FrameReader {
    return new ThousandsReader();
  }

  onExchange(_from: Address, request: Uint8Array, _stream: ExchangeStream): Uint8Array | null {
    this.requests.push(request.length);
    return this.answer(request);
  }

  onExchangeFailed(_from: Address, received: number, error: TransportError): void {
    this.failures.push({ received, error });
  }
}

/** Records the outcome of one exchange. */
export class Outcome implements ExchangeSink {
  count = 0;
  reply: number | null | undefined = undefined;
  error: TransportError | undefined = undefined;
  readonly settled: Promise<void>;
  #settle: () => void = () => {};

  constructor(readonly expectsReply = true) {
    this.settled = new Promise((resolve) => this.#settle = resolve);
  }

  newFrameReader(): FrameReader | null {
    return this.expectsReply ? new ThousandsReader() : null;
  }

  onReply(reply: Uint8Array | null, _stream?: ExchangeStream): void {
    this.count++;
    this.reply = reply === null ? null : reply.length;
    this.#settle();
  }

  onError(error: TransportError): void {
    this.count++;
    this.error = error;
    this.#settle();
  }
}

/** The size of the smallest write that needs one of the slots for large writes. */
export const LARGE_WRITE_BYTES = 16 * 1024 + 1;

/** A connection whose peer sends one byte and never reads. As in Deno 2.4, closing it does not cancel a write. */
export class UnreadConnection implements TcpConnection {
  readonly localAddr = { hostname: "127.0.0.1", port: 1 };
  readonly remoteAddr = { hostname: "127.0.0.1", port: 2 };
  isWriting = false;
  readonly #write = Promise.withResolvers<number>();

  read(buffer: Uint8Array): Promise<number> {
    buffer.set(message(0));
    return Promise.resolve(1);
  }

  write(): Promise<number> {
    this.isWriting = true;
    return this.#write.promise;
  }

  /** The peer disconnects, so the pending write fails. */
  reset(): void {
    this.#write.reject(new Deno.errors.ConnectionReset());
  }

  closeWrite(): Promise<void> {
    return Promise.resolve();
  }

  close(): void {}
  setNoDelay(): void {}
  setKeepAlive(): void {}
}

/** A started transport, its sink, and the errors that it reported. Its deadlines pass only when the test runs its clock. */
export class World {
  readonly faults = new FaultHook();
  readonly reported: unknown[] = [];
  readonly clock = new SimClock();
  readonly transport: DenoTransport;

  constructor(host: string, tcpTimeoutMs = 2000, readonly sink = new EchoSink(), streamsMax = Infinity) {
    this.faults.listen((error) => this.reported.push(error));
    this.transport = new DenoTransport(host, 0, { tcpTimeoutMs }, this.clock, this.faults, streamsMax);
    this.transport.start(this.sink);
  }

  /** Opens a TCP connection to the transport. */
  dial(): Promise<Deno.TcpConn> {
    const { host, port } = this.transport.bound;
    return Deno.connect({ hostname: host === "0.0.0.0" ? "127.0.0.1" : host, port });
  }

  /** Closes the transport, and waits until its pending operations have ended. */
  async close(): Promise<void> {
    this.transport.close();
    await nextTurn();
  }
}

/** Waits until `predicate` holds. */
export async function until(predicate: () => boolean, what: string): Promise<void> {
  await eventually(what, PATIENCE_MS, predicate, 1);
}

/** A listener that never accepts, and whose queue is full. The system ignores new connections. Needs /proc. */
export async function fullListener(hostname: string): Promise<{ readonly port: number } & Disposable> {
  const listener = Deno.listen({ hostname, port: 0, ...{ tcpBacklog: 1 } });
  const { port } = listener.addr;
  const queued: Deno.TcpConn[] = [];
  const stop = new AbortController();
  // In this table, 02 is the state of a connection whose first packet has no answer.
  const ignored = `:${port.toString(16).toUpperCase().padStart(4, "0")} 02 `;
  const isFull = () => Deno.readTextFileSync("/proc/net/tcp").includes(ignored);
  await until(() => {
    if (isFull()) return true;
    void Deno.connect({ hostname, port, signal: stop.signal }).then((conn) => queued.push(conn), () => {});
    return false;
  }, "a full queue");
  stop.abort();
  return { port, [Symbol.dispose]: () => closeAll(listener, ...queued) };
}

/** Reads a connection until it ends. @returns the number of bytes, and whether a reset ended it. */
export async function readToEnd(conn: Deno.Conn): Promise<{ count: number; reset: boolean }> {
  const buffer = new Uint8Array(65536);
  let count = 0;
  for (;;) {
    try {
      const length = await conn.read(buffer);
      if (length === null) return { count, reset: false };
      count += length;
    } catch {
      return { count, reset: true };
    }
  }
}

/** Closes resources. Some of them can already be closed. */
export function closeAll(...resources: { close(): void }[]): void {
  for (const resource of resources) {
    try {
      resource.close();
    } catch {
      // Already closed.
    }
  }
}
