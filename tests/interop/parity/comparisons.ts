/** Compares our program with another one, which is HashiCorp's or the released version of ours. */
import { deepEqual, ok } from "../../support/assert.ts";
import { runCommand, type RunningAgent } from "../../lab/agents.ts";
import { type Begin, lists, PATIENT_PROFILE, rttIsKnown, withClusters } from "./clusters.ts";
import * as lines from "./command_lines.ts";
import { type CommandLine, CommandParity } from "./command_runner.ts";
import type { Programs } from "./differences.ts";
import { type AgentCase, differenceOf } from "./start_runner.ts";
import * as starts from "./starts.ts";

/** Fails if there are differences. */
type Compare = (programs: Programs) => Promise<void>;

/** What is compared, and the number of command lines. */
type Comparison = readonly [what: string, lineCount: number, compare: Compare];

export const COMMANDS_ALONE: readonly Comparison[] = [
  alone("usage, help texts and commands that need no agent", lines.DISPATCHER_LINES),
  alone("invalid flags", lines.FLAG_LINES),
  alone("arguments of all commands, without an agent", lines.ARGUMENT_LINES),
  alone("RPC addresses without an agent", lines.ADDRESS_LINES),
];

export const COMMANDS_IN_CLUSTERS: readonly Comparison[] = [
  [
    "members, info, rtt, join, force-leave, tags and monitor in a cluster",
    lines.CLUSTER_LINES.length + lines.FAILED_LINES.length,
    compareMembership,
  ],
  [
    "event, keys and refused queries in a cluster",
    lines.QUESTION_LINES.length + lines.KEY_LINES.length,
    compareQuestions,
  ],
  ["all commands, with an agent that requires a token", lines.TOKEN_LINES.length, compareWithToken],
];

/** The comparisons of starting agents: what is compared, the last byte of the first agent's address, and the agents. */
export const AGENTS: readonly (readonly [what: string, firstHost: number, cases: readonly AgentCase[]])[] = [
  ["invalid flags", 10, starts.BAD_FLAGS],
  ["invalid files", 60, starts.BAD_FILES],
  ["banner, log and merged configuration", 130, starts.GOOD],
  ["signals and reloads", 170, starts.SIGNALS],
  ["the tags file", 190, starts.TAG_FILES],
];

/** The number of agents that run at the same time. */
const PARALLEL = 3;

function alone(what: string, list: readonly CommandLine[]): Comparison {
  return [what, list.length, async (programs) => {
    const parity = new CommandParity(programs, false);
    // These lines do not depend on each other.
    const half = Math.ceil(list.length / 2);
    await Promise.all([list.slice(0, half), list.slice(half)].map((lines) => parity.compare(lines)));
    parity.finish();
  }];
}

function compareMembership(programs: Programs): Promise<void> {
  const { theirs } = programs;
  return withClusters(programs, async (begin) => {
    const a = await begin("a", lines.HOSTS.a, "-tag=role=web", "-tag=old=1");
    await begin(lines.ODD_NAME, lines.HOSTS.b, "-tag=role=db", `-join=${lines.HOSTS.a}`);
    await Promise.all(a.map((agent) => lists(theirs, agent, lines.ODD_NAME, "alive")));
    await Promise.all(a.map((agent) => rttIsKnown(theirs, agent)));
    const parity = new CommandParity(programs);
    await parity.compare(lines.CLUSTER_LINES);
    await addFailedMember(theirs, begin, a);
    await parity.compare(lines.FAILED_LINES);
    parity.finish();
  });
}

/** Starts and kills the member `c`. @param a the agents that must notice both. */
async function addFailedMember(theirs: string, begin: Begin, a: readonly RunningAgent[]): Promise<void> {
  const c = await begin("c", lines.HOSTS.c, `-join=${lines.HOSTS.a}`);
  await Promise.all(a.map((agent) => lists(theirs, agent, "c", "alive")));
  await Promise.all(c.map((agent) => agent.kill()));
  await Promise.all(a.map((agent) => lists(theirs, agent, "c", "failed")));
}

/** Starts two members, of which the first responds to the query `load`. @returns the agents of the first. */
async function beginResponder(theirs: string, begin: Begin, ...args: string[]): Promise<RunningAgent[]> {
  const a = await begin(
    "a",
    lines.HOSTS.a,
    "-tag=role=web",
    "-event-handler=query:load=echo up; echo",
    ...args,
  );
  await begin(lines.ODD_NAME, lines.HOSTS.b, "-tag=role=db", `-join=${lines.HOSTS.a}`, ...args);
  await Promise.all(a.map((agent) => lists(theirs, agent, lines.ODD_NAME, "alive")));
  return a;
}

function compareQuestions(programs: Programs): Promise<void> {
  return withClusters(programs, async (begin) => {
    await beginResponder(programs.theirs, begin, PATIENT_PROFILE);
    await begin("k", lines.HOSTS.keyed, `-encrypt=${lines.KEY}`, PATIENT_PROFILE);
    const parity = new CommandParity(programs);
    await parity.compare([...lines.QUESTION_LINES, ...lines.KEY_LINES]);
    parity.finish();
  });
}

/** Compares the queries that print what arrives before their timeout. Only for the full tier. */
export function compareTimedQueries(programs: Programs): Promise<void> {
  return withClusters(programs, async (begin) => {
    const a = await beginResponder(programs.theirs, begin);
    const parity = new CommandParity(programs);
    await parity.compare(lines.TIMED_LINES);
    await addFailedMember(programs.theirs, begin, a);
    await parity.compare(lines.TIMED_FAILED_LINES);
    parity.finish();
  });
}

function compareWithToken(programs: Programs): Promise<void> {
  return withClusters(programs, async (begin) => {
    const config = await Deno.makeTempFile({ suffix: ".json" });
    await Deno.writeTextFile(config, '{"rpc_auth": "secret"}');
    await begin("a", lines.HOSTS.locked, `-config-file=${config}`);
    await Deno.remove(config);
    const parity = new CommandParity(programs);
    await parity.compare(lines.TOKEN_LINES);
    parity.finish();
  });
}

/** The command `leave` of each program ends the agents of both. */
export function compareLeave(programs: Programs): Promise<void> {
  return withClusters(programs, async (begin) => {
    const outcomes = [];
    for (const program of [programs.theirs, programs.ours]) {
      for (const agent of await begin("a", lines.HOSTS.a)) {
        const result = await runCommand(program, ["leave"], { env: { SERF_RPC_ADDR: agent.rpc } });
        outcomes.push({ ...result, agent: await agent.ended() });
      }
    }
    const wanted = { code: 0, stdout: "Graceful leave complete\n", stderr: "", agent: 0 };
    deepEqual(outcomes, [wanted, wanted, wanted, wanted]);
  });
}

/** Runs all cases with both programs, each at its own address, and fails if there are differences. */
export async function compareStarts(
  programs: Programs,
  firstHost: number,
  cases: readonly AgentCase[],
): Promise<void> {
  const differences: string[] = [];
  let next = 0;
  const work = async () => {
    for (let index = next++; index < cases.length; index = next++) {
      const host = `127.0.40.${firstHost + index}`;
      const difference = await differenceOf(programs, host, cases[index]!);
      if (difference !== undefined) differences.push(difference);
    }
  };
  await Promise.all(Array.from({ length: PARALLEL }, work));
  const text = `${differences.length} of ${cases.length} differ:\n${differences.join("\n=====\n")}`;
  ok(differences.length === 0, text);
}

/** @returns the flags in a help text, with their values, such as `-format=<format>`. */
export function flagsOf(help: string): string[] {
  return Array.from(
    help.matchAll(/^ {2}(-[a-z0-9-]+)(=\S+| <?[a-z]+>?(?:=<?[a-z]+>?)?(?= ))?/gm),
    (match) => match[0].trim(),
  );
}
