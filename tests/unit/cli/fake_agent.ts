/** An agent's RPC server for the tests of commands. The test chooses the replies. */
import { decodeMulti, encode } from "@msgpack/msgpack";
import type { StreamConnection } from "../../../lib/platform/platform.ts";
import { FakePlatform } from "./fake_platform.ts";

/** A received request. */
export interface Request {
  readonly command: string;
  readonly body: Record<string, unknown> | undefined;
}

/** A reply. With `close`, the connection ends after it. With `close` alone, the connection ends without a reply. */
export interface Answer {
  readonly error?: string;
  readonly body?: unknown;
  /** The bodies of the records that follow with the same `Seq`. */
  readonly records?: readonly unknown[];
  readonly close?: boolean;
  /** True if no reply comes, because the agent is stopped. */
  readonly isMissing?: boolean;
}

const BODILESS_REQUESTS = ["members", "leave", "stats", "list-keys", "reload", "report"];

/** Accepts the connections of a {@linkcode FakePlatform}. */
export class FakeAgent {
  /** The requests of all connections, in order. */
  readonly requests: Request[] = [];
  readonly fake = new FakePlatform();
  /** The number of connections that the client closed. */
  closed = 0;
  readonly #connections: FakeConnection[] = [];

  /** @param answer called with each request. If it returns undefined, the reply is success without a body. */
  constructor(answer: (request: Request) => Answer | undefined = () => undefined) {
    this.fake.listener = () => {
      const connection = new FakeConnection((request) => {
        this.requests.push(request);
        return answer(request) ?? {};
      }, () => this.closed++);
      this.#connections.push(connection);
      return connection;
    };
  }

  /** The commands of all requests except `handshake`. */
  get commands(): string[] {
    return this.requests.map((request) => request.command).filter((command) => command !== "handshake");
  }

  /** The body of the request for `command`. */
  bodyOf(command: string): Record<string, unknown> | undefined {
    return this.requests.find((request) => request.command === command)?.body;
  }

  /** Ends all connections from the agent's side. */
  hangUp(): void {
    for (const connection of this.#connections) connection.end();
  }
}

class FakeConnection implements StreamConnection {
  readonly remote = "127.0.0.1:7373";
  readonly queuedBytes = 0;
  readonly isClosed = false;
  readonly #answer: (request: Request) => Answer;
  readonly #onClose: () => void;
  readonly #chunks: Uint8Array[] = [];
  #received = new Uint8Array(0);
  #ended = false;
  #wake: (() => void) | undefined;

  constructor(answer: (request: Request) => Answer, onClose: () => void) {
    this.#answer = answer;
    this.#onClose = onClose;
  }

  async read(): Promise<Uint8Array | null> {
    while (this.#chunks.length === 0 && !this.#ended) {
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
    return this.#chunks.shift() ?? null;
  }

  write(bytes: Uint8Array): number {
    this.#received = Uint8Array.from([...this.#received, ...bytes]);
    const values = wholeValues(this.#received);
    if (values === undefined) return 0;
    for (let i = 0; i < values.length;) {
      const header = values[i++] as { Command: string; Seq: number };
      const hasBody = !BODILESS_REQUESTS.includes(header.Command);
      if (hasBody && i === values.length) return 0;
      const body = hasBody ? values[i++] as Record<string, unknown> : undefined;
      this.#reply(header.Seq, this.#answer({ command: header.Command, body }));
    }
    this.#received = new Uint8Array(0);
    return 0;
  }

  drained(): Promise<void> {
    return Promise.resolve();
  }

  released(): Promise<void> {
    return Promise.resolve();
  }

  close(): void {
    this.#onClose();
    this.end();
  }

  end(): void {
    this.#ended = true;
    this.#wake?.();
  }

  #reply(seq: number, answer: Answer): void {
    if (answer.isMissing === true) return;
    const values: unknown[] = [{ Error: answer.error ?? "", Seq: seq }];
    if (answer.body !== undefined) values.push(answer.body);
    for (const record of answer.records ?? []) values.push({ Error: "", Seq: seq }, record);
    if (answer.close === true && answer.error === undefined && values.length === 1) values.length = 0;
    if (values.length > 0) this.#chunks.push(concat(values.map((value) => encode(value))));
    if (answer.close === true) this.#ended = true;
    this.#wake?.();
  }
}

/** Decodes all values. @returns undefined if the last value is not complete. */
function wholeValues(bytes: Uint8Array): unknown[] | undefined {
  try {
    return [...decodeMulti(bytes)];
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

function concat(parts: readonly Uint8Array[]): Uint8Array {
  return Uint8Array.from(parts.flatMap((part) => [...part]));
}
