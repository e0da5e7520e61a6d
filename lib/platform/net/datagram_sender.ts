/** Sends datagrams to a single metrics or syslog server. Lost datagrams are not reported. */
import { joinHostPort } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import { systemErrorText } from "../go_errors.ts";
import { TransportError } from "../../base/errors.ts";
import type { DatagramSender } from "../platform.ts";
import { hasLibrary } from "../process/c_library.ts";
import { FailoverSocket } from "./failover_socket.ts";
import { closeQuietly, writeAll } from "./stream_io.ts";

/** Maximum number of queued datagrams; more are dropped. */
const WAITING_MAX = 1_024;

/** A socket that sends one message at a time. */
interface MessageSocket {
  /** Sends one message. Do not call this method again before its promise has settled. */
  send(bytes: Uint8Array): Promise<unknown>;
  close(): void;
}

/** Queues datagrams, and sends them one at a time. */
class QueuedSender implements DatagramSender {
  readonly #socket: MessageSocket;
  readonly #waiting: Uint8Array[] = [];
  #isSending = false;
  #sent: Promise<void> = Promise.resolve();
  #closed = false;

  constructor(socket: MessageSocket) {
    this.#socket = socket;
  }

  send(bytes: Uint8Array): void {
    if (this.#closed || this.#waiting.length >= WAITING_MAX) return;
    this.#waiting.push(bytes);
    if (!this.#isSending) this.#sent = this.#sendAll();
  }

  drained(): Promise<void> {
    return this.#sent;
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#waiting.length = 0;
    this.#socket.close();
  }

  /** Sends one datagram at a time, because Deno's Unix sockets refuse a datagram while another one is being sent. */
  async #sendAll(): Promise<void> {
    this.#isSending = true;
    for (let bytes = this.#waiting.shift(); bytes !== undefined; bytes = this.#waiting.shift()) {
      // After an error, the datagram is lost. Usually, nothing listens at the address.
      await this.#socket.send(bytes).catch(() => {});
    }
    this.#isSending = false;
  }
}

function datagramSocket(socket: Deno.DatagramConn, to: Deno.Addr): MessageSocket {
  return { send: (bytes) => socket.send(bytes, to), close: () => socket.close() };
}

/** Writes messages to a Unix stream socket. Reconnects when the connection was lost. */
class StreamSocket implements MessageSocket {
  readonly #path: string;
  #conn: Deno.Conn | undefined;

  constructor(path: string, conn: Deno.Conn) {
    this.#path = path;
    this.#conn = conn;
  }

  async send(bytes: Uint8Array): Promise<void> {
    // If the connection was lost, for example because the log daemon restarted, reconnect once.
    await this.#write(bytes).catch(() => this.#write(bytes));
  }

  close(): void {
    if (this.#conn !== undefined) closeQuietly(this.#conn);
    this.#conn = undefined;
  }

  async #write(bytes: Uint8Array): Promise<void> {
    try {
      this.#conn ??= await Deno.connect({ transport: "unix", path: this.#path });
      await writeAll(this.#conn, bytes);
    } catch (error) {
      this.close();
      throw error;
    }
  }
}

/**
 * Opens a socket that sends to a UDP port.
 * @param hosts IP literals, at least one. Without the C library, only the first is used.
 * @throws {TransportError} if this fails.
 */
export function openDatagrams(hosts: readonly string[], port: number): DatagramSender {
  if (hosts.length > 1 && hasLibrary()) return new QueuedSender(new FailoverSocket(hosts, port));
  const host = hosts[0]!;
  const hostname = host.includes(":") ? "::" : "0.0.0.0";
  try {
    const socket = Deno.listenDatagram({ transport: "udp", hostname, port: 0 });
    return new QueuedSender(datagramSocket(socket, { transport: "udp", hostname: host, port }));
  } catch (cause) {
    const text = `dial udp ${joinHostPort(host, port)}: ${systemErrorText(cause)}`;
    throw new TransportError("local", text, { cause });
  }
}

/**
 * Connects to a Unix socket. It can be a datagram socket or a stream socket, because system logs use both.
 * @throws {TransportError} when nothing listens at `path`.
 */
export async function openUnixDatagrams(path: string): Promise<DatagramSender> {
  try {
    if (Deno.statSync(path).isSocket !== true) throw new Error("not a socket");
    return new QueuedSender(await openStream(path) ?? openUnixSocket(path));
  } catch (cause) {
    throw new TransportError("local", `dial unixgram ${path}: ${systemErrorText(cause)}`, { cause });
  }
}

/** Connects to a stream socket. @returns undefined when `path` is a datagram socket. */
async function openStream(path: string): Promise<MessageSocket | undefined> {
  try {
    return new StreamSocket(path, await Deno.connect({ transport: "unix", path }));
  } catch (error) {
    // `path` is a datagram socket (EPROTOTYPE). Deno has no class and no code for this error.
    if (error instanceof Error && /wrong type for socket/i.test(error.message)) return undefined;
    throw error;
  }
}

/** A directory in memory. On Linux, every user can write to it, even if the disk is full or read-only. */
const MEMORY_DIRECTORY = "/dev/shm";

function openUnixSocket(path: string): MessageSocket {
  return attempt(() => bindAndRemove({}, path)) ?? bindAndRemove({ dir: MEMORY_DIRECTORY }, path);
}

/**
 * Creates a Unix datagram socket that sends to `path`. Deno binds such a socket to a path of its own. No program sends
 * to that second path, so it is removed at once.
 */
function bindAndRemove(place: Deno.MakeTempOptions, path: string): MessageSocket {
  const folder = Deno.makeTempDirSync({ ...place, prefix: "serf-" });
  try {
    const socket = Deno.listenDatagram({ transport: "unixpacket", path: `${folder}/socket` });
    return datagramSocket(socket, { transport: "unixpacket", path });
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}
