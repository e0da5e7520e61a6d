/** Parses the arguments of `deno task build`, which build.ts describes. */
import { resolve } from "node:path";
import { parseOptions } from "../support/arguments.ts";
import { ROOT } from "../support/root.ts";
import type { BuildPolicy } from "./executable/build_record.ts";
import { BuildError } from "./executable/run.ts";
import { STATIC_TARGETS } from "./executable/static/architectures.ts";
import { TARGETS } from "./targets.ts";

export interface BuildArguments extends BuildPolicy {
  /** Empty to build for this machine. */
  readonly targets: readonly string[];
  readonly output: string;
  readonly ifNeeded: boolean;
}

const KIND_FLAGS: Readonly<Record<string, BuildPolicy["kind"]>> = {
  "--static": "static",
  "--run-with-deno": "script",
  "--any-kind": "any",
};

export function parseBuildArguments(args: readonly string[]): BuildArguments {
  const options = parseOptions(args, [
    "--if-needed",
    "--no-fallback",
    "--strict",
    ...Object.keys(KIND_FLAGS),
    "--target TRIPLE|all",
    "--output DIR",
  ]);
  const targets = options.get("--target") ?? [];
  const unknown = targets.find((target) => target !== "all" && !TARGETS.includes(target));
  if (unknown !== undefined) {
    throw new BuildError(`unknown target ${unknown}. Use one of: ${TARGETS.join(", ")}, all`);
  }
  const [flag, other] = Object.keys(KIND_FLAGS).filter((each) => options.has(each));
  if (other !== undefined) throw new BuildError(`${flag} cannot be used with ${other}. Remove one of them`);
  const kind = flag === undefined ? "dynamic" : KIND_FLAGS[flag]!;
  if ((kind === "script" || kind === "any") && targets.length > 0) {
    throw new BuildError(`${flag} cannot be used with --target, because it only builds for this machine`);
  }
  const allTargets = kind === "static" ? STATIC_TARGETS : TARGETS;
  return {
    kind,
    targets: targets.includes("all") ? allTargets : targets,
    output: resolve(options.get("--output")?.at(-1) ?? `${ROOT}/dist`),
    ifNeeded: options.has("--if-needed"),
    mayFallBack: !options.has("--no-fallback"),
    isStrict: options.has("--strict"),
  };
}
