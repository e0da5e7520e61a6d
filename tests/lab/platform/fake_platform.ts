/** The agent's platform in memory: files, interfaces, names and signals. Gossip uses the simulated network. */
import type { Clock, Random, Storage } from "../../../lib/base/ports.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import type {
  DatagramSender,
  DefaultRoute,
  FileInput,
  GossipOptions,
  GossipTransport,
  HttpListener,
  InterfaceAddress,
  MemoryRoom,
  MemoryUsage,
  MulticastLink,
  OpenFiles,
  Platform,
  RuntimeInfo,
  ScriptOptions,
  ScriptResult,
  ServiceSockets,
  ServiceTarget,
  SignalName,
  SocketLimits,
  StreamConnection,
  StreamListener,
  Ui,
} from "../../../lib/platform/platform.ts";
import { TransportCounters } from "../../../lib/base/transport_counters.ts";
import { Address, joinHostPort } from "../../../lib/base/address.ts";
import { ListenError, StorageError, TransportError } from "../../../lib/base/errors.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimNetwork } from "../../../lib/sim/sim_network.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { MemoryFilePorts } from "../transfer/memory_disk.ts";
import { FakeFiles } from "./fake_files.ts";
// An RPC client loads these on demand, which would take real time.
import "../../../lib/rpc/json_result.ts";
import "../../../lib/history/schema.ts";

/** What a {@linkcode FakePlatform} contains. */
export interface FakeWorld {
  files?: Record<string, string>;
  interfaces?: InterfaceAddress[];
  /** Interfaces that have no addresses. */
  bareInterfaces?: string[];
  defaultInterface?: string;
  /** The reason why the default route could not be read, so that `defaultInterface` is only a guess. */
  routeFault?: string;
  /** The IP addresses of each host name. */
  hosts?: Record<string, string[]>;
  /** The servers of each SRV name. */
  services?: Record<string, ServiceTarget[]>;
  env?: Record<string, string>;
  /** undefined: the host has no name. */
  hostname?: string | undefined;
  /** The platforms of one test can share a network. They use its clock. */
  network?: SimNetwork;
  /** Endpoints (`host:port`) that are in use. To bind them fails. */
  taken?: string[];
}

/** A script that runs until the test ends it. */
export interface FakeScript {
  readonly text: string;
  readonly env: Readonly<Record<string, string>>;
  readonly input: string;
  print(output: string | Uint8Array): void;
  /** @param outputEnd resolves when background processes of the script have closed its output. */
  end(failure?: string, inputFailure?: string, outputEnd?: Promise<void>): void;
}

/** The address that is bound for 0.0.0.0, because the simulated network has no interfaces. */
const WILDCARD_HOST = "10.0.0.9";
/** The port that is bound for port 0. */
const FIRST_PORT = 40_001;

/** Uses no resources of the operating system. */
export class FakePlatform implements Platform {
  /** As in a test network, `emit` does not wait. A test that lets the time pass for it can turn this off. */
  isTimeVirtual = true;
  readonly network: SimNetwork;
  readonly simClock: SimClock;
  clock: Clock;
  random: Random = new SeededRandom(1, "platform");
  readonly files: FakeFiles;
  readonly runtime: RuntimeInfo = { os: "linux", arch: "amd64", cpuCount: 2, pid: 77, version: "deno 0.0.0" };
  /** Everything that was written to standard output. */
  output = "";
  /** Everything that was written to standard error. */
  errors = "";
  readonly ui: Ui = {
    out: (text) => void (this.output += text),
    err: (text) => void (this.errors += text),
    queueOut: () => {},
    flush: () => Promise.resolve(),
    isOpen: true,
    isTerminal: false,
    isJournal: false,
    size: undefined,
    openScreen: () => () => {},
    exitCode: (code: number) => code,
  };
  readonly #world: FakeWorld;
  readonly #listeners = new Map<SignalName, Set<() => void>>();

  constructor(world: FakeWorld = {}) {
    this.#world = { hostname: "host", ...world };
    this.files = new FakeFiles(world.files);
    this.network = world.network ?? new SimNetwork(new SimClock(), 1);
    this.simClock = this.network.clock;
    this.clock = this.simClock;
  }

  /** Sends a signal. @returns the number of listeners. */
  signal(name: SignalName): number {
    const listeners = [...this.#listeners.get(name) ?? []];
    for (const listener of listeners) listener();
    return listeners.length;
  }

  /** The variables of {@linkcode FakeWorld.env}. A test can change them. */
  get environment(): Record<string, string> {
    return this.#world.env ??= {};
  }

  readonly env = (name: string): string | undefined => this.environment[name];

  readSecretLine(): Promise<string> {
    return Promise.reject(new Error("this world has no standard input"));
  }

  readPayload(): Promise<Uint8Array> {
    return Promise.reject(new Error("this world has no standard input"));
  }

  // Properties, as in the real platform: copies of the platform also have them.
  hostname = (): string => {
    if (this.#world.hostname === undefined) throw new Error("no name");
    return this.#world.hostname;
  };

  interfaces = (): InterfaceAddress[] => this.#world.interfaces ?? [];

  hasInterface = (name: string): boolean =>
    this.#world.bareInterfaces?.includes(name) === true ||
    this.interfaces().some((entry) => entry.interfaceName === name || entry.label === name);

  defaultRoute(): Promise<DefaultRoute> {
    const { defaultInterface, routeFault } = this.#world;
    return Promise.resolve({ interfaceName: defaultInterface, fault: routeFault });
  }

  socketLimits(): Promise<SocketLimits> {
    return Promise.resolve({ gossipStreams: 1280, httpClients: 256, rpcClients: 1024 });
  }

  /** When the host has booted, by the monotonic clock. */
  bootedMs = -3_600_000;

  uptimeMs(): number {
    return Math.floor((this.simClock.nowMs() - this.bootedMs) / 1_000) * 1_000;
  }

  systemMonotonicUs(): Promise<number | undefined> {
    return Promise.resolve(this.simClock.nowMs() * 1_000);
  }

  resolveHost(host: string): Promise<string[]> {
    const found = this.#world.hosts?.[host];
    return found === undefined
      ? Promise.reject(new Error(`lookup ${host}: no such host`))
      : Promise.resolve(found);
  }

  resolveService(name: string): Promise<ServiceTarget[]> {
    const found = this.#world.services?.[name];
    return found === undefined
      ? Promise.reject(new Error(`lookup ${name}: no SRV records`))
      : Promise.resolve(found);
  }

  /** The options of the gossip transport that was bound last. */
  gossipOptions: GossipOptions | undefined = undefined;
  /** The number of open stream listeners. */
  openListeners = 0;

  bindGossip(host: string, port: number, options: GossipOptions): Promise<GossipTransport> {
    const taken = this.#takenError("tcp", host, port);
    if (taken !== undefined) return Promise.reject(taken);
    this.gossipOptions = options;
    const address = Address.fromHost(
      host === "0.0.0.0" ? WILDCARD_HOST : host,
      port === 0 ? FIRST_PORT : port,
    );
    return Promise.resolve(
      Object.assign(this.network.attach(address), { counters: new TransportCounters() }),
    );
  }

  /** The disk of each snapshot, by the snapshot's path. */
  readonly disks = new Map<string, SimDisk>();

  openStorage(path: string): Promise<Storage> {
    if (path.startsWith("/none/")) {
      return Promise.reject(new StorageError(`open ${path}: no such file or directory`));
    }
    const disk = this.disks.get(path) ?? new SimDisk();
    this.disks.set(path, disk);
    return Promise.resolve(disk.open());
  }

  readonly largeFiles = new MemoryFilePorts((path) => void this.files.ownDirectory(path));
  readonly filePorts = (): Promise<MemoryFilePorts> => Promise.resolve(this.largeFiles);
  readonly openInput = (path: string): Promise<FileInput> => this.largeFiles.openInput(path);

  /** Accepts no requests. */
  serveHttp(host: string, port: number): Promise<HttpListener> {
    const { close } = this.listenStream(host, port);
    return Promise.resolve({ port, connectionCount: 0, close });
  }

  readDashboard(): Promise<Uint8Array<ArrayBuffer>> {
    return Promise.resolve(new Uint8Array());
  }

  listenStream(host: string, port: number): StreamListener {
    const taken = this.#takenError("tcp", host, port);
    if (taken !== undefined) throw taken;
    const { promise, resolve } = Promise.withResolvers<null>();
    this.openListeners++;
    let open = true;
    const close = () => {
      if (open) this.openListeners--;
      open = false;
      resolve(null);
    };
    return { port, accept: () => promise, close };
  }

  /** The modes of the open Unix sockets, by path. */
  readonly unixSockets = new Map<string, number>();

  listenUnix(path: string, mode: number): Promise<StreamListener> {
    const { promise, resolve } = Promise.withResolvers<null>();
    this.unixSockets.set(path, mode);
    const close = () => {
      this.unixSockets.delete(path);
      resolve(null);
    };
    return Promise.resolve({ port: 0, accept: () => promise, close });
  }

  #takenError(protocol: "tcp" | "udp", host: string, port: number): TransportError | undefined {
    const endpoint = joinHostPort(host, port);
    return this.#world.taken?.includes(endpoint) === true
      ? new ListenError(protocol, true, `listen ${protocol} ${endpoint}: bind: address already in use`)
      : undefined;
  }

  dialStream(_host: string, _port: number): Promise<StreamConnection> {
    return Promise.reject(new Error("this world has no streams"));
  }

  startTls(): Promise<StreamConnection> {
    return this.dialStream("", 0);
  }

  dialUnix(): Promise<StreamConnection> {
    return this.dialStream("", 0);
  }

  /** The running scripts, in the order of their start. */
  readonly scripts: FakeScript[] = [];
  /** If set, no script can be started, and this is the error. */
  shellFault: Error | undefined = undefined;
  bindService(_host: string, _port: number): Promise<ServiceSockets> {
    return Promise.reject(new Error("this world has no DNS"));
  }

  openMulticast(): Promise<MulticastLink> {
    return Promise.reject(new Error("No multicast listeners could be started"));
  }

  runScript(text: string, options: ScriptOptions): Promise<ScriptResult> {
    if (this.shellFault !== undefined) return Promise.reject(this.shellFault);
    options.onReleased?.();
    const { promise, resolve } = Promise.withResolvers<ScriptResult>();
    const script = {
      text,
      env: options.env,
      input: new TextDecoder().decode(options.input),
      print: (output: string | Uint8Array) => {
        options.onOutput(typeof output === "string" ? new TextEncoder().encode(output) : output);
      },
      printError: (text: string) => {
        (options.onErrorOutput ?? options.onOutput)(new TextEncoder().encode(text));
      },
      end: (failure?: string, inputFailure?: string, outputEnd?: Promise<void>) => {
        this.scripts.splice(this.scripts.indexOf(script), 1);
        resolve({ failure, inputFailure, outputEnd });
      },
    };
    this.scripts.push(script);
    options.abort?.addEventListener("abort", () => script.end("signal: terminated"));
    return promise;
  }

  /** The datagrams that were sent to each `host:port` or path. A destination exists if the test adds it here. */
  readonly datagrams = new Map<string, string[]>();

  openDatagrams(hosts: readonly string[], port: number): Promise<DatagramSender> {
    const addresses = hosts.map((host) => joinHostPort(host, port));
    return this.openUnixDatagrams(addresses.find((address) => this.datagrams.has(address)) ?? addresses[0]!);
  }

  openUnixDatagrams(path: string): Promise<DatagramSender> {
    const received = this.datagrams.get(path);
    if (received === undefined) {
      return Promise.reject(new TransportError("local", `dial ${path}: nobody there`));
    }
    let isOpen = true;
    return Promise.resolve({
      send: (bytes) => void (isOpen && received.push(new TextDecoder().decode(bytes))),
      drained: () => Promise.resolve(),
      close: () => void (isOpen = false),
    });
  }

  room: MemoryRoom = { machineBytes: Infinity, heapBytes: Infinity };

  memoryUsage(): MemoryUsage {
    return { usedBytes: 1_000, residentBytes: 2_000 };
  }

  memoryRoom(): MemoryRoom {
    return this.room;
  }

  openFiles(): Promise<OpenFiles | undefined> {
    return Promise.resolve({ open: 30, max: 1_024 });
  }

  /** Undefined for a system that does not list its sockets. */
  ports: Set<number> | undefined = undefined;

  listeningPorts(): Promise<ReadonlySet<number> | undefined> {
    return Promise.resolve(this.ports);
  }

  cpuTimeMs(): number {
    return 0;
  }

  collectGarbage(): void {}

  onSignal(name: SignalName, listener: () => void): () => void {
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners.add(listener));
    return () => listeners.delete(listener);
  }

  keepExitStatuses(): void {}

  /** Reports an unexpected error, as if the callback of a timer or a socket had thrown it. */
  fault: (error: unknown) => void = () => {};

  onFault(listener: (error: unknown) => void): void {
    this.fault = listener;
  }

  /** Reports that the process did not run for `stalledMs`. */
  stall: (stalledMs: number) => void = () => {};

  onStall(listener: (stalledMs: number) => void): void {
    this.stall = listener;
  }
}

/** Advances the virtual clock until `promise` settles. Fails after `limitMs`. */
export async function inTime<T>(platform: FakePlatform, promise: Promise<T>, limitMs = 20_000): Promise<T> {
  let isSettled = false;
  const settled = promise.finally(() => isSettled = true);
  settled.catch(() => {});
  await settle();
  for (let ms = 0; ms < limitMs && !isSettled; ms += 50) {
    platform.simClock.runFor(50);
    await settle();
  }
  if (!isSettled) throw new Error(`not settled within ${limitMs} ms`);
  return await settled;
}

/** Advances the virtual clock in steps, and runs the callbacks of settled promises after each step. */
export async function pass(platform: FakePlatform, ms: number): Promise<void> {
  await settle();
  for (let left = ms; left > 0; left -= 50) {
    platform.simClock.runFor(Math.min(50, left));
    await settle();
  }
}

/** Runs the callbacks of all settled promises. */
export async function settle(): Promise<void> {
  for (let i = 0; i < 50; i++) await null;
}
