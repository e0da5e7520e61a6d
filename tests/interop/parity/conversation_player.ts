/** Plays an RPC conversation with a running agent, and records the agent's replies. */
import { decode, encode } from "@msgpack/msgpack";
import { FrameDecoder } from "../../../lib/rpc/frame_decoder.ts";
import { eventually, PATIENCE_MS } from "../../lab/waiting.ts";

/** One step of the client. */
export type Step =
  /** Sends a request with the next sequence number, from 1, and waits for its reply or the end of the connection. */
  | readonly [command: string, body?: unknown]
  /** Sends these bytes. */
  | { readonly bytes: Uint8Array }
  /** Waits until the recorded replies contain this text this many times. */
  | { readonly until: string; readonly times?: number }
  /** Waits until the agent closes the connection. */
  | "closed";

/** All steps of the client. */
export interface Conversation {
  readonly name: string;
  /** The agent: without token and key, with a token, or with a key. */
  readonly agent: "open" | "locked" | "keyed";
  readonly steps: readonly Step[];
  /** Only matching log lines are recorded. */
  readonly logLines?: RegExp;
}

/**
 * The agent's replies by sequence number. Each text has a header and its body. `(closed)` means that the agent closed
 * the connection.
 */
export type Transcript = readonly string[];

/** An ack or a response to a query. */
const REPLY = /"Type":"(?:ack|response)"\}$/;
/** The sequence number of the request that ends each conversation. An agent answers requests in their order. */
const LAST_SEQ = 424_242;
/** The maximum size of a reply in bytes. */
const VALUE_BYTES_MAX = 1 << 20;

/** @param address `host:port`. */
export async function play(address: string, { name, steps, logLines }: Conversation): Promise<Transcript> {
  const [hostname, port] = address.split(":");
  const line = new Connection(await Deno.connect({ hostname: hostname!, port: Number(port) }));
  try {
    let seq = 0;
    for (const step of steps) {
      if (step === "closed") await line.closed();
      else if ("bytes" in step) await line.send(step.bytes);
      else if ("until" in step) await line.receive(step.until, step.times ?? 1);
      else await line.ask(++seq, ...step);
    }
    await line.ask(LAST_SEQ, "members");
  } catch (cause) {
    throw new Error(`${name}, at ${address}:\n${line.transcript(logLines).join("\n")}`, { cause });
  } finally {
    await line.close();
  }
  return line.transcript(logLines);
}

/** A connection and its received data. */
class Connection {
  readonly #connection: Deno.TcpConn;
  readonly #decoder = new FrameDecoder();
  readonly #values: string[] = [];
  readonly #reading: Promise<void>;
  #hasEnded = false;

  constructor(connection: Deno.TcpConn) {
    this.#connection = connection;
    this.#reading = this.#read();
  }

  /** Does nothing after the agent has closed the connection. */
  async send(bytes: Uint8Array): Promise<void> {
    for (let sent = 0; sent < bytes.length && !this.#hasEnded;) {
      sent += await this.#connection.write(bytes.subarray(sent)).catch(() => bytes.length);
    }
  }

  /** Sends a request, and waits for its reply or the end of the connection. */
  async ask(seq: number, command: string, body?: unknown): Promise<void> {
    await this.send(encode({ Command: command, Seq: seq }));
    if (body !== undefined) await this.send(encode(body));
    await this.receive(`"Seq":${seq}}`, 1);
  }

  /** Also returns at the end of the connection. */
  async receive(text: string, times: number): Promise<void> {
    const isThere = () =>
      this.#hasEnded || this.#values.filter((value) => value.includes(text)).length >= times;
    await eventually(`${times} times ${text}`, PATIENCE_MS, isThere, 1);
  }

  async closed(): Promise<void> {
    await eventually("the agent closes the connection", PATIENCE_MS, () => this.#hasEnded, 1);
  }

  /** All that came before the reply to the last request. Without that reply, the agent has closed the connection. */
  transcript(logLines: RegExp | undefined): Transcript {
    const records = recordsOf(this.#values);
    const end = records.findIndex((record) => record.includes(`"Seq":${LAST_SEQ}}`));
    return end < 0 ? [...inOrder(records, logLines), "(closed)"] : inOrder(records.slice(0, end), logLines);
  }

  async close(): Promise<void> {
    this.#connection.close();
    await this.#reading;
  }

  async #read(): Promise<void> {
    const buffer = new Uint8Array(65536);
    for (;;) {
      const length = await this.#connection.read(buffer).catch(() => null);
      if (length === null) break;
      this.#decoder.push(buffer.slice(0, length));
      while (this.#decoder.next(VALUE_BYTES_MAX)) {
        const { bytes, start, end } = this.#decoder;
        this.#values.push(text(decode(bytes.subarray(start, end), { useBigInt64: true })));
      }
    }
    this.#hasEnded = true;
  }
}

/** Formats a value. Bytes differ from text, and the keys of maps are sorted, because Go's order is random. */
function text(value: unknown): string {
  if (value instanceof Uint8Array) return `bytes(${Array.from(value, hex).join("")})`;
  if (Array.isArray(value)) return `[${value.map(text).join(",")}]`;
  if (typeof value === "bigint") return String(value);
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return `{${entries.map(([key, each]) => `${JSON.stringify(key)}:${text(each)}`).join(",")}}`;
}

function hex(byte: number): string {
  return byte.toString(16).padStart(2, "0");
}

/** Joins each header with the body that follows it. */
function recordsOf(values: readonly string[]): string[] {
  const records: string[] = [];
  for (const value of values) {
    if (value.startsWith('{"Error":') || records.length === 0) records.push(value);
    else records[records.length - 1] += ` ${value}`;
  }
  return records;
}

/**
 * Sorts the records by sequence number. Records with the same number keep their order. Only acks and responses to a
 * query are sorted as text, because HashiCorp's agent sends them in random order.
 */
function inOrder(records: readonly string[], logLines: RegExp | undefined): string[] {
  const seqOf = (record: string) => Number(/"Seq":(\d+)\}/.exec(record)?.[1]);
  const sorted = records.filter((record) =>
    logLines === undefined || !record.includes('{"Log":') || logLines.test(record)
  )
    .toSorted((a, b) => seqOf(a) - seqOf(b));
  return runsOf(sorted, (record) => REPLY.test(record) ? seqOf(record) : undefined).flatMap((run) =>
    run.toSorted()
  );
}

/** Groups neighbours with the same key. Records without a key form their own group. */
function runsOf(records: readonly string[], keyOf: (record: string) => number | undefined): string[][] {
  const runs: string[][] = [];
  let last: number | undefined;
  for (const record of records) {
    const key = keyOf(record);
    if (key !== undefined && key === last) runs.at(-1)!.push(record);
    else runs.push([record]);
    last = key;
  }
  return runs;
}
