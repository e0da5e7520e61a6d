/** Simulated agents whose `/metrics` are read at a fixed interval, as Prometheus does. */
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimNetwork } from "../../../lib/sim/sim_network.ts";
import { settle } from "../../support/fakes/platform.ts";
import { Host } from "./host.ts";

export const SECOND = 1_000;
export const MINUTE = 60_000;
export const SCRAPE_MS = 30 * SECOND;
/** The agents start this late, so that the time 0, which means never, is long ago. */
const BEGIN_MS = 60 * MINUTE;
/** The promises of the agents continue after each step. */
const STEP_MS = 250;

/** The options of all hosts, as service.md and monitoring.md recommend them. */
const CONFIG = {
  encrypt_key: btoa("0123456789abcdef"),
  retry_join: ["127.0.1.1", "127.0.1.2"],
  snapshot_path: "/var/lib/serf/snapshot",
  history_path: "/var/lib/serf/history",
  event_handlers: ["user:deploy=deploy.sh"],
  log_level: "err",
};

export class ScrapedCluster {
  readonly network = new SimNetwork(new SimClock(), 1);
  readonly a = this.#host("a", 1);
  readonly b = this.#host("b", 2);
  readonly c = this.#host("c", 3);
  readonly hosts = [this.a, this.b, this.c] as const;
  /** The values of each series, such as `up{instance="a",job="serf"}`, by the number of the scrape. */
  readonly series = new Map<string, string[]>();
  readonly #isWanted: (metric: string) => boolean;

  constructor(isWanted: (metric: string) => boolean) {
    this.#isWanted = isWanted;
    this.network.clock.runFor(BEGIN_MS);
  }

  get nowMs(): number {
    return this.network.clock.nowMs();
  }

  /** Starts all agents, and lets them form a cluster. @param changes options for all hosts. */
  async start(changes: object = {}): Promise<void> {
    for (const host of this.hosts) {
      host.configure(changes);
      host.start();
      // Even a module that is loaded takes a turn of the event loop.
      await new Promise((resolve) => setTimeout(resolve, 0));
    }
    await this.run(2 * MINUTE);
  }

  /** Lets virtual time pass. @param lengthMs a multiple of 250. */
  async run(lengthMs: number): Promise<void> {
    // Starting an agent takes more promise callbacks than `settle` waits for. In a real process, no packet can arrive
    // between them.
    await new Promise(setImmediate);
    for (let leftMs = lengthMs; leftMs > 0; leftMs -= STEP_MS) {
      this.network.clock.runFor(STEP_MS);
      const nowMs = Math.round(this.nowMs);
      if (nowMs % SCRAPE_MS === 0) this.hosts.forEach((host) => void this.#scrape(host, nowMs / SCRAPE_MS));
      await (nowMs % (5 * SECOND) === 0 ? new Promise(setImmediate) : settle());
    }
  }

  /** Calls `action` with 0, 1 and so on. After each call, `intervalMs` pass. */
  async repeat(times: number, intervalMs: number, action: (round: number) => unknown): Promise<void> {
    for (let round = 0; round < times; round++) {
      await action(round);
      await this.run(intervalMs);
    }
  }

  /** Does not wait for the answer, which comes only when time passes. */
  async sendEvent(name: string, payload = ""): Promise<void> {
    void this.a.fetch("/v1/events", { name, payload: btoa(payload), coalesce: false });
    await settle();
  }

  #host(name: string, number: number): Host {
    return new Host(name, `127.0.1.${number}`, this.network, CONFIG);
  }

  async #scrape(host: Host, index: number): Promise<void> {
    const text = await host.fetch("/metrics");
    const samples = `${text ?? ""}up ${Number(text !== undefined)}`.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm);
    for (const [, metric, labels, value] of samples) {
      if (!this.#isWanted(metric!)) continue;
      const name = `${metric}{${labels === undefined ? "" : `${labels},`}instance="${host.name}",job="serf"}`;
      const values = this.series.get(name) ?? [];
      this.series.set(name, values);
      values[index] = value!;
    }
  }
}
