/**
 * Times the commands that send, list and roll back secrets, in a cluster whose hosts each have their own `.env`. A peer
 * must be version 3.0.0 or later.
 */
import { randomBytes } from "node:crypto";
import { BenchCluster } from "./cluster.ts";
import { timeCommand } from "./measure.ts";
import { withFilesHandler } from "./files_handler.ts";
import { figure, type Group } from "./meter.ts";
import type { Goal } from "./table.ts";

const COMMAND = "/bin/true";
const HTTP_PORT = 7380;
/** A rotation's time can vary by 40 % between runs, so repeat a run that misses this goal. */
const GOAL: Goal = { of: "peer", ratioMax: 1.2 };
const CASES = [
  "a rotation on one host",
  "serf deployed",
  "serf deployed -history -format=json",
  "GET /v1/deployed",
  "serf doctor",
  "a new version",
  "a new version and its rollback",
] as const;

/** @param rotations how many secrets are sent before the measurements, to each host in turn. */
export function secretGroup(hosts: number, rotations: number): Group {
  return {
    name: `secrets-${hosts}`,
    roles: ["ours", "peer"],
    figures: CASES.map((what) =>
      figure(`${what}, with ${hosts} hosts and ${rotations} rotations`, "ms", GOAL, [7, 3])
    ),
    open: async (side) => {
      const directory = await Deno.makeTempDir();
      await Deno.writeTextFile(`${directory}/config.json`, JSON.stringify(withFilesHandler(COMMAND)));
      const cluster = await BenchCluster.start(side, 0, [`-config-file=${directory}/config.json`]);
      const close = async () => {
        await cluster.stop();
        await Deno.remove(directory, { recursive: true });
      };
      try {
        await cluster.startAgent(0, [`-http-addr=${side.network}.11:${HTTP_PORT}`]);
        for (let index = 1; index < hosts; index++) await cluster.startAgent(index);
        const operator = new Operator(cluster, directory);
        await operator.deploy();
        for (let count = 0; count < rotations; count++) await operator.rotate();
        const samples = operator.samples();
        return { meters: CASES.map((what) => ({ sample: samples[what] })), close };
      } catch (error) {
        await close();
        throw error;
      }
    },
  };
}

/** Each method returns its run time in milliseconds. */
class Operator {
  #version = 0;
  #rotations = 0;

  constructor(readonly cluster: BenchCluster, readonly directory: string) {}

  samples(): Record<typeof CASES[number], () => Promise<number>> {
    return {
      "a rotation on one host": () => this.rotate(),
      "serf deployed": () => this.#serf("deployed"),
      "serf deployed -history -format=json": () =>
        this.#serf("deployed", "-history", "-format=json", "deploy"),
      "GET /v1/deployed": () => this.#get("deployed"),
      "serf doctor": () => this.#serf("doctor"),
      "a new version": () => this.deploy(),
      "a new version and its rollback": async () =>
        await this.deploy() + await this.#serf("rollback", "-observe=0", "-batch=100%", "deploy"),
    };
  }

  deploy(): Promise<number> {
    return this.#rollOut("app", `v${++this.#version}`, "-batch=100%");
  }

  rotate(): Promise<number> {
    const { agents } = this.cluster;
    return this.#rollOut(
      ".env",
      `v${this.#version}`,
      `-node=${agents[this.#rotations++ % agents.length]!.name}`,
    );
  }

  async #rollOut(file: string, version: string, option: string): Promise<number> {
    const path = `${this.directory}/${file}`;
    await Deno.writeTextFile(path, `KEY=${randomBytes(500).toString("hex")}\n`);
    return await this.#serf("rollout", "-observe=0", option, `-file=${path}`, "deploy", version);
  }

  #serf(command: string, ...args: string[]): Promise<number> {
    const { side, agents } = this.cluster;
    return timeCommand(side.binary, [command, `-rpc-addr=${agents[0]!.rpc}`, ...args]);
  }

  async #get(path: string): Promise<number> {
    const startMs = performance.now();
    const response = await fetch(`http://${this.cluster.side.network}.11:${HTTP_PORT}/v1/${path}`);
    const text = await response.text();
    if (!response.ok) throw new Error(`GET /v1/${path} failed: ${text}`);
    return performance.now() - startMs;
  }
}
