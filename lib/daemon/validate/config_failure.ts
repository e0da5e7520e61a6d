import type { CommandLine } from "../../agent/config/agent_config.ts";
import type { ConfigError } from "../../support/config_error.ts";
import { joinAdvice } from "../../agent/join_fault.ts";
import type { Platform } from "../../platform/platform.ts";

/**
 * Describes why an agent cannot start or reload. Names the file, line and key of each fault in the configuration files,
 * as `serf validate` does.
 * @returns at least one line.
 */
export async function configFailure(
  error: ConfigError,
  { configPaths = [], eventHandlers = [] }: CommandLine,
  platform: Platform,
): Promise<string[]> {
  const advice = portAdvice(error.message) ?? joinAdvice(error.message);
  if (advice !== undefined) return [error.message, `${reasonIn(error.message)}. ${advice}`];
  // The modules are loaded on demand, because most agents never need them.
  if (configPaths.length > 0) {
    const { explainStartFailure } = await import("./config_faults.ts");
    const lines = await explainStartFailure(error, configPaths, platform);
    if (lines.length > 1 || lines[0] !== error.message) return lines;
  }
  if (!error.message.startsWith("Invalid event script")) return [error.message];
  const { adviceOn } = await import("./advice.ts");
  const cure = eventHandlers.map((spec) => adviceOn({ field: "eventHandlers", value: [spec] }))
    .find((text) => text !== undefined);
  return [cure === undefined ? error.message : `${error.message}. ${cure}`];
}

function portAdvice(failure: string): string | undefined {
  if (!failure.endsWith("address already in use")) return undefined;
  const server = /\b(?:RPC|HTTP|DNS)\b/.exec(failure)?.[0];
  const flag = server === undefined ? "-bind" : `-${server.toLowerCase()}-addr`;
  const what = failure.includes("listen unix ") ? "socket" : "port";
  return `Another program, perhaps another agent, uses this ${what}. Stop it, or change ${flag}`;
}

/** The part of a failure that its advice is about. The last line repeats it, because start scripts show only that line. */
function reasonIn(failure: string): string {
  return /\blisten (?:tcp|udp|unix) .*|Failed to join \S+: EOF$/m.exec(failure)?.[0] ?? failure;
}
