/**
 * The executables to compare: this project's, HashiCorp's (`peer`), and a program that does nothing (`floor`). The last
 * one shows what the runtime alone costs.
 */
import { compileExecutable } from "../executable/compile.ts";
import { isFresh } from "../freshness.ts";
import { RunningAgent } from "../../lab/agents.ts";
import type { Side } from "./meter.ts";

export const AGENT_NAME = "bench";

/**
 * Lists the executables to compare. Each executable has its own range of addresses. Compiles the program that does
 * nothing, if necessary.
 * @param peer the path of HashiCorp's executable, if there is one.
 */
export async function prepareSides(root: string, peer: string | undefined): Promise<Side[]> {
  const sides: Side[] = [{ role: "ours", binary: `${root}/dist/serf`, network: "127.0.60" }];
  if (peer !== undefined) sides.push({ role: "peer", binary: peer, network: "127.0.61" });
  sides.push({ role: "floor", binary: await compileEmpty(root), network: "127.0.62" });
  return sides;
}

async function compileEmpty(root: string): Promise<string> {
  const directory = `${root}/.cache/empty`;
  await Deno.mkdir(directory, { recursive: true });
  const source = `${directory}/main.js`;
  await Deno.writeTextFile(source, "if (Deno.args[0] === 'stay') setInterval(() => {}, 1e9);\n");
  const empty = `${directory}/empty`;
  const flags = await Deno.stat(`${root}/scripts/executable/compile.ts`);
  if (await isFresh(empty, flags.mtime?.getTime() ?? Infinity)) return empty;
  await compileExecutable(root, { entry: source, included: [] }, Deno.build.target, empty, true);
  return empty;
}

/** Starts an agent that logs errors only. */
export function startAgent(side: Side, host: string, args: readonly string[] = []): Promise<RunningAgent> {
  return RunningAgent.start({
    binary: side.binary,
    name: AGENT_NAME,
    host,
    args: ["-log-level=ERR", ...args],
  });
}
