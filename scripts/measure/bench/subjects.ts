/**
 * The executables to compare: this project's, HashiCorp's (`peer`), and a program that does nothing (`floor`). The last
 * one shows what the runtime alone costs.
 */
import { ARM64_LINUX } from "../../build/targets.ts";
import { compileExecutable, largePageCompiler, type Program } from "../../build/executable/compile.ts";
import { writeDenoWrapper } from "../../build/executable/deno_wrapper.ts";
import { BuildError, run } from "../../build/executable/run.ts";
import { commandAt, RunningAgent } from "../../../tests/lab/agents.ts";
import { measuredSerf } from "../measured_serf.ts";
import type { Side } from "./meter.ts";

export const AGENT_NAME = "bench";

/**
 * Lists the executables to compare. Each executable has its own range of addresses. Compiles the program that does
 * nothing.
 * @param peer the path of HashiCorp's executable or of another build of ours, if there is one.
 * @param runsWithDeno true to use wrapper scripts that run on this Deno instead of compiled executables.
 */
export async function prepareSides(
  root: string,
  peer: string | undefined,
  runsWithDeno: boolean,
): Promise<Side[]> {
  const { ours, empty } = runsWithDeno ? await writeWrappers(root) : await findExecutables(root);
  const sides: Side[] = [{ role: "ours", binary: ours, isHashicorp: false, network: "127.0.60" }];
  if (peer !== undefined) sides.push(await peerSide(peer));
  sides.push({ role: "floor", binary: empty, isHashicorp: false, network: "127.0.62" });
  return sides;
}

/**
 * Finds out whether the peer is HashiCorp's program or another build of ours, by asking one of its agents for its
 * runtime. The path doesn't tell, and neither does `serf version`.
 */
export async function peerSide(binary: string): Promise<Side> {
  const network = "127.0.61";
  const agent = await startAgent({ binary }, `${network}.1`);
  try {
    const { runtime } = JSON.parse(await commandAt(binary, agent, "info", "-format=json"));
    return { role: "peer", binary, isHashicorp: !runtime.version.startsWith("deno"), network };
  } finally {
    await agent.kill();
  }
}

async function writeEmptyProgram(root: string): Promise<Program> {
  await Deno.mkdir(`${root}/.cache/empty`, { recursive: true });
  const entry = `${root}/.cache/empty/main.js`;
  await Deno.writeTextFile(
    entry,
    "if (Deno.args[0] === 'stay') AbortSignal.timeout(1e9).onabort = () => {};\n",
  );
  return { entry, included: [] };
}

async function findExecutables(root: string): Promise<{ ours: string; empty: string }> {
  const empty = `${root}/.cache/empty/empty`;
  // Compile it every time, because an earlier one may contain another version of the runtime.
  const program = await writeEmptyProgram(root);
  await compileExecutable(root, program, Deno.build.target, empty, true);
  if (Deno.build.target === ARM64_LINUX) await (await largePageCompiler(root))(program, empty);
  return { ours: measuredSerf(root), empty };
}

async function writeWrappers(root: string): Promise<{ ours: string; empty: string }> {
  const directory = `${root}/.cache/with-deno`;
  const build = ["task", "build", "--if-needed", "--run-with-deno", "--output", directory];
  const { ok, text } = await run(root, Deno.execPath(), build);
  if (!ok) throw new BuildError(text);
  await writeDenoWrapper(await writeEmptyProgram(root), `${directory}/empty`);
  return { ours: `${directory}/serf`, empty: `${directory}/empty` };
}

/** Starts an agent that logs errors only. */
export function startAgent(
  side: Pick<Side, "binary">,
  host: string,
  args: readonly string[] = [],
): Promise<RunningAgent> {
  return RunningAgent.start({
    binary: side.binary,
    name: AGENT_NAME,
    host,
    args: ["-log-level=ERR", ...args],
  });
}
