/**
 * Measures the CPU time of an agent for one ping, and for one RPC request, under load: after a warm-up, and with 64
 * requests in flight. low_rate_cases.ts measures an ordinary rate.
 */
import { type RunningAgent, sleep } from "../../../tests/lab/agents.ts";
import { injectMembers } from "./inject.ts";
import { cpuPerOperation, timeCommand } from "./measure.ts";
import { type Effort, type Figure, figure, type Group, type Meter, type OpenedGroup } from "./meter.ts";
import { floodPings, KEY, KEY_FLAG } from "./ping_flood.ts";
import { RpcFlood } from "./rpc_rate.ts";
import { type Responder, startResponder } from "./responder.ts";
import { startAgent } from "./subjects.ts";
import { LIKE_PEER } from "./table.ts";

const PINGS = 40_000;

/** Describes a measurement of CPU time. @param ratioMax the goal: the maximum ratio to HashiCorp's agent. */
function cost(what: string, ratioMax: number): Figure {
  return figure(what, "us", { of: "peer", ratioMax }, [5, 2]);
}

/** How long to measure the agent's idle CPU use, which is subtracted from the results. */
function idleMs({ isQuick }: Effort): number {
  return isQuick ? 200 : 1_000;
}

function pingMeter(agent: RunningAgent, host: string, effort: Effort, key?: Uint8Array): Meter {
  const count = Math.round(PINGS * effort.scale);
  return {
    sample: async () => {
      let answered = 0;
      const cpuMicros = await cpuPerOperation(agent.pid, count, async () => {
        answered = await floodPings(host, "bench", count, key);
      }, idleMs(effort));
      if (answered < count * 0.99) throw new Error(`only ${answered} of ${count} pings were answered`);
      return cpuMicros;
    },
  };
}

/** @returns the measurement of the CPU time that an agent needs for one ping and its ack. */
export function pingGroup(isEncrypted: boolean): Group {
  return {
    name: isEncrypted ? "ping-encrypted" : "ping-plain",
    roles: ["ours", "peer"],
    figures: [
      isEncrypted
        ? cost("CPU for a ping and its ack, encrypted", 40 / 155)
        : cost("CPU for a ping and its ack, plain", 25 / 119),
    ],
    open: async (side, effort) => {
      const host = `${side.network}.${isEncrypted ? 2 : 1}`;
      const agent = await startAgent(side, host, isEncrypted ? [KEY_FLAG] : []);
      const meter = pingMeter(agent, host, effort, isEncrypted ? KEY : undefined);
      await floodPings(host, "bench", Math.round(PINGS * effort.scale), isEncrypted ? KEY : undefined);
      return { meters: [meter], close: () => agent.kill() };
    },
  };
}

/** Sends many RPC requests over one connection, and measures the agent's CPU time for one request. */
class RequestMeter implements Meter {
  #flood: RpcFlood | undefined = undefined;

  constructor(
    readonly agent: RunningAgent,
    readonly command: string,
    readonly count: number,
    readonly effort: Effort,
  ) {}

  async sample(): Promise<number> {
    const size = Math.max(64, Math.round(this.count * this.effort.scale));
    const flood = this.#flood ?? await RpcFlood.connect(this.agent.spec.host, this.command);
    if (this.#flood === undefined) await flood.run(size);
    this.#flood = flood;
    return await cpuPerOperation(this.agent.pid, size, () => flood.run(size), idleMs(this.effort));
  }

  close(): void {
    this.#flood?.close();
  }
}

/**
 * Measures the CPU time of an agent for one RPC request. The `event` command comes last: the agent keeps the events in
 * its memory, and this could change the results of later measurements.
 */
export const REQUEST_GROUP: Group = {
  name: "requests",
  roles: ["ours", "peer"],
  figures: [
    cost("CPU for `members`, 1 member", 1 / 1.5),
    cost("CPU for `stats`", 4 / 7.5),
    cost("CPU for `event`", 8 / 15),
  ],
  open: async (side, effort) => {
    const host = `${side.network}.3`;
    const agent = await startAgent(side, host);
    const meters = [
      new RequestMeter(agent, "members", 200_000, effort),
      new RequestMeter(agent, "stats", 100_000, effort),
      new RequestMeter(agent, "event", 50_000, effort),
    ];
    return closing(meters, agent, undefined);
  },
};

/** Measures `serf members` with 1 001 members, and then the agent's CPU time per `members` request. */
export const LARGE_GROUP: Group = {
  name: "members-1001",
  roles: ["ours", "peer"],
  figures: [
    figure("`serf members` from start to end, 1001 members", "ms", LIKE_PEER, [21, 3]),
    cost("CPU for `members`, 1001 members", 0.3 / 2.4),
  ],
  open: async (side, effort) => {
    const host = `${side.network}.4`;
    const agent = await startAgent(side, host);
    const responder = await startResponder();
    await injectMembers(host, 1_000, responder.port);
    await sleep(1_000);
    const command = { sample: () => timeCommand(side.binary, ["members", `-rpc-addr=${agent.rpc}`]) };
    const { meters, close } = closing([new RequestMeter(agent, "members", 2_000, effort)], agent, responder);
    return { meters: [command, ...meters], close };
  },
};

function closing(
  meters: readonly RequestMeter[],
  agent: RunningAgent,
  responder: Responder | undefined,
): OpenedGroup {
  return {
    meters,
    close: async () => {
      for (const meter of meters) meter.close();
      responder?.close();
      await agent.kill();
    },
  };
}
