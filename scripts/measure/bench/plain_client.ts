/**
 * An RPC client that sends only the fields that HashiCorp's protocol has. Our own client adds a field to queries, which
 * makes our agents end them sooner than they do for other clients.
 */
import { decodeMultiStream, encode } from "@msgpack/msgpack";
import { writeAll } from "../../../lib/platform/net/stream_io.ts";

export class PlainClient {
  readonly #values: AsyncGenerator<unknown>;
  #seq = 0;

  private constructor(readonly conn: Deno.TcpConn) {
    this.#values = decodeMultiStream(conn.readable);
  }

  /** Connects to `host:7373`, and sends the handshake. */
  static async connect(host: string): Promise<PlainClient> {
    const conn = await Deno.connect({ hostname: host, port: 7373 });
    conn.setNoDelay(true);
    const client = new PlainClient(conn);
    await client.call("handshake", { Version: 1 });
    return client;
  }

  /** Sends a request whose reply has no body, and waits for the reply. */
  async call(command: string, body: object): Promise<void> {
    const header = encode({ Command: command, Seq: ++this.#seq });
    await writeAll(this.conn, Uint8Array.of(...header, ...encode(body)));
    await this.#readHeader();
  }

  async members(): Promise<unknown> {
    await writeAll(this.conn, encode({ Command: "members", Seq: ++this.#seq }));
    await this.#readHeader();
    return await this.#read();
  }

  /** Reads the next record of a query. @returns its type, such as `ack` or `done`. */
  async readRecordType(): Promise<string> {
    await this.#readHeader();
    return (await this.#read())["Type"] as string;
  }

  [Symbol.dispose](): void {
    this.conn.close();
  }

  async #readHeader(): Promise<void> {
    const error = (await this.#read())["Error"];
    if (error !== "") throw new Error(`the agent refused the request: ${error}`);
  }

  async #read(): Promise<Record<string, unknown>> {
    const { value, done } = await this.#values.next();
    if (done) throw new Error("the agent closed the connection");
    return value as Record<string, unknown>;
  }
}
