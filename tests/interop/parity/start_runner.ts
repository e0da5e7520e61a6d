/** Runs `serf agent` with both programs, and compares the output, the exit codes and the files. */
import { RunningChild } from "../../support/running_child.ts";
import { type Programs, undone } from "./differences.ts";
import { untilIdle } from "../../support/threads.ts";

/** One step after the start of an agent. */
export type Step =
  | { readonly signal: Deno.Signal }
  /** Waits until the agent has done what the steps before have caused. */
  | "idle"
  | { readonly run: () => Promise<void> }
  /** Waits until the output has this text. */
  | { readonly until: string }
  | { readonly write: string; readonly text: string }
  | { readonly remove: string }
  /** Runs a command of the other program with the agent's RPC address. */
  | { readonly cli: readonly string[] };

/** One run of an agent. `HOST` in arguments and files means the address of the run in 127.0.0.0/8. */
export interface AgentCase {
  readonly args: readonly string[];
  /** Files in the working directory. A name that ends in `/` is a directory. */
  readonly files?: Readonly<Record<string, string>>;
  /** The steps after the start. An agent that still runs afterwards is terminated. */
  readonly steps?: readonly Step[];
  /** Starts an agent of the other program at another address, which replaces `PEER`. */
  readonly peer?: boolean;
  /** Files to compare after the run. */
  readonly compare?: readonly string[];
}

/** The result of a run. */
export interface AgentOutcome {
  readonly code: number;
  readonly output: string;
}

type Outcomes = Readonly<Record<"theirs" | "ours", AgentOutcome>>;

const READY_TEXT = "Log data will now stream in";
const END_TEXT = "agent: shutdown complete";

/** Runs the same agent twice, the other program's first. */
export async function runBoth(
  programs: Programs,
  host: string,
  agentCase: AgentCase,
): Promise<Outcomes> {
  return {
    theirs: await runAgentCase("theirs", programs, host, agentCase),
    ours: await runAgentCase("ours", programs, host, agentCase),
  };
}

/** Runs the same agent with both programs. @returns the difference, or undefined. */
export async function differenceOf(
  programs: Programs,
  host: string,
  agentCase: AgentCase,
): Promise<string | undefined> {
  const difference = differenceBetween(await runBoth(programs, host, agentCase));
  if (difference === undefined) return undefined;
  return `serf agent ${agentCase.args.join(" ")}\n${JSON.stringify(agentCase.files ?? {})}\n${difference}`;
}

/** @returns both outcomes as text, or undefined if they are equal. */
export function differenceBetween({ theirs, ours }: Outcomes): string | undefined {
  const [wanted, got] = [theirs, ours].map(({ code, output }) => `exit ${code}\n${output}`);
  return wanted === got ? undefined : `--- theirs\n${wanted}\n--- ours\n${got}`;
}

/** @param whose the program that runs the agent. Peers and commands are always those of the other program. */
export async function runAgentCase(
  whose: "ours" | "theirs",
  programs: Programs,
  host: string,
  agentCase: AgentCase,
): Promise<AgentOutcome> {
  const { theirs, differences } = programs;
  const directory = await Deno.makeTempDir({ prefix: "serf-parity-" });
  const peerHost = neighbourOf(host);
  const fill = (text: string) => text.replaceAll("HOST", host).replaceAll("PEER", peerHost);
  let peer: RunningChild | undefined;
  try {
    for (const [name, text] of Object.entries(agentCase.files ?? {})) {
      if (name.endsWith("/")) await Deno.mkdir(`${directory}/${name}`, { recursive: true });
      else await writePrivately(`${directory}/${name}`, fill(text));
    }
    if (agentCase.peer) {
      const args = ["agent", "-node=peer", `-bind=${peerHost}:7946`, `-rpc-addr=${peerHost}:7373`];
      peer = new RunningChild(theirs, args, directory);
      await peer.until(READY_TEXT);
    }
    const child = new RunningChild(programs[whose], ["agent", ...agentCase.args.map(fill)], directory);
    const code = await lead(
      child,
      agentCase.steps ?? [],
      (step) => act(step, child, directory, theirs, host, fill),
    );
    let output = undone(child.stdout, differences.starts);
    for (const name of agentCase.compare ?? []) {
      output += `--- ${name}\n${readOrNot(`${directory}/${name}`)}\n`;
    }
    return { code, output };
  } finally {
    await peer?.kill();
    await Deno.remove(directory, { recursive: true });
  }
}

/** Runs an agent from its start to its exit. */
async function lead(
  child: RunningChild,
  steps: readonly Step[],
  act: (step: Step) => Promise<void>,
): Promise<number> {
  const isRunning = await child.until(READY_TEXT);
  if (isRunning) {
    // HashiCorp's agent begins to handle signals after its log has begun.
    await untilIdle(child.pid);
    for (const step of steps) await act(step);
    if (!child.stdout.includes(END_TEXT)) child.signal("SIGTERM");
  }
  return await child.ended();
}

async function act(
  step: Step,
  child: RunningChild,
  directory: string,
  theirs: string,
  host: string,
  fill: (text: string) => string,
): Promise<void> {
  if (step === "idle") await untilIdle(child.pid);
  else if ("run" in step) await step.run();
  else if ("signal" in step) child.signal(step.signal);
  else if ("until" in step) await child.until(step.until);
  else if ("write" in step) await writePrivately(`${directory}/${step.write}`, fill(step.text));
  else if ("remove" in step) await Deno.remove(`${directory}/${step.remove}`);
  else {
    const [command, ...args] = step.cli.map(fill);
    const cli = new RunningChild(theirs, [command!, `-rpc-addr=${host}:7373`, ...args], directory);
    await cli.ended();
  }
}

/** Writes a file that only this user can read. Otherwise our agent would print a warning about files with secrets. */
async function writePrivately(path: string, text: string): Promise<void> {
  await Deno.writeTextFile(path, text, { mode: 0o600 });
}

/** Returns an address in the same range that no other run uses. */
function neighbourOf(host: string): string {
  return host.replace(/\d+$/, (last) => String((Number(last) + 100) % 245 + 5));
}

function readOrNot(path: string): string {
  try {
    return Deno.readTextFileSync(path);
  } catch {
    return "(none)";
  }
}
