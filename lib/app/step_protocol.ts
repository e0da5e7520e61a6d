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
import { readStored, type Schema } from "../base/schema.ts";
import type { StreamConnection } from "../platform/platform.ts";
import { AppError } from "./app.ts";
import { TEXT_BYTES_MAX } from "./saved_text.ts";

const SEND = 0x05;
export const SUCCESS = 0x06;
const NEWLINE = 0x0a;
/** A request has at most one `.env`, in base64. */
const REQUEST_BYTES_MAX = 2 * TEXT_BYTES_MAX;

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/**
 * The handler's side.
 * @param archive is read only if the step asks for it.
 * @returns true if the step has succeeded.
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

/** The step's side. */
export class Caller {
  readonly #channel: Channel;
  /** How many bytes of the present part have not been read. */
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
    const request = readStored(schema, attempt(() => JSON.parse(text)));
    if (request === undefined) {
      throw new AppError("The request is invalid. Only 'serf app' can use this socket");
    }
    return request;
  }

  /** Asks for the next part. @throws {AppError} */
  async *receive(bytes: number): AsyncGenerator<Uint8Array> {
    this.#channel.write(Uint8Array.of(SEND));
    this.#left = bytes;
    while (this.#left > 0) yield await this.#read();
  }

  /** Call it after a failure in the middle of a part. The handler reads the error only when it has sent all. */
  async skipRest(): Promise<void> {
    while (this.#left > 0) await this.#read();
  }

  /** Call it after the last part. @returns a signal that is aborted when the connection closes. */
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

/** The connection that systemd has accepted for this process. */
export function standardChannel(): Channel {
  const buffer = new Uint8Array(1 << 18);
  return {
    async read() {
      const length = await Deno.stdin.read(buffer).catch(() => null);
      return length === null ? null : buffer.subarray(0, length);
    },
    // A closed connection must not change the exit code: after a switch, that decides on the restart.
    write: (bytes) =>
      attempt(() => {
        for (let at = 0; at < bytes.length;) at += Deno.stdout.writeSync(bytes.subarray(at));
      }),
  };
}
