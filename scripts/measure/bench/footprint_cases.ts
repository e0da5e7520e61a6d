/** Measures memory, start time and file size of our executable and HashiCorp's. */
import { kill, type RunningAgent, sleep } from "../../../tests/lab/agents.ts";
import { injectMembers } from "./inject.ts";
import { memoryKib, timeCommand } from "./measure.ts";
import { type Effort, figure, type Group, type OpenedGroup, type Side } from "./meter.ts";
import { settled, startResponder } from "./responder.ts";
import { startAgent } from "./subjects.ts";

/**
 * The member counts for two otherwise identical agents. The difference in their memory use gives the cost per member.
 */
const FEW = 1_000;
const MANY = 4_000;
/** Maximum wait until an agent has broadcast all members in its list. With 4 000 members, this takes about 50 s. */
const SETTLE_MS_MAX = 90_000;

/** Measures the memory of a lone idle agent, and compares it with a program that does nothing. */
export const REST_GROUP: Group = {
  name: "memory-at-rest",
  roles: ["ours", "peer", "floor"],
  figures: [
    figure("resident memory at rest", "KiB", { of: "floor", ratioMax: 1.3 }, [3, 1]),
    figure("anonymous memory at rest", "KiB", { of: "floor", ratioMax: 1.3 }, [3, 1]),
  ],
  open: async (side, effort) => {
    const process = side.role === "floor" ? startEmpty(side) : await startAgent(side, `${side.network}.5`);
    await sleep(effort.isQuick ? 2_000 : 10_000);
    const meters = (["resident", "anonymous"] as const).map((kind) => ({
      sample: async () => (await memoryKib(process.pid))[kind],
    }));
    return { meters, close: () => process.kill() };
  },
};

function startEmpty(side: Side): Pick<RunningAgent, "pid" | "kill"> {
  const child = new Deno.Command(side.binary, { args: ["stay"], stdin: "null", stdout: "null" }).spawn();
  return {
    pid: child.pid,
    kill: async () => {
      kill(child, "SIGKILL");
      await child.status;
    },
  };
}

/** Creates the meter of a measurement that has one value and needs no cleanup. */
function opened(sample: () => Promise<number>): Promise<OpenedGroup> {
  return Promise.resolve({ meters: [{ sample }], close: () => Promise.resolve() });
}

/** Measures how much memory an agent needs for each member in its list. */
export const MEMBER_GROUP: Group = {
  name: "memory-per-member",
  roles: ["ours", "peer"],
  // One round is not enough: the C library's memory differs by megabytes from start to start.
  figures: [
    figure("anonymous memory per member more", "B", { of: "peer", ratioMax: 2 / 6, enough: 2_000 }, [3, 1]),
  ],
  open: (side, effort) => opened(() => memberSlope(side, effort)),
};

async function memberSlope(side: Side, effort: Effort): Promise<number> {
  const agents: RunningAgent[] = [];
  try {
    const memory = await Promise.all([FEW, MANY].map(async (count, index) => {
      const host = `${side.network}.${6 + index}`;
      const agent = await startAgent(side, host, ["-profile=local"]);
      agents.push(agent);
      const responder = await startResponder();
      await injectMembers(host, count, responder.port);
      if (effort.isQuick) await sleep(5_000);
      else await settled(responder, SETTLE_MS_MAX);
      responder.close();
      return (await memoryKib(agent.pid)).anonymous;
    }));
    return (memory[1]! - memory[0]!) * 1024 / (MANY - FEW);
  } finally {
    await Promise.all(agents.map((agent) => agent.kill()));
  }
}

/** The commands that scripts call in loops. HashiCorp's `query` always waits for its timeout. */
const FREQUENT_COMMANDS = [
  ["members"],
  ["event", "a"],
  ["query", "-timeout=1ms", "a"],
  ["tags", "-set=a=b"],
  ["info"],
];

/** Measures the duration of the frequent commands, and compares it with a program that does nothing. */
export const START_GROUP: Group = {
  name: "start",
  roles: ["ours", "peer", "floor"],
  figures: FREQUENT_COMMANDS.map(([name]) =>
    figure(`\`serf ${name}\` from start to end`, "ms", { of: "floor", ratioMax: 1.7 }, [41, 5])
  ),
  open: async (side) => {
    const host = `${side.network}.8`;
    const agent = side.role === "floor" ? undefined : await startAgent(side, host);
    const meters = FREQUENT_COMMANDS.map(([name, ...args]) => ({
      sample: () => timeCommand(side.binary, [name!, `-rpc-addr=${host}:7373`, ...args]),
    }));
    await meters[0]!.sample();
    return { meters, close: async () => await agent?.kill() };
  },
};

/** Measures the size of the executable, and compares it with a program that does nothing. */
export const SIZE_GROUP: Group = {
  name: "size",
  roles: ["ours", "peer", "floor"],
  figures: [figure("executable", "MB", { of: "floor", plus: 1 })],
  open: (side) => opened(async () => (await Deno.stat(side.binary)).size / 1e6),
};
