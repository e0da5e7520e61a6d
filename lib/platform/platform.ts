/**
 * Defines the interfaces through which the program accesses the operating system. This module contains only types. The
 * entry point builds the real platform (deno_platform.ts or deno_client.ts) and passes it to the commands, while tests
 * supply their own implementations.
 */
import type { Address } from "../base/address.ts";
import type { ServiceSockets, StreamConnection, StreamListener } from "./net/service_sockets.ts";
import type { Clock, Random, TransportSink } from "../base/ports.ts";
import type { TransportCounters } from "../base/transport_counters.ts";
import type { FileInput, FilePorts } from "./files/file_ports.ts";
import type { Files, OpenedStorage, StorageOptions } from "./files/files.ts";
import type { ChannelTransport } from "./net/channel.ts";
import type { ClientStream, TlsOptions } from "./net/client_stream.ts";
import type { Ui } from "./terminal/ui.ts";

export type { DiskEntry, DiskRoom, FileCrypto, FileDisk, FileInput, FilePorts } from "./files/file_ports.ts";
export type { FileFacts, Files, MissingPart, NewFile, StorageOptions } from "./files/files.ts";
export type { Channel, ChannelTransport, FlowControl } from "./net/channel.ts";
export type { ClientStream } from "./net/client_stream.ts";
export type { TerminalSize, Ui } from "./terminal/ui.ts";

export interface InterfaceAddress {
  /** The device, such as `eth0`. */
  readonly interfaceName: string;
  /** On Linux, an IPv4 address can have a label such as `eth0:1`. Floating addresses often have one. */
  readonly label?: string;
  /** An IP literal without a zone such as `%eth0`. */
  readonly host: string;
  /** Length of the network prefix in bits: 0..32 for IPv4, 0..128 for IPv6. */
  readonly prefixLength: number;
}

export interface DefaultRoute {
  /** The interface's name. Undefined when no interface was found. */
  readonly interfaceName: string | undefined;
  /** Why the name may be wrong, such as `ip: permission denied`. Undefined when the name is certain. */
  readonly fault: string | undefined;
}

/** A server of a service, from an SRV record. */
export interface ServiceTarget {
  /** A host name, with or without a trailing dot. */
  readonly host: string;
  readonly port: number;
}

export type { ServiceSockets, StreamConnection, StreamListener };

export interface HttpLimits {
  /**
   * The maximum number of connections. At this limit, a new connection replaces the one that has been idle for the
   * longest time. If no connection is idle, the new one is closed.
   */
  readonly connectionsMax: number;
  /**
   * The timeout for receiving a request. If many connections are waiting for a request, new ones get only one second.
   * The response gets a separate timeout of `timeoutMs`, unless its type is `text/event-stream`.
   */
  readonly timeoutMs: number;
  /**
   * The maximum size of all answers that clients have not read yet, in bytes. At this limit, a new answer disconnects
   * the client with the oldest unread answer.
   */
  readonly unreadBytesMax: number;
}

export interface HttpListener {
  readonly port: number;
  readonly connectionCount: number;
  /** Closes the listener and all connections at once. Idempotent. */
  close(): void;
}

/**
 * Answers one HTTP request. The returned promise must not reject.
 * @param drop closes the connection at once, for example when the client does not read the answer.
 * @param remote `ip:port` of the client, IPv6 in brackets.
 */
export type HttpHandler = (request: Request, drop: () => void, remote: string) => Promise<Response>;

export interface GossipOptions {
  /**
   * Time limit for reading a request on an inbound stream. A second limit of the same length applies to writing the
   * reply. Greater than 0.
   */
  readonly tcpTimeoutMs: number;
  /**
   * Called once, when the system has dropped inbound packets because the receive buffer was full, and a setting of the
   * system keeps the buffer small.
   */
  readonly onPacketsLost?: (loss: PacketLoss) => void;
  /**
   * Called for each packet that the system has refused to send.
   * @param error such as `write udp 10.0.0.2:7946: sendto: operation not permitted`.
   */
  readonly onSendFailed?: (to: Address, error: string) => void;
}

export interface PacketLoss {
  readonly lostPackets: number;
  /** The size of the receive buffer. */
  readonly bufferBytes: number;
  /** The size that the agent has asked for. */
  readonly wantedBytes: number;
}

/** The maximum numbers of sockets. They depend on the process's limit of open files (open_files.ts). */
export interface SocketLimits {
  /** The streams of the gossip transport in one direction, inbound or outbound. */
  readonly gossipStreams: number;
  readonly httpClients: number;
  readonly rpcClients: number;
}

/** A bound gossip transport: UDP and TCP on one port. */
export interface GossipTransport extends ChannelTransport {
  /** The address of the sockets. If port 0 was requested, this address has the port that the system has chosen. */
  readonly bound: Address;
  readonly counters: Readonly<TransportCounters>;
  /** Starts to receive. Passes all packets and requests to `sink`. Call this method only once. */
  start(sink: TransportSink): void;
  /** Rebinds to another IP address. If it throws, nothing has changed. Only the agent's platform implements this. */
  rebind?(host: string): void;
  /**
   * Closes all sockets and streams. After this call, nothing is received, and the results of open exchanges are not
   * reported. An exchange that is opened later fails with an error. Idempotent.
   */
  close(): void;
}

export interface MulticastOptions {
  /** The network interface to use; "" for all interfaces. */
  readonly interfaceName: string;
  readonly port: number;
  /** The IP literals of the multicast groups, one per address family. */
  readonly groups: readonly string[];
}

export interface MulticastListener {
  /** Receives a packet that was sent to a group. `reply` sends bytes to the packet's sender and reports no failures. */
  onPacket(packet: Uint8Array, reply: (bytes: Uint8Array) => void): void;
  /** Called when a group cannot be joined on an interface. Not called again while that lasts. */
  onSkipped(interfaceName: string, group: string, reason: string): void;
}

/**
 * Sends packets to multicast groups, and receives packets from them. A received packet is valid only during the
 * callback.
 */
export interface MulticastLink {
  /**
   * Joins the groups on the host's current interfaces, sends a query to them, and receives answers until the returned
   * function is called.
   *
   * @param bytes must not change until the query ends.
   * @param onAnswer receives each packet that is sent back, from any sender.
   * @param onFailed called at most once, when the query could not be sent to any group.
   * @returns a function that ends the query.
   */
  query(
    bytes: Uint8Array,
    onAnswer: (packet: Uint8Array) => void,
    onFailed: (error: unknown) => void,
  ): () => void;
  /** Leaves the groups. Does not end queries in progress. Idempotent. */
  close(): void;
}

export interface ScriptOptions {
  /** Environment variables, in addition to those of the agent. Values can have any bytes (byte_text.ts) except NUL. */
  readonly env: Readonly<Record<string, string>>;
  /** The complete standard input. Must not change until the script has ended. */
  readonly input: Uint8Array;
  /** Called with each piece of the output, in the order of writing. `chunk` is valid only during the call. */
  onOutput(chunk: Uint8Array): void;
  /** Receives standard error. Without it, `onOutput` also receives that. */
  onErrorOutput?(chunk: Uint8Array): void;
  /**
   * When this signal is aborted, all processes of the script receive SIGTERM, and five seconds later SIGKILL.
   * {@linkcode Platform.runScript} waits for them to exit.
   */
  readonly abort?: AbortSignal;
  /** Called with the process ID of the shell, as soon as it has started. */
  onStart?(pid: number): void;
  /** Called after `onStart`. The shell doesn't run the script until the result has resolved. No effect on Windows. */
  readonly beforeRelease?: ((pid: number) => Promise<unknown> | undefined) | undefined;
  /** Called once the script is sure to run. Until then, it doesn't start if this process is killed. */
  onReleased?(): void;
  /** True to keep the script out of every command line, where `pgrep -f` would find it. No effect on Windows. */
  readonly isUnlisted?: boolean;
}

export interface RunningScript {
  /** Differs between two processes that have had the same ID, even across a reboot. */
  readonly identity: string;
  /** True if this process is in the script's process group. */
  readonly hasStartedAgent: boolean;
}

export interface ScriptResult {
  /** Why the script failed, in Go's words: `exit status 3`, `signal: killed`. Undefined for success. */
  readonly failure: string | undefined;
  /** Why the input could not be written: `write |1: broken pipe`. Undefined for success. */
  readonly inputFailure: string | undefined;
  /**
   * Resolves when the background processes of the script have closed its output. Until then, they can write more.
   * Undefined if the output is closed.
   */
  readonly outputEnd?: Promise<void> | undefined;
  /** The script whose background process had its output closed, because too many others were keeping theirs open. */
  readonly cutOff?: string | undefined;
}

/** Sends datagrams to one server. */
export interface DatagramSender {
  /** Queues a datagram. Losses and errors are not reported. `bytes` must not change until the datagram is sent. */
  send(bytes: Uint8Array): void;
  /** Resolves when all queued datagrams are sent or lost. */
  drained(): Promise<void>;
  /** Closes the socket at once and drops queued datagrams. Idempotent. */
  close(): void;
}

export interface MemoryUsage {
  /** The size of the objects on V8's heap, including garbage that is not collected yet. */
  readonly usedBytes: number;
  readonly residentBytes: number;
}

/** Files and sockets, which share one limit. */
export interface OpenFiles {
  readonly open: number;
  /** How many the process can open. */
  readonly max: number;
}

/** How much more memory the process can use. */
export interface MemoryRoom {
  /** Free memory of the machine. */
  readonly machineBytes: number;
  /** Room for more objects on V8's heap. V8 ends the process when its heap is full. */
  readonly heapBytes: number;
}

/** Information about the process and the machine. */
export interface RuntimeInfo {
  readonly os: string;
  readonly arch: string;
  readonly cpuCount: number;
  readonly pid: number;
  /** The version of the runtime, such as `deno 2.4.2`. */
  readonly version: string;
}

/**
 * The signals for which an agent has a listener. Some listeners do nothing: without a listener, the signal would end
 * the process.
 */
export type SignalName =
  | "SIGINT"
  | "SIGTERM"
  | "SIGHUP"
  | "SIGUSR1"
  | "SIGUSR2"
  | "SIGALRM"
  | "SIGVTALRM"
  | "SIGPROF"
  | "SIGIO"
  | "SIGPWR"
  | "SIGXCPU"
  | "SIGXFSZ";

/**
 * All interfaces to the operating system. Some functions are asynchronous only because their module is loaded at the
 * first use. So commands that do not use these functions start faster.
 */
export interface Platform {
  readonly clock: Clock;
  readonly random: Random;
  readonly ui: Ui;
  readonly files: Files;
  readonly runtime: RuntimeInfo;
  env(name: string): string | undefined;
  /**
   * Reads a secret from standard input. At a terminal, prompts for `what` with echo off, and reads one line.
   * @param isWhole a pipe or file is read to its end, or until this function accepts the text so far, up to 1 MiB.
   * @throws {Error} when the input is too long, or after Ctrl-C.
   */
  readSecretLine(what: string, isWhole: (text: string) => boolean): Promise<string>;
  /** Reads all bytes of a small file; `-` means standard input. @throws {Error} if it is too long. */
  readPayload(path: string): Promise<Uint8Array>;
  /** The operating system's host name. @throws {Error} when the system has no host name. */
  hostname(): string;
  /** The addresses of all interfaces, in the order in which the system lists them. */
  interfaces(): InterfaceAddress[];
  /** True if an interface exists, even without addresses. */
  hasInterface(name: string): boolean;
  defaultRoute(): Promise<DefaultRoute>;
  /**
   * Raises the process's limit of open files as far as possible, and returns the numbers of sockets that the process
   * can use. Only the first call does this. Further calls return the same limits.
   */
  socketLimits(): Promise<SocketLimits>;
  /** The time since the host booted, with a resolution of one second. */
  uptimeMs(): number;
  /** The system's monotonic time in microseconds, which other processes can compare; undefined if it is unknown. */
  systemMonotonicUs(): Promise<number | undefined>;
  /**
   * Resolves a host name to IP literals. IP literals resolve to themselves.
   * @throws {Error} with Go's text: `lookup x: no such host`.
   */
  resolveHost(host: string): Promise<string[]>;
  /**
   * Finds the servers of a service by its SRV records.
   * @param name such as `_serf._tcp.example.com`.
   * @returns at least one server, those with the lowest priority value first.
   * @throws {Error} `lookup _serf._tcp.example.com: no SRV records`.
   */
  resolveService(name: string): Promise<ServiceTarget[]>;
  /**
   * Binds UDP and TCP to one address. `0.0.0.0` also means all IPv6 addresses if the system allows it.
   * @throws {TransportError} `listen tcp 127.0.0.1:7946: bind: address already in use`.
   */
  bindGossip(host: string, port: number, options: GossipOptions): Promise<GossipTransport>;
  /**
   * Opens or creates the file of a snapshot or a history, and reads it.
   * @throws {StorageError} `open PATH: permission denied`.
   */
  openStorage(path: string, options?: StorageOptions): Promise<OpenedStorage>;
  /** For the files that travel with a rollout. */
  filePorts(): Promise<FilePorts>;
  /** Opens a file of `-file`. @param path `-` means standard input. @throws {Error} `open PATH: no such file or directory`. */
  openInput(path: string): Promise<FileInput>;
  /** Deletes temporary directories of rollout files left behind by killed agents. @returns their paths. Never rejects. */
  removeAbandonedFiles?(): Promise<string[]>;
  /** Listens on a TCP port. @throws {TransportError} `listen tcp 127.0.0.1:7373: bind: address already in use`. */
  listenStream(host: string, port: number): StreamListener;
  /** Listens on UDP and TCP. @param host an IP literal. @throws {TransportError} like {@linkcode bindGossip}. */
  bindService(host: string, port: number): Promise<ServiceSockets>;
  /**
   * Starts an HTTP server.
   * @param host an IP literal. @param port 0 lets the system choose.
   * @throws {TransportError} like {@linkcode listenStream}.
   */
  serveHttp(host: string, port: number, limits: HttpLimits, handler: HttpHandler): Promise<HttpListener>;
  /**
   * Connects to a host over TCP.
   * @param host "" means this host.
   * @param timeoutMs does not include the time to resolve the host name.
   * @param canceled ends the attempt to connect, which otherwise keeps the process alive until the time limit.
   * @throws {TransportError} `dial tcp 127.0.0.1:7373: connect: connection refused`.
   */
  dialStream(
    host: string,
    port: number,
    timeoutMs: number,
    canceled?: AbortSignal,
  ): Promise<StreamConnection>;
  /** Starts TLS on a connection from {@linkcode dialStream}. The returned stream ends when the connection is closed. */
  startTls(connection: StreamConnection, options: TlsOptions): Promise<ClientStream>;
  /**
   * Listens on a Unix socket. Replaces the socket file of a process that has ended. Closing the listener removes the
   * file.
   * @param mode the permissions of the file. Clients need the right to write.
   * @throws {TransportError} `listen unix PATH: bind: address already in use`.
   */
  listenUnix(path: string, mode: number): Promise<StreamListener>;
  /**
   * Connects to a Unix socket. Needs no time limit, because the system answers at once.
   * @throws {TransportError} `dial unix PATH: connect: no such file or directory`.
   */
  dialUnix(path: string): Promise<StreamConnection>;
  /**
   * Runs a script with `/bin/sh -c`, in its own process group. Resolves when the shell has ended. Its background
   * processes continue, and their further output is dropped. Rejects with Go's text when the shell cannot be started:
   * `fork/exec /bin/sh: ...`.
   */
  runScript(script: string, options: ScriptOptions): Promise<ScriptResult>;
  /**
   * Looks for a shell by its ID from {@linkcode ScriptOptions.onStart}. Any agent may have started it.
   * @returns undefined if it has exited.
   */
  findScript?(pid: number): RunningScript | undefined;
  /** Kills a script from {@linkcode findScript} like {@linkcode ScriptOptions.abort}, but never this process. */
  killScript?(pid: number): Promise<void>;
  /**
   * Opens a socket that sends to a UDP port.
   * @param hosts IP literals, at least one. Each datagram reaches at most one of them: the first, or on Linux the next one
   *   after a refusal.
   * @throws {TransportError} when no socket can be opened.
   */
  openDatagrams(hosts: readonly string[], port: number): Promise<DatagramSender>;
  /** Connects to a Unix socket, to send datagrams. @throws {TransportError} when nothing listens at `path`. */
  openUnixDatagrams(path: string): Promise<DatagramSender>;
  /**
   * Reads the dashboard's HTML, in UTF-8.
   * @throws {Error} when the program runs from its sources. Only the compiled program has the file.
   */
  readDashboard(): Promise<Uint8Array<ArrayBuffer>>;
  memoryUsage(): MemoryUsage;
  memoryRoom(): MemoryRoom;
  /** Undefined if the OS does not report this. */
  openFiles(): Promise<OpenFiles | undefined>;
  /** The ports of this host's TCP listeners and UDP sockets. Undefined if the OS does not report them. */
  listeningPorts(): Promise<ReadonlySet<number> | undefined>;
  /** CPU time of the process since its start, user and system together, in milliseconds. */
  cpuTimeMs(): number;
  /**
   * Collects all garbage now, if the runtime has the V8 flag `--expose-gc`, and returns free memory to the system.
   * @param isThorough true also compacts the heap.
   */
  collectGarbage(isThorough: boolean): void;
  /**
   * Joins the multicast groups in `options.groups`, on each interface where that is possible.
   * @throws {Error} `No multicast listeners could be started`.
   */
  openMulticast(options: MulticastOptions, listener: MulticastListener): Promise<MulticastLink>;
  /**
   * Calls `listener` each time the process receives the signal `name`. Does nothing if the system has no such signal.
   * A signal that was ignored at startup is delivered too, until its last listener is removed.
   * @returns a function that removes the listener.
   */
  onSignal(name: SignalName, listener: () => void): () => void;
  /**
   * Stops ignoring SIGCHLD, if the process inherited that from its parent. While the signal is ignored, the kernel
   * discards the exit status of every child. This affects the whole process, so the library must not call it.
   */
  keepExitStatuses(): void;
  /**
   * Sets the listener for errors that callbacks of the clock and of the sockets throw. Without a listener, such an
   * error ends the program.
   */
  onFault(listener: (error: unknown) => void): void;
  /**
   * Sets the listener that is called after the process did not run for half a second or more. The process was paused
   * (SIGSTOP, a frozen container) or overloaded. Late timers fire after the call.
   * @param listener receives the delay of the earliest timer, in milliseconds.
   */
  onStall(listener: (stalledMs: number) => void): void;
}

/** The part of the platform for commands that only talk to an agent. It has little code, so they start fast. */
export type ClientPlatform = Pick<
  Platform,
  | "clock"
  | "random"
  | "ui"
  | "files"
  | "runtime"
  | "env"
  | "readSecretLine"
  | "readPayload"
  | "openInput"
  | "dialStream"
  | "dialUnix"
  | "onSignal"
>;
