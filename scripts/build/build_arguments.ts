/** Parses the arguments of `deno task build`, which build.ts describes. */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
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

const OPTIONS = {
  "if-needed": { type: "boolean" },
  "no-fallback": { type: "boolean" },
  strict: { type: "boolean" },
  static: { type: "boolean" },
  "run-with-deno": { type: "boolean" },
  "any-kind": { type: "boolean" },
  target: { type: "string", multiple: true },
  output: { type: "string" },
} as const;

const KIND_FLAGS: Readonly<Record<string, BuildPolicy["kind"]>> = {
  static: "static",
  "run-with-deno": "script",
  "any-kind": "any",
};

export function parseBuildArguments(args: readonly string[]): BuildArguments {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  const targets = values.target ?? [];
  const unknown = targets.find((target) => target !== "all" && !TARGETS.includes(target));
  if (unknown !== undefined) {
    throw new BuildError(`unknown target ${unknown}. Use one of: ${TARGETS.join(", ")}, all`);
  }
  const [flag, other] = Object.keys(KIND_FLAGS).filter((each) => each in values);
  if (other !== undefined) {
    throw new BuildError(`--${flag} cannot be used with --${other}. Remove one of them`);
  }
  const kind = flag === undefined ? "dynamic" : KIND_FLAGS[flag]!;
  if ((kind === "script" || kind === "any") && targets.length > 0) {
    throw new BuildError(`--${flag} cannot be used with --target, because it only builds for this machine`);
  }
  const allTargets = kind === "static" ? STATIC_TARGETS : TARGETS;
  return {
    kind,
    targets: targets.includes("all") ? allTargets : targets,
    output: resolve(values.output ?? `${ROOT}/dist`),
    ifNeeded: values["if-needed"] ?? false,
    mayFallBack: !values["no-fallback"],
    isStrict: values.strict ?? false,
  };
}
