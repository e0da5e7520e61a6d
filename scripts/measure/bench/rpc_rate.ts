/** Sends many RPC requests to an agent, to measure the agent's CPU time for one request. See interfaces.md 3.1. */
import { writeAll } from "../../../lib/platform/net/stream_io.ts";
import { MsgpackWriter } from "../../../lib/wire/msgpack_writer.ts";

/** The number of requests that are sent at once. */
const DEPTH = 64;
/** A reply is complete when nothing arrives for this time. */
const QUIET_MS = 500;
/** The sequence number of every request. It is constant so that all replies have the same length. */
const SEQ = 7;

/** Begins a request. Some commands need a body after it. */
function header(command: string): MsgpackWriter {
  const writer = new MsgpackWriter(64, "new").mapHeader(2);
  return writer.string("Command").string(command).string("Seq").uint(SEQ);
}

function request(command: string): Uint8Array {
  const writer = header(command);
  if (command === "event") {
    writer.mapHeader(3).string("Coalesce").bool(false).string("Name").string("bench");
    writer.string("Payload").bytes(Uint8Array.of(0x78));
  }
  return writer.copy();
}

/** The encoded handshake, which every RPC client must send first. */
export const HANDSHAKE: Uint8Array = header("handshake").mapHeader(1).string("Version").uint(1).copy();
/** The size of a successful reply without a body: `{Error: "", Seq: 7}`. */
const OK_BYTES = 13;

/** An RPC client for measurements. It does not decode replies: it only counts their bytes. */
export class RpcFlood {
  readonly #buffer = new Uint8Array(1 << 20);

  private constructor(
    readonly conn: Deno.TcpConn,
    readonly request: Uint8Array,
    readonly replyBytes: number,
  ) {}

  /** Connects to `host:7373`, sends the handshake, and measures the length of a reply to `command`. */
  static async connect(host: string, command: string): Promise<RpcFlood> {
    const first = await RpcFlood.#open(host, command, 0);
    const replyBytes = await first.#readUntilQuiet();
    return await RpcFlood.#open(host, command, replyBytes);
  }

  static async #open(host: string, command: string, replyBytes: number): Promise<RpcFlood> {
    const conn = await Deno.connect({ hostname: host, port: 7373 });
    conn.setNoDelay(true);
    const flood = new RpcFlood(conn, request(command), replyBytes);
    await writeAll(conn, HANDSHAKE);
    await flood.#read(OK_BYTES);
    return flood;
  }

  /** Sends `count` requests, at most 64 at a time, and reads all replies. */
  async run(count: number): Promise<void> {
    const { length } = this.request;
    for (let done = 0; done < count; done += DEPTH) {
      const depth = Math.min(DEPTH, count - done);
      const batch = new Uint8Array(length * depth);
      for (let i = 0; i < depth; i++) batch.set(this.request, i * length);
      const writing = writeAll(this.conn, batch);
      await this.#read(this.replyBytes * depth);
      await writing;
    }
  }

  close(): void {
    this.conn.close();
  }

  async #read(bytes: number): Promise<void> {
    for (let left = bytes; left > 0;) {
      const n = await this.conn.read(this.#buffer.subarray(0, left));
      if (n === null) throw new Error(`the agent closed the connection with ${left} bytes to come`);
      left -= n;
    }
  }

  /** Sends one request, and closes the connection after the reply. @returns the size of the reply. */
  async #readUntilQuiet(): Promise<number> {
    await writeAll(this.conn, this.request);
    for (let total = 0;;) {
      // Don't start the timer until the first byte arrives, because a long reply can take more than QUIET_MS to begin.
      const timer = total === 0 ? undefined : setTimeout(() => this.close(), QUIET_MS);
      const count = await this.conn.read(this.#buffer).catch(() => undefined);
      clearTimeout(timer);
      if (count === null) throw new Error("the agent closed the connection");
      if (count === undefined) return total;
      total += count;
    }
  }
}
