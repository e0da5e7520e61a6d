/**
 * Uses the Linux C library for two features that Deno's UDP sockets lack: detecting refused datagrams and resizing the
 * receive buffer.
 */
import { parseIp } from "../../base/address.ts";
import { closeLibrary, type Library, openLibrary } from "./c_library.ts";

// Constants of Linux on x86-64 and ARM64.
const AF_INET = 2;
const AF_INET6 = 10;
const SOL_SOCKET = 1;
const SO_TYPE = 3;
const SO_ERROR = 4;
const SO_RCVBUF = 8;
const SO_MEMINFO = 55;
const SOCK_DGRAM = 2;
const SOCK_NONBLOCK = 0x800;
const SOCK_CLOEXEC = 0x80000;
/** The index of the drop counter in the SO_MEMINFO array, and the length of that array. */
const MEMINFO_DROPS = 8;
const MEMINFO_VALUES = 9;

/** The size of the longest socket address: a port and an IPv6 address, with the fields around them. */
const SOCKET_ADDRESS_BYTES = 28;
/** The upper bound when searching for a new socket's descriptor. The OS always assigns the lowest free number. */
const DESCRIPTORS_MAX = 1024;

/** A UDP socket with one peer. Unlike Deno's sockets, it learns when the peer's host refuses a datagram. */
export interface ConnectedUdp {
  /** @returns false if `bytes` was not sent, for example because an earlier datagram was refused. */
  send(bytes: Uint8Array): boolean;
  /** True if a datagram was refused since the last call of either method. */
  wasRefused(): boolean;
  /** Call it once, and no other method afterwards. */
  close(): void;
}

/** @param host an IP literal. @returns undefined if there is no socket, or no route to `host`. */
export function connectUdp(host: string, port: number): ConnectedUdp | undefined {
  const library = openLibrary();
  if (library === undefined) return undefined;
  const { symbols } = library;
  const ip = parseIp(host)!;
  const family = ip.length === 4 ? AF_INET : AF_INET6;
  const name = new Uint8Array(SOCKET_ADDRESS_BYTES);
  name.set([family, 0, port >> 8, port & 0xff]);
  name.set(ip, ip.length === 4 ? 4 : 8);
  const descriptor = symbols.socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  const socket: ConnectedUdp = {
    send: (bytes) => symbols.send(descriptor, bytes as Uint8Array<ArrayBuffer>, BigInt(bytes.length), 0) >= 0,
    wasRefused: () => readOption(symbols, descriptor, SO_ERROR, 1)[0] !== 0,
    close() {
      symbols.close(descriptor);
      closeLibrary(library);
    },
  };
  if (symbols.connect(descriptor, name, name.length) === 0) return socket;
  socket.close();
  return undefined;
}

/** The memory in which the system keeps the packets that a UDP socket has not read yet. */
export class ReceiveBuffer {
  readonly #library: Library;
  readonly #descriptor: number;

  /** Finds the buffer of a socket. Undefined if the C library cannot be called. */
  static of(socket: Deno.DatagramConn): ReceiveBuffer | undefined {
    const library = openLibrary();
    if (library === undefined) return undefined;
    const descriptor = descriptorOf(socket.addr as Deno.NetAddr, library.symbols);
    if (descriptor !== undefined) return new ReceiveBuffer(library, descriptor);
    closeLibrary(library);
    return undefined;
  }

  private constructor(library: Library, descriptor: number) {
    this.#library = library;
    this.#descriptor = descriptor;
  }

  /**
   * Enlarges the buffer. The system caps the size at `net.core.rmem_max`.
   * @returns the new size in bytes.
   */
  enlarge(bytes: number): number {
    const size = this.#read(SO_RCVBUF, 1)[0]! / 2;
    if (size >= bytes) return size;
    this.#library.symbols.setsockopt(this.#descriptor, SOL_SOCKET, SO_RCVBUF, Int32Array.of(bytes), 4);
    // Linux doubles the size to allow for per-packet overhead, and returns the doubled size.
    return this.#read(SO_RCVBUF, 1)[0]! / 2;
  }

  /** The number of packets that the system has dropped because the buffer was full. */
  get lostPackets(): number {
    return this.#read(SO_MEMINFO, MEMINFO_VALUES)[MEMINFO_DROPS]!;
  }

  /** Ends the use of the C library. Call this method before the socket is closed. */
  release(): void {
    closeLibrary(this.#library);
  }

  #read(option: number, count: number): Uint32Array<ArrayBuffer> {
    return readOption(this.#library.symbols, this.#descriptor, option, count);
  }
}

/** Reads a socket option that consists of `count` numbers. They are 0 if `descriptor` is not a socket. */
function readOption(
  { getsockopt }: Library["symbols"],
  descriptor: number,
  option: number,
  count: number,
): Uint32Array<ArrayBuffer> {
  const values = new Uint32Array(count);
  getsockopt(descriptor, SOL_SOCKET, option, values, Uint32Array.of(values.byteLength));
  return values;
}

/** Finds the descriptor of the UDP socket that is bound to an address. Deno does not expose it. */
function descriptorOf(
  { hostname, port }: Deno.NetAddr,
  symbols: Library["symbols"],
): number | undefined {
  const ip = parseIp(hostname)!;
  const ipAt = ip.length === 4 ? 4 : 8;
  const name = new Uint8Array(SOCKET_ADDRESS_BYTES);
  for (let descriptor = 0; descriptor < DESCRIPTORS_MAX; descriptor++) {
    // A TCP socket has the same address.
    if (readOption(symbols, descriptor, SO_TYPE, 1)[0] !== SOCK_DGRAM) continue;
    symbols.getsockname(descriptor, name, Uint32Array.of(name.length));
    const isPort = name[2]! * 256 + name[3]! === port;
    if (isPort && ip.every((byte, i) => byte === name[ipAt + i])) return descriptor;
  }
  return undefined;
}
