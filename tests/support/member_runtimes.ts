/** Runs member_program.ts, or another program in this folder, on each runtime of the library. */
import { ok } from "./assert.ts";
import { existing } from "../lab/binaries.ts";
import { run } from "../../scripts/build/executable/run.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { RunningChild } from "./running_child.ts";

const DENO = [Deno.execPath(), "run", "--allow-all", "--no-config", "--quiet"];
const NODE = Deno.env.get("PATH")!.split(":").map((directory) => `${directory}/node`).find(existing) ??
  "node";

/** The commands. Without `--unstable-net`, Deno uses `node:dgram`. */
export const RUNTIMES = {
  "node": [NODE],
  "deno": DENO,
  "deno-unstable-net": [...DENO, "--unstable-net"],
} as const;
export type Runtime = keyof typeof RUNTIMES;

/** The bundled program. When it is disposed of, its processes are killed. */
export class MemberProgram {
  readonly #directory: string;
  readonly #name: string;
  readonly #children: RunningChild[] = [];

  static async bundle(name = "member_program"): Promise<MemberProgram> {
    const directory = await Deno.makeTempDir({ prefix: "serf-member-" });
    await Deno.writeTextFile(`${directory}/package.json`, `{ "type": "module" }`);
    const options = ["--quiet", "--frozen", "--code-splitting", "--outdir", directory];
    const result = await run(ROOT, Deno.execPath(), [
      "bundle",
      ...options,
      `tests/support/${name}.ts`,
    ]);
    ok(result.ok, result.text);
    return new MemberProgram(directory, name);
  }

  private constructor(directory: string, name: string) {
    this.#name = name;
    this.#directory = directory;
  }

  /** Starts a member, and waits until it runs. @param prefix a command that runs the runtime, such as `nsenter`. */
  async start(
    runtime: Runtime,
    options: object,
    prefix: readonly string[] = [],
  ): Promise<RunningChild> {
    const program = [...RUNTIMES[runtime], `${this.#directory}/${this.#name}.js`, JSON.stringify(options)];
    const child = new RunningChild("/usr/bin/env", [
      `DENO_DIR=${this.#directory}/cache`,
      ...prefix,
      ...program,
    ], "/");
    this.#children.push(child);
    ok(await child.until("started"), child.stderr);
    return child;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.map((child) => child.kill()));
    await Deno.remove(this.#directory, { recursive: true });
  }
}
