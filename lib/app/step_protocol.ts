/**
 * Defines the socket protocol that an event handler uses to run a `serf app` step (`prepare`, `switch` or `logs`).
 *
 * 1. The step asks for its parameters by sending the control byte {@linkcode SEND}. The handler sends them as one line
 *    of JSON (the _request_).
 * 2. If the step needs the archive that contains the application's code, it sends {@linkcode SEND} again. The handler
 *    then sends the archive.
 * 3. If the step succeeds, its systemd unit sends the control byte {@linkcode SUCCESS}.
 *
 * All other output from the step is shown to the user. If the connection closes early, the step assumes that the
 * handler was killed.
 */
import { concatBytes } from "../base/bytes.ts";
import { attempt } from "../base/attempt.ts";
import { errorText } from "../base/error_text.ts";
import { parseJson } from "../base/json.ts";
import { readStored, type Schema } from "../base/schema.ts";
import type { ClientPlatform, StreamConnection } from "../platform/platform.ts";
import { AppError, socketPath, type Step } from "./app.ts";
import { TEXT_BYTES_MAX } from "./saved_text.ts";

const SEND = 0x05;
export const SUCCESS = 0x06;
const NEWLINE = 0x0a;
/** Large enough for a request that contains a base64-encoded `.env`. */
const REQUEST_BYTES_MAX = 2 * TEXT_BYTES_MAX;

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Connects to a step's socket, which makes systemd start the step. @throws {AppError} */
export function dialStep(app: string, step: Step, platform: ClientPlatform): Promise<StreamConnection> {
  return platform.dialUnix(socketPath(app, step)).catch((error) => {
    throw new AppError(`Rerun 'serf app add ${app}' on this host: ${errorText(error)}`);
  });
}

/**
 * Runs the handler's side of the protocol.
 * @param archive read only if the step asks for it.
 * @returns true if the step succeeded.
 */
export async function callStep(
  connection: StreamConnection,
  request: object,
  archive: Chunks,
  print: (text: string) => void,
): Promise<boolean> {
  const parts = [[new TextEncoder().encode(`${JSON.stringify(request)}\n`)], archive];
  const decoder = new TextDecoder();
  let lastByte: number | undefined;
  try {
    for (let chunk = await connection.read(); chunk !== null; chunk = await connection.read()) {
      lastByte = chunk.at(-1);
      print(decoder.decode(withoutControlBytes(chunk), { stream: true }));
      if (lastByte === SEND) await send(connection, parts.shift() ?? []);
    }
  } finally {
    connection.close();
  }
  return lastByte === SUCCESS;
}

async function send(connection: StreamConnection, chunks: Chunks): Promise<void> {
  for await (const chunk of chunks) {
    connection.write(chunk);
    await connection.drained();
  }
}

function withoutControlBytes(bytes: Uint8Array): Uint8Array {
  return bytes.filter((byte) => byte !== SEND && byte !== SUCCESS);
}

export interface Channel extends Pick<StreamConnection, "read"> {
  /** Never throws. */
  write(bytes: Uint8Array): void;
}

/** The step's side of the protocol: its connection to the calling handler. */
export class Caller {
  readonly #channel: Channel;
  /** The number of unread bytes in the current part (the request or the archive). */
  #left = 0;

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  say(line: string): void {
    this.print(new TextEncoder().encode(`${line}\n`));
  }

  print(bytes: Uint8Array): void {
    this.#channel.write(withoutControlBytes(bytes));
  }

  /** @throws {AppError} */
  async request<T>(schema: Schema<T>): Promise<T> {
    const chunks: Uint8Array[] = [];
    for await (const chunk of this.receive(REQUEST_BYTES_MAX)) {
      chunks.push(chunk);
      if (chunk.at(-1) === NEWLINE) break;
    }
    this.#left = 0;
    const text = new TextDecoder().decode(concatBytes(chunks));
    const request = readStored(schema, parseJson(text));
    if (request === undefined) {
      throw new AppError("The request is invalid. Only 'serf app' can use this socket");
    }
    return request;
  }

  /** Asks the handler for the next part, and yields it in chunks. @throws {AppError} */
  async *receive(bytes: number): AsyncGenerator<Uint8Array> {
    this.#channel.write(Uint8Array.of(SEND));
    this.#left = bytes;
    while (this.#left > 0) yield await this.#read();
  }

  /** Discards the rest of a part after a failure. The handler won't read the error until it has finished sending. */
  async skipRest(): Promise<void> {
    while (this.#left > 0) await this.#read();
  }

  /** Call this after receiving the last part. @returns a signal that is aborted when the connection closes. */
  watch(): AbortSignal {
    const abort = new AbortController();
    void this.#channel.read().then(() => abort.abort(endedError()));
    return abort.signal;
  }

  async #read(): Promise<Uint8Array> {
    const chunk = await this.#channel.read();
    if (chunk === null) throw endedError();
    this.#left -= chunk.length;
    return chunk.slice();
  }
}

function endedError(): AppError {
  return new AppError("The handler exited");
}

/** Returns the connection that systemd accepted and passed to this process as standard input and output. */
export function standardChannel(): Channel {
  const buffer = new Uint8Array(1 << 18);
  return {
    async read() {
      const length = await Deno.stdin.read(buffer).catch(() => null);
      return length === null ? null : buffer.subarray(0, length);
    },
    // Ignore write errors. A closed connection must not change the exit code, which determines whether the processes
    // restart after a switch.
    write: (bytes) =>
      attempt(() => {
        for (let at = 0; at < bytes.length;) at += Deno.stdout.writeSync(bytes.subarray(at));
      }),
  };
}
