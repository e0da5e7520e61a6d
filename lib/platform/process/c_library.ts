/**
 * Calls the C library of Linux, where Deno has no function: for the process's limit of open files, the
 * receive buffer of a UDP socket, connected UDP sockets, the system's monotonic clock and time zone, free memory, the
 * lock of a file, and a thread that waits. Only ignored_signals.ts also calls it.
 *
 * On another system, without Deno's permission, or with another C library, the functions return undefined. The agent
 * then runs with the values that the system gave it.
 */
import { parseIp } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import { isPermitted } from "../permitted.ts";
import type { OpenFiles } from "../platform.ts";
import { C_LIBRARIES } from "./c_library_paths.ts";

const FUNCTIONS = {
  prlimit: { parameters: ["i32", "i32", "buffer", "buffer"], result: "i32" },
  socket: { parameters: ["i32", "i32", "i32"], result: "i32" },
  connect: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  send: { parameters: ["i32", "buffer", "usize", "i32"], result: "isize" },
  getsockname: { parameters: ["i32", "buffer", "buffer"], result: "i32" },
  getsockopt: { parameters: ["i32", "i32", "i32", "buffer", "buffer"], result: "i32" },
  setsockopt: { parameters: ["i32", "i32", "i32", "buffer", "u32"], result: "i32" },
  clock_gettime: { parameters: ["i32", "buffer"], result: "i32" },
  localtime_r: { parameters: ["buffer", "buffer"], result: "pointer" },
  open: { parameters: ["buffer", "i32"], result: "i32" },
  flock: { parameters: ["i32", "i32"], result: "i32" },
  close: { parameters: ["i32"], result: "i32" },
  malloc_trim: { parameters: ["usize"], result: "i32" },
  mallopt: { parameters: ["i32", "i32"], result: "i32" },
  pause: { parameters: [], result: "i32", nonblocking: true },
} as const;
type Library = Deno.DynamicLibrary<typeof FUNCTIONS>;

// Constants of Linux on x86-64 and ARM64.
const AF_INET = 2;
const AF_INET6 = 10;
const CLOCK_MONOTONIC = 1;
const LOCK_EX = 2;
const LOCK_NB = 4;
const M_ARENA_MAX = -8;
const O_RDONLY = 0;
const RLIMIT_NOFILE = 7;
const SOL_SOCKET = 1;
const SO_TYPE = 3;
const SO_ERROR = 4;
const SO_RCVBUF = 8;
const SO_MEMINFO = 55;
const SOCK_DGRAM = 2;
const SOCK_NONBLOCK = 0x800;
const SOCK_CLOEXEC = 0x80000;
/** The index of the number of lost packets in the values of SO_MEMINFO, and the number of these values. */
const MEMINFO_DROPS = 8;
const MEMINFO_VALUES = 9;
/** The size of `struct tm`, and the position of `tm_gmtoff` in it, in words of 8 bytes. */
const TM_WORDS = 7;
const TM_GMTOFF = 5;

/** The size of the longest socket address: a port and an IPv6 address, with the fields around them. */
const SOCKET_ADDRESS_BYTES = 28;
/** The descriptor of a new socket is searched below this number. A new descriptor is the lowest one that is free. */
const DESCRIPTORS_MAX = 1024;

/** See {@linkcode keepLibraryOpen}. */
let kept: Library | undefined;

/**
 * Opens the C library once for the whole process, because Deno compiles a wrapper for each function every time, which
 * takes about 2 ms. A library must not call this: Deno would report a leak in the tests of its users.
 * @returns false if the C library cannot be opened.
 */
export function keepLibraryOpen(): boolean {
  kept = open();
  return kept !== undefined;
}

function close(library: Library | undefined): void {
  if (library !== kept) library?.close();
}

function open(): Library | undefined {
  if (kept !== undefined) return kept;
  if (Deno.build.os !== "linux") return undefined;
  for (const path of C_LIBRARIES) {
    if (!isPermitted({ name: "ffi", path })) continue;
    // This fails if this distribution keeps the library elsewhere.
    const library = attempt(() => Deno.dlopen(path, FUNCTIONS));
    if (library !== undefined) return library;
  }
  return undefined;
}

export interface OpenFilesLimit {
  /** How many files the process can open now. */
  readonly now: number;
  /** How many it could open when it was started. */
  readonly before: number;
}

/** Calls `use` with the functions of the C library. Undefined if the library cannot be opened. */
function withLibrary<T>(use: (functions: Library["symbols"]) => T): T | undefined {
  const library = open();
  try {
    return library && use(library.symbols);
  } finally {
    close(library);
  }
}

/** Raises the process's limit of open files as far as the system allows: from the soft limit to the hard one. */
export function raiseOpenFilesLimit(): OpenFilesLimit | undefined {
  return withLibrary(({ prlimit }) => {
    const limits = new BigUint64Array(2);
    if (prlimit(0, RLIMIT_NOFILE, null, limits) !== 0) return undefined;
    const soft = limits[0]!;
    const hard = limits[1]!;
    const isRaised = soft < hard && prlimit(0, RLIMIT_NOFILE, BigUint64Array.of(hard, hard), null) === 0;
    return { now: Number(isRaised ? hard : soft), before: Number(soft) };
  });
}

/**
 * Counts the open files of the process, and reads their limit. Undefined if they cannot be read, also because no file
 * descriptor is left.
 */
export function readOpenFiles(): OpenFiles | undefined {
  return withLibrary(({ prlimit }) => {
    const limits = new BigUint64Array(2);
    if (prlimit(0, RLIMIT_NOFILE, null, limits) !== 0) return undefined;
    // One entry is the open directory itself.
    return attempt(() => ({
      open: [...Deno.readDirSync("/proc/self/fd")].length - 1,
      max: Number(limits[0]),
    }));
  });
}

/** Reads the clock `CLOCK_MONOTONIC`, which all processes of the system share, in microseconds. */
export function systemMonotonicUs(): number | undefined {
  return withLibrary(({ clock_gettime: getTime }) => {
    const time = new BigInt64Array(2);
    if (getTime(CLOCK_MONOTONIC, time) !== 0) return undefined;
    return Number(time[0]! * 1_000_000n + time[1]! / 1_000n);
  });
}

/** How far local time is ahead of UTC at a Unix time. The C library reads the time zone only once. */
export function utcOffsetSeconds(unixSeconds: number): number | undefined {
  return withLibrary(({ localtime_r: localTime }) => {
    const fields = new BigInt64Array(TM_WORDS);
    if (localTime(BigInt64Array.of(BigInt(unixSeconds)), fields) === null) return undefined;
    return Number(fields[TM_GMTOFF]);
  });
}

/** False if a lock on this regular file is free. It does not wait, and does not keep the lock. */
export function isFileLocked(path: string): boolean | undefined {
  return withLibrary(({ open, flock, close }) => {
    const descriptor = open(new TextEncoder().encode(`${path}\0`), O_RDONLY);
    if (descriptor < 0) return undefined;
    const isLocked = flock(descriptor, LOCK_EX | LOCK_NB) !== 0;
    close(descriptor);
    return isLocked;
  });
}

/** Returns the C library's free memory to the system. By itself, it returns only that at the end of its heap. */
export function trimHeap(): void {
  withLibrary(({ malloc_trim: trim }) => trim(0n));
}

/**
 * Makes all further threads share the memory that they free. By itself, the C library gives each thread an arena of its
 * own, which {@linkcode trimHeap} does not shrink. This changes the whole process, so a library must not call it.
 */
export function shareOneArena(): void {
  withLibrary(({ mallopt }) => mallopt(M_ARENA_MAX, 1));
}

/** Makes a thread of Deno's pool wait until the process ends. */
export async function occupyThread(): Promise<void> {
  const library = open();
  // `pause` returns when its thread receives a signal.
  while (library !== undefined) await library.symbols.pause();
}

/** True if this process can call the C library. */
export function hasLibrary(): boolean {
  return withLibrary(() => true) ?? false;
}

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
  const library = open();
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
      close(library);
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
    const library = open();
    if (library === undefined) return undefined;
    const descriptor = descriptorOf(socket.addr as Deno.NetAddr, library.symbols);
    if (descriptor !== undefined) return new ReceiveBuffer(library, descriptor);
    close(library);
    return undefined;
  }

  private constructor(library: Library, descriptor: number) {
    this.#library = library;
    this.#descriptor = descriptor;
  }

  /**
   * Enlarges the buffer. The system cuts the size to its setting `net.core.rmem_max`.
   * @returns the new size in bytes.
   */
  enlarge(bytes: number): number {
    const size = this.#read(SO_RCVBUF, 1)[0]! / 2;
    if (size >= bytes) return size;
    this.#library.symbols.setsockopt(this.#descriptor, SOL_SOCKET, SO_RCVBUF, Int32Array.of(bytes), 4);
    // Linux doubles the size for its own data about each packet, and returns the doubled size.
    return this.#read(SO_RCVBUF, 1)[0]! / 2;
  }

  /** The number of packets that the system has dropped because the buffer was full. */
  get lostPackets(): number {
    return this.#read(SO_MEMINFO, MEMINFO_VALUES)[MEMINFO_DROPS]!;
  }

  /** Ends the use of the C library. Call this method before the socket is closed. */
  release(): void {
    close(this.#library);
  }

  #read(option: number, count: number): Uint32Array<ArrayBuffer> {
    return readOption(this.#library.symbols, this.#descriptor, option, count);
  }
}

/** Reads a socket option that consists of `count` numbers. They are 0 if `descriptor` is no socket. */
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

/** Finds the descriptor of the UDP socket that is bound to an address. Deno does not tell it. */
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
