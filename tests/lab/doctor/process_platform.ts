/** The platform of one run of an agent on a simulated machine. A test can pause its process, and kill it. */
import { Address } from "../../../lib/base/address.ts";
import { TransportError } from "../../../lib/base/errors.ts";
import type { Random, Storage } from "../../../lib/base/ports.ts";
import { Timer } from "../../../lib/base/timer_heap.ts";
import { TransportCounters } from "../../../lib/base/transport_counters.ts";
import type {
  GossipTransport,
  ScriptOptions,
  ScriptResult,
  ServiceSockets,
  StreamConnection,
} from "../../../lib/platform/platform.ts";
import type { SimNetwork, SimTransport } from "../../../lib/sim/sim_network.ts";
import { SimProcess } from "../../../lib/sim/sim_process.ts";
import type { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { FakeFiles } from "../platform/fake_files.ts";
import { FakePlatform } from "../platform/fake_platform.ts";

/** The two event handlers that a machine has. */
export const NOTIFY = "/usr/local/bin/notify";
export const DEPLOY = "/usr/local/bin/deploy";
/** The command `explain` of a check. */
export const EXPLAIN = "/usr/local/bin/explain";
export const APP_PORT = 8_080;

export type ScriptEnd = "well" | "failed" | "never";

/** What outlives the process of the agent. */
export class Hardware {
  readonly files = new FakeFiles();
  /** The files that the agent writes, by their paths. */
  readonly disks = new Map<string, SimDisk>();
  /** The IP addresses of each host name. */
  readonly hosts: Record<string, string[]> = {};
  /** The application. Its port is undefined while it is down. */
  readonly app: { port: number | undefined; version: string } = { port: APP_PORT, version: "" };
  /** The payloads of the events for which the handler NOTIFY has begun. */
  readonly notified = new Set<string>();
  /** How the handlers end from now on. */
  notifyEnd: ScriptEnd = "well";
  deployEnd: ScriptEnd = "well";
  /** The time that a deployment takes. */
  deployMs = 1_000;
  /** Returns what the command EXPLAIN prints. */
  explain: () => string = () => "";
  /** By the monotonic clock. */
  bootedMs = -3_600_000;
}

const CLIENT = Address.fromHost("127.0.0.1", 40_000);

export class ProcessPlatform extends FakePlatform {
  readonly process: SimProcess;
  override readonly files: FakeFiles;
  override readonly disks: Map<string, SimDisk>;
  /** Sends a query to the agent's DNS server, and returns the reply. Undefined while there is no server. */
  askDns: ((query: Uint8Array) => Uint8Array | undefined) | undefined = undefined;
  readonly #hardware: Hardware;
  #transport: SimTransport | undefined = undefined;

  constructor(hardware: Hardware, network: SimNetwork, address: Address, random: Random) {
    super({
      network,
      hosts: hardware.hosts,
      interfaces: [{ interfaceName: "eth0", host: address.host, prefixLength: 8 }],
    });
    this.#hardware = hardware;
    this.process = new SimProcess(network.clock);
    this.clock = this.process;
    this.random = random;
    this.files = hardware.files;
    this.disks = hardware.disks;
    this.bootedMs = hardware.bootedMs;
  }

  kill(): void {
    this.process.kill();
    this.#transport?.close();
  }

  override bindGossip(host: string, port: number): Promise<GossipTransport> {
    this.#transport = this.network.attach(Address.fromHost(host, port), this.process);
    return Promise.resolve(Object.assign(this.#transport, { counters: new TransportCounters() }));
  }

  override openStorage(path: string): Promise<Storage> {
    // `files.stat()` must find it. Its content is in `disks`.
    this.files.set(path, "");
    return super.openStorage(path);
  }

  override bindService(host: string, port: number): Promise<ServiceSockets> {
    let reply: Uint8Array | undefined;
    const datagrams: ServiceSockets["datagrams"] = {
      start: (sink) => {
        this.askDns = (query) => {
          reply = undefined;
          sink.onPacket(CLIENT, query);
          return reply;
        };
      },
      send: (_, bytes) => void (reply = bytes.slice()),
      close: () => {},
    };
    const listener = this.listenStream(host, port);
    return Promise.resolve({
      bound: Address.fromHost(host, port),
      listener,
      datagrams,
      overdueYield: () => undefined,
    });
  }

  /** Checks only connect, and close the connection at once. */
  override dialStream(host: string, port: number): Promise<StreamConnection> {
    if (port === this.#hardware.app.port) return Promise.resolve({ close: () => {} } as StreamConnection);
    return Promise.reject(
      new TransportError("refused", `dial tcp ${host}:${port}: connect: connection refused`),
    );
  }

  override listeningPorts(): Promise<ReadonlySet<number>> {
    const { port } = this.#hardware.app;
    return Promise.resolve(new Set(port === undefined ? [] : [port]));
  }

  /** Every other script succeeds at once, and prints nothing. */
  override async runScript(script: string, options: ScriptOptions): Promise<ScriptResult> {
    const { app, notified, notifyEnd, deployEnd, deployMs } = this.#hardware;
    const payload = new TextDecoder().decode(options.input).trim();
    options.onReleased?.();
    if (script === EXPLAIN) return await this.#explain(options);
    if (script === NOTIFY) notified.add(payload);
    const end = script === NOTIFY ? notifyEnd : script === DEPLOY ? deployEnd : "well";
    const lengthMs = end === "never" ? Infinity : script === DEPLOY ? deployMs : 0;
    if (lengthMs > 0 && !await this.#outlasts(lengthMs, options.abort)) return resultOf("signal: terminated");
    if (end === "failed") {
      options.onOutput(new TextEncoder().encode("cannot connect to the database\n"));
      return resultOf("exit status 3");
    }
    if (script === DEPLOY) app.version = payload;
    return resultOf(undefined);
  }

  /** It takes a second, as on a busy host. */
  async #explain({ abort, onOutput }: ScriptOptions): Promise<ScriptResult> {
    if (await this.#outlasts(1_000, abort)) onOutput(new TextEncoder().encode(this.#hardware.explain()));
    return resultOf(undefined);
  }

  /** @returns true after this time; false as soon as the script is killed. */
  #outlasts(lengthMs: number, abort: AbortSignal | undefined): Promise<boolean> {
    return new Promise((resolve) => {
      abort?.addEventListener("abort", () => resolve(false));
      if (lengthMs < Infinity) this.process.arm(new Timer(() => resolve(true)), lengthMs);
    });
  }
}

function resultOf(failure: string | undefined): ScriptResult {
  return { failure, inputFailure: undefined };
}
