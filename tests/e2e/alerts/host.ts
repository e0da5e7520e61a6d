/** A simulated host that runs the whole `serf agent`, with its configuration file and its HTTP server. */
import { Address } from "../../../lib/base/address.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { TransportCounters } from "../../../lib/base/transport_counters.ts";
import { runAgent } from "../../../lib/daemon/run_agent.ts";
import { SignalWatch } from "../../../lib/daemon/signals.ts";
import type { HttpHandler, Platform, SignalName } from "../../../lib/platform/platform.ts";
import type { SimNetwork, SimTransport } from "../../../lib/sim/sim_network.ts";
import { SimProcess } from "../../../lib/sim/sim_process.ts";
import type { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { FakePlatform } from "../../support/fakes/platform.ts";
import { command, HANDSHAKE } from "../../support/rpc_conversation.ts";
import { FakeConnection, FakeListener } from "../../support/fakes/rpc_stream.ts";

// An agent loads these modules on demand. The first `import()` of a module takes real time, and time is virtual here.
await import("../../../lib/checks/service_checks.ts");
await import("../../../lib/agent/diagnosis/agent_diagnosis.ts");
await import("../../../lib/daemon/validate/config_faults.ts");
await import("../../../lib/http/agent_server.ts");

const CONFIG_PATH = "/etc/serf/serf.json";

export class Host {
  readonly address: Address;
  /** The files by path. They outlive the process. */
  readonly disks = new Map<string, SimDisk>();
  /** Decides whether the next run of an event handler fails. */
  handlerFails = (): boolean => false;
  /** If true, runs of event handlers never end. */
  handlerHangs = false;
  /** If true, the command `service-works` fails. */
  serviceFails = false;
  readonly #network: SimNetwork;
  #config: object;
  #starts = 0;
  #run: Run | undefined;

  constructor(readonly name: string, ip: string, network: SimNetwork, config: object) {
    this.address = Address.fromHost(ip, 7946);
    this.#network = network;
    this.#config = { ...config, node_name: name, bind: ip, http_addr: ":7380" };
  }

  /** Changes options in the configuration file. They apply after a start or a SIGHUP. */
  configure(changes: object): void {
    this.#config = { ...this.#config, ...changes };
    this.#run?.platform.files.set(CONFIG_PATH, JSON.stringify(this.#config));
  }

  start(): void {
    this.kill();
    const run = this.#run = this.#boot();
    this.configure({});
    void runAgent({ configPaths: [CONFIG_PATH] }, run.platform, new SignalWatch(run.platform)).then(
      (code) => {
        if (!run.isSignalled) throw new Error(`${this.name} has ended with ${code}:\n${run.platform.output}`);
        if (this.#run === run) this.kill();
      },
    );
  }

  signal(name: SignalName): void {
    this.#run!.isSignalled = true;
    this.#run!.platform.signal(name);
  }

  /** Ends the process as `kill -9` does. */
  kill(): void {
    this.#run?.process.kill();
    this.#run?.transport?.close();
    this.#run = undefined;
  }

  /** Sends a request to the agent. @returns the text of the answer; undefined if no agent listens. */
  async fetch(path: string, body?: object): Promise<string | undefined> {
    const headers = { "content-type": "application/json" };
    const init = body === undefined ? {} : { method: "POST", headers, body: JSON.stringify(body) };
    const response = await this.#run?.serve?.(
      new Request(`http://127.0.0.1${path}`, init),
      () => {},
      "127.0.0.1:1",
    );
    const text = await response?.text();
    if (response?.ok === false) throw new Error(`${this.name}${path}: ${text}`);
    return text;
  }

  /** Runs `serf drain`, or `serf drain -off`. */
  drain(isOn: boolean): void {
    this.#run!.rpc.connect(new FakeConnection()).send(HANDSHAKE, command("drain", 2, !isOn));
  }

  /** Connects an RPC client that asks for all events, and reads none. */
  connectStalledClient(): void {
    const connection = this.#run!.rpc.connect(new FakeConnection());
    connection.isFetching = false;
    connection.send(HANDSHAKE, command("stream", 2, { types: "*" }));
  }

  #boot(): Run {
    const network = this.#network;
    const process = new SimProcess(network.clock);
    // promtool counts its time from the Unix epoch.
    process.wallSkewMs = network.clock.nowMs() - network.clock.wallMs();
    const run: Run = {
      process,
      platform: new FakePlatform({ network }),
      rpc: new FakeListener(),
      isSignalled: false,
    };
    const parts: Partial<Platform> = {
      clock: process,
      random: new SeededRandom(this.#starts++, this.name),
      bindGossip: () => {
        run.transport = network.attach(this.address, process);
        return Promise.resolve(Object.assign(run.transport, { counters: new TransportCounters() }));
      },
      listenStream: () => run.rpc,
      serveHttp: (_host, port, _limits, serve) => {
        run.serve = serve;
        return Promise.resolve({ port, connectionCount: 0, close: () => run.serve = undefined });
      },
      runScript: (script, { env }) => {
        // The shell that checks the configuration has no event.
        if ("SERF_EVENT" in env && this.handlerHangs) return new Promise(() => {});
        const fails = "SERF_EVENT" in env
          ? this.handlerFails()
          : script === "service-works" && this.serviceFails;
        const failure = fails ? "exit status 1" : undefined;
        return Promise.resolve({ failure, inputFailure: undefined });
      },
    };
    Object.assign(run.platform, parts, { disks: this.disks });
    return run;
  }
}

/** One process of the agent. */
interface Run {
  readonly process: SimProcess;
  readonly platform: FakePlatform;
  readonly rpc: FakeListener;
  isSignalled: boolean;
  transport?: SimTransport;
  serve?: HttpHandler | undefined;
}
