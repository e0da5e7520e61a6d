/** Byte streams in memory. A test controls how fast the peer reads. */
import type { StreamConnection, StreamListener } from "../../../lib/platform/platform.ts";

/** The server's end of a connection. The test acts as the client. */
export class FakeConnection implements StreamConnection {
  isClosed = false;
  /** When false, the client reads nothing, so that written data is queued. */
  isFetching = true;
  /** Whether the connection stays allocated after close(), until {@linkcode release}. */
  isStranded = false;
  /** Whether the server has read the end of the stream. False when the server closed the connection. */
  sawEnd = false;
  /** Number of calls of {@linkcode write}. */
  writes = 0;
  /** The largest number of queued bytes so far. */
  queuedMax = 0;
  #received: Uint8Array[] = [];
  #queued: Uint8Array[] = [];
  #queuedBytes = 0;
  #input: (Uint8Array | null)[] = [];
  #onInput: (() => void) | undefined;
  #onDrained: (() => void)[] = [];
  readonly #released = Promise.withResolvers<void>();
  /** The only read buffer, reused as in a real connection. */
  readonly #lent = new Uint8Array(1 << 16);

  constructor(readonly remote = "127.0.0.1:50000") {}

  /** Sends bytes from the client, in these chunks. */
  send(...chunks: Uint8Array[]): void {
    this.#input.push(...chunks);
    this.#onInput?.();
  }

  /** Ends the client's side of the stream. */
  end(): void {
    this.#input.push(null);
    this.#onInput?.();
  }

  /** The data that the client has read since the last call. */
  fetched(): Uint8Array {
    const bytes = concat(this.#received);
    this.#received = [];
    return bytes;
  }

  /** Makes the client read all queued data. */
  fetch(): void {
    this.#received.push(...this.#queued);
    this.#queued = [];
    this.#queuedBytes = 0;
    const waiting = this.#onDrained;
    this.#onDrained = [];
    for (const resolve of waiting) resolve();
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Number of chunks that the server has not read. */
  get unread(): number {
    return this.#input.length;
  }

  async read(): Promise<Uint8Array | null> {
    this.#lent.fill(0xc1); // previous views become invalid
    while (this.#input.length === 0 && !this.isClosed) {
      await new Promise<void>((resolve) => this.#onInput = resolve);
    }
    if (this.isClosed) return null;
    const chunk = this.#input[0]!;
    if (chunk === null) {
      this.sawEnd = true;
      return null;
    }
    const size = Math.min(chunk.length, this.#lent.length);
    this.#lent.set(chunk.subarray(0, size));
    if (size === chunk.length) this.#input.shift();
    else this.#input[0] = chunk.subarray(size);
    return this.#lent.subarray(0, size);
  }

  write(bytes: Uint8Array): number {
    if (this.isClosed) return 0;
    this.writes++;
    this.#queued.push(bytes.slice());
    this.#queuedBytes += bytes.length;
    this.queuedMax = Math.max(this.queuedMax, this.#queuedBytes);
    const queued = this.#queuedBytes;
    if (this.isFetching) this.fetch();
    return this.isFetching ? 0 : queued;
  }

  drained(): Promise<void> {
    if (this.#queuedBytes === 0 || this.isClosed) return Promise.resolve();
    return new Promise((resolve) => this.#onDrained.push(resolve));
  }

  close(): void {
    this.isClosed = true;
    this.fetch();
    this.#onInput?.();
    if (!this.isStranded) this.release();
  }

  released(): Promise<void> {
    return this.#released.promise;
  }

  /** Frees the connection. */
  release(): void {
    this.#released.resolve();
  }
}

/** Accepts the connections that a test passes to {@linkcode connect}. */
export class FakeListener implements StreamListener {
  readonly port = 7373;
  readonly #waiting: FakeConnection[] = [];
  #onConnection: (() => void) | undefined;
  #isClosed = false;

  connect(connection: FakeConnection): FakeConnection {
    this.#waiting.push(connection);
    this.#onConnection?.();
    return connection;
  }

  async accept(): Promise<StreamConnection | null> {
    while (this.#waiting.length === 0 && !this.#isClosed) {
      await new Promise<void>((resolve) => this.#onConnection = resolve);
    }
    return this.#isClosed ? null : this.#waiting.shift()!;
  }

  close(): void {
    this.#isClosed = true;
    this.#onConnection?.();
  }
}

/** Both ends of a connection. */
export function connectionPair(): [client: StreamConnection, server: FakeConnection] {
  const server = new FakeConnection();
  const toClient = new FakeConnection("127.0.0.1:7373");
  const write = server.write.bind(server);
  server.write = (bytes) => {
    toClient.send(bytes.slice());
    return write(bytes);
  };
  const close = server.close.bind(server);
  server.close = () => {
    close();
    toClient.end();
  };
  const client: StreamConnection = {
    remote: "127.0.0.1:7373",
    read: () => toClient.read(),
    write: (bytes) => {
      server.send(bytes.slice());
      return 0;
    },
    queuedBytes: 0,
    isClosed: false,
    drained: () => Promise.resolve(),
    released: () => Promise.resolve(),
    close: () => {
      toClient.close();
      server.end();
    },
  };
  return [client, server];
}

export function concat(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
