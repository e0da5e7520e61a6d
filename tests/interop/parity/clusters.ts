/** Two equal clusters: one of the other program's agents, and one of ours. */
import {
  eventually,
  membersOf,
  PATIENCE_MS,
  runCommand,
  type RunningAgent,
  withAgents,
} from "../../lab/agents.ts";
import { toOurAddresses } from "./command_runner.ts";
import type { Programs } from "./differences.ts";

/** With this profile, the members have 8 s to answer a command for keys. */
export const PATIENT_PROFILE = "-profile=wan";

/** Starts the same agent in both clusters, in the other program's first. */
export type Begin = (name: string, host: string, ...args: string[]) => Promise<RunningAgent[]>;

export function withClusters(programs: Programs, run: (begin: Begin) => Promise<void>): Promise<void> {
  return withAgents((start) =>
    run((name, host, ...args) => {
      const all = ["-profile=local", ...args];
      return Promise.all([
        start({ binary: programs.theirs, name, host, args: all }),
        start({ binary: programs.ours, name, host: toOurAddresses(host), args: all.map(toOurAddresses) }),
      ]);
    })
  );
}

export async function rttIsKnown(theirs: string, agent: RunningAgent): Promise<void> {
  await eventually("the agent has a coordinate of its own", PATIENCE_MS, async () => {
    return (await runCommand(theirs, ["rtt", `-rpc-addr=${agent.rpc}`, agent.name])).code === 0;
  });
}

/**
 * Waits until the agent lists the member with this status. With the profile "local", HashiCorp's agent waits 18 s if the other
 * member does not confirm its suspicion (protocol.md C.7).
 */
export async function lists(
  theirs: string,
  agent: RunningAgent,
  name: string,
  status: string,
): Promise<void> {
  await eventually(`${agent.spec.binary} lists ${name} as ${status}`, PATIENCE_MS, async () => {
    return (await membersOf(theirs, agent.rpc)).find((member) => member.name === name)?.status === status;
  });
}
