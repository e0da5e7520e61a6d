/** One process of the program `serf` in virtual time: an agent or a command. It runs the real command line. */
import { Address } from "../../../../lib/base/address.ts";
import { TransportError } from "../../../../lib/base/errors.ts";
import type { Clock, Random, TransportSink } from "../../../../lib/base/ports.ts";
import { Timer } from "../../../../lib/base/timer_heap.ts";
import { TransportCounters } from "../../../../lib/base/transport_counters.ts";
import { runCli } from "../../../../lib/cli/all_commands.ts";
import type * as ports from "../../../../lib/platform/platform.ts";
import type { SimNetwork } from "../../../../lib/sim/sim_network.ts";
import { SimProcess } from "../../../../lib/sim/sim_process.ts";
import { SimDisk } from "../../../../lib/sim/sim_storage.ts";
import type { LateRequests } from "./late_requests.ts";
import { PipeListener } from "./pipe.ts";
import type { SlowFilePorts } from "./slow_disk.ts";

/** A command prints what its leader does within this time. */
export const POLL_MS = 600;
const DNS_CLIENT = Address.fromHost("127.0.0.1", 40_000);

/** The command line of one version of the program. */
export type Executable = typeof runCli;

/** What a process finds on its host. */
export interface Computer extends Pick<ports.Platform, "findScript" | "killScript"> {
  readonly name: string;
  readonly ip: string;
  readonly network: SimNetwork;
  readonly late: LateRequests;
  readonly random: Random;
  /** A released version, as long as the host has that in place of this one. */
  readonly oldExecutable: Executable | undefined;
  readonly skewMs: number;
  readonly bootedMs: number;
  readonly texts: ReadonlyMap<string, string>;
  readonly disks: Map<string, SimDisk>;
  readonly largeFiles: SlowFilePorts;
  /** The process that listens for RPC. */
  readonly agent: Program | undefined;
  runScript(script: string, options: ports.ScriptOptions): Promise<ports.ScriptResult>;
}

export class Program {
  readonly process: SimProcess;
  /** Resolves with the exit code; with undefined if the process was killed. */
  readonly ended: Promise<number | undefined>;
  /** True if it is of a released version. */
  readonly isOld: boolean;
  /** An exception that the real process would die of. */
  crash: unknown;
  readonly #computer: Computer;
  readonly #onLine: (line: string) => void;
  readonly #end = Promise.withResolvers<number | undefined>();
  readonly #signals = new Map<ports.SignalName, Set<() => void>>();
  readonly #sockets: { close(): void }[] = [];
  #rpc: PipeListener | undefined;
  #dns: Pick<TransportSink, "onPacket"> | undefined;
  #dnsReply: Uint8Array | undefined;
  #onStall = (_stalledMs: number) => {};

  /** @param onLine receives the lines of standard output and standard error. */
  constructor(computer: Computer, args: readonly string[], onLine: (line: string) => void) {
    this.#computer = computer;
    this.#onLine = onLine;
    this.process = new SimProcess(computer.network.clock);
    this.process.wallSkewMs = computer.skewMs;
    this.ended = this.#end.promise;
    this.isOld = computer.oldExecutable !== undefined;
    const run = computer.oldExecutable ?? runCli;
    run(args, this.#platform(args[0] === "agent")).then((code) => this.#exit(code), (error) => {
      if (this.process.alive) this.crash = error;
      this.kill();
    });
  }

  kill(): void {
    this.#exit(undefined);
  }

  /** A signal without a listener ends the process. */
  signal(name: ports.SignalName): void {
    this.#wake(() => {
      const listeners = [...this.#signals.get(name) ?? []];
      if (listeners.length === 0) this.kill();
      for (const listener of listeners) listener();
    });
  }

  /** Like SIGSTOP, and SIGCONT after `durationMs`. */
  pause(durationMs: number): void {
    this.process.arm(new Timer(() => this.#onStall(durationMs)), 0);
    this.process.blockFor(durationMs);
  }

  /** @returns undefined if no DNS server runs. */
  askDns(query: Uint8Array): Uint8Array | undefined {
    this.#dnsReply = undefined;
    if (this.process.alive) this.#dns?.onPacket(DNS_CLIENT, query);
    return this.#dnsReply;
  }

  #exit(code: number | undefined): void {
    this.process.kill();
    this.#rpc?.drop();
    for (const socket of this.#sockets.splice(0)) socket.close();
    this.#end.resolve(code);
  }

  readonly #wake = (work: () => void): void => {
    if (this.process.blocked) this.process.arm(new Timer(work), 0);
    else if (this.process.alive) work();
  };

  /** Gives a result to the process when it runs. */
  #later<T>(work: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      if (!this.process.alive) return;
      Promise.resolve(work()).then((result) => this.#wake(() => resolve(result)), reject);
    });
  }

  /** It has only what agents and commands use in this world. Any other call throws, which counts as a breach. */
  #platform(isAgent: boolean): ports.Platform {
    const computer = this.#computer;
    const platform: Partial<ports.Platform> = {
      ...this.#network(),
      clock: isAgent ? this.process : sluggish(this.process),
      random: computer.random,
      ui: this.#ui(),
      files: filesOf(computer),
      runtime: { os: "linux", arch: "amd64", cpuCount: 2, pid: 77, version: "deno 0.0.0" },
      env: (name) => name === "USER" ? "ci" : undefined,
      hostname: () => computer.name,
      uptimeMs: () => Math.floor((this.process.nowMs() - computer.bootedMs) / 1_000) * 1_000,
      openStorage: (path) => this.#later(() => diskAt(computer.disks, path).open()),
      filePorts: () => this.#later(() => computer.largeFiles),
      openInput: async (path) => await (await this.#later(() => computer.largeFiles)).openInput(path),
      runScript: (script, options) => this.#later(() => computer.runScript(script, options)),
      findScript: (pid) => computer.findScript?.(pid),
      killScript: (pid) => this.#later(() => computer.killScript!(pid)),
      memoryUsage: () => ({ usedBytes: 1_000, residentBytes: 2_000 }),
      memoryRoom: () => ({ machineBytes: Infinity, heapBytes: Infinity }),
      openFiles: () => Promise.resolve({ open: 30, max: 1_024 }),
      listeningPorts: () => Promise.resolve(undefined),
      cpuTimeMs: () => 0,
      collectGarbage() {},
      onSignal: (name, listener) => {
        const listeners = this.#signals.get(name) ?? new Set();
        this.#signals.set(name, listeners.add(listener));
        return () => listeners.delete(listener);
      },
      keepExitStatuses() {},
      onFault() {},
      onStall: (listener) => this.#onStall = listener,
    };
    return platform as ports.Platform;
  }

  #network(): Partial<ports.Platform> {
    const { ip, network } = this.#computer;
    return {
      interfaces: () => [{ interfaceName: "eth0", host: ip, prefixLength: 8 }],
      defaultRoute: () => Promise.resolve({ interfaceName: "eth0", fault: undefined }),
      socketLimits: () => Promise.resolve({ gossipStreams: 1_280, httpClients: 256, rpcClients: 1_024 }),
      resolveHost: (host) => Promise.resolve([host]),
      bindGossip: (host, port) =>
        this.#later(() => {
          const transport = network.attach(Address.fromHost(host, port), this.process);
          this.#sockets.push(transport);
          this.#computer.late.intercept(transport);
          return Object.assign(transport, { counters: new TransportCounters() });
        }),
      listenStream: (_host, port) => this.#rpc = new PipeListener(port, this.#wake),
      dialStream: (host, port) => this.#dial(host, port),
      bindService: (host, port) => Promise.resolve(this.#dnsSockets(Address.fromHost(host, port))),
    };
  }

  #dial(host: string, port: number): Promise<ports.StreamConnection> {
    const { agent } = this.#computer;
    const listener = agent && agent.#rpc;
    if (listener?.port !== port || listener.isClosed || !this.process.alive) {
      const text = `dial tcp ${host}:${port}: connect: connection refused`;
      return Promise.reject(new TransportError("refused", text));
    }
    const connection = listener.connect(this.#wake);
    this.#sockets.push(connection);
    return Promise.resolve(connection);
  }

  #dnsSockets(bound: Address): ports.ServiceSockets {
    return {
      bound,
      listener: new PipeListener(bound.port, this.#wake),
      datagrams: {
        start: (sink) => this.#dns = sink,
        send: (_to, bytes) => this.#dnsReply = bytes.slice(),
        close: () => this.#dns = undefined,
      },
      overdueYield: () => undefined,
    };
  }

  #ui(): ports.Ui {
    const write = (text: string) => {
      if (this.process.alive) text.replace(/\n$/, "").split("\n").forEach((line) => this.#onLine(line));
    };
    return {
      out: write,
      err: write,
      queueOut() {},
      flush: () => Promise.resolve(),
      isOpen: true,
      isTerminal: false,
      isJournal: false,
      size: undefined,
      openScreen: () => () => {},
      exitCode: (code) => code,
    };
  }
}

/** The clock of a command. Its frequent requests for the progress would take a quarter of the time of a seed. */
function sluggish(process: SimProcess): Clock {
  return {
    nowMs: () => process.nowMs(),
    wallMs: () => process.wallMs(),
    arm: (timer, delayMs) => process.arm(timer, Math.max(POLL_MS, delayMs)),
    disarm: (timer) => process.disarm(timer),
  };
}

function diskAt(disks: Map<string, SimDisk>, path: string): SimDisk {
  if (!disks.has(path)) disks.set(path, new SimDisk());
  return disks.get(path)!;
}

/** Files that can only be read, and the handlers' copies, which an agent reads to check a signature. */
function filesOf({ texts, largeFiles }: Computer): ports.Files {
  const files: Partial<ports.Files> = {
    readText(path) {
      if (!texts.has(path)) throw new Error(`open ${path}: no such file or directory`);
      return texts.get(path)!;
    },
    stat: (path) =>
      texts.has(path) ? { isDirectory: false, isFile: true, isWorldReadable: false } : undefined,
    listDirectory: (path) => largeFiles.namesIn(path).map((name) => ({ name, isDirectory: false })),
    writeText: () => Promise.resolve(),
    remove: (path) => Promise.resolve(largeFiles.removeCopy(path)),
    absolutePath: (path) => path,
    refusePipes() {},
    isAllowed: () => true,
    checkLinks: () => Promise.resolve(),
    checkWritable: () => Promise.resolve(),
  };
  return files as ports.Files;
}
