import type { CommandLine } from "../../agent/config/agent_config.ts";
import type { ConfigError } from "../../agent/config/config_error.ts";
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
  if (error.message.endsWith("address already in use")) {
    const flag = error.message.includes("RPC")
      ? "-rpc-addr"
      : error.message.includes("HTTP")
      ? "-http-addr"
      : "-bind";
    return [
      error.message,
      `Another program, perhaps another agent, uses this port. Stop it, or change ${flag}`,
    ];
  }
  const afterJoin = joinAdvice(error.message);
  if (afterJoin !== undefined) return [error.message, afterJoin];
  // The modules are loaded on demand, because most agents never need them.
  if (configPaths.length > 0) {
    const { explainStartFailure } = await import("./config_faults.ts");
    const lines = await explainStartFailure(error, configPaths, platform);
    if (lines.length > 1 || lines[0] !== error.message) return lines;
  }
  if (!error.message.startsWith("Invalid event script")) return [error.message];
  const { adviceOn } = await import("./advice.ts");
  const advice = eventHandlers.map((spec) => adviceOn({ field: "eventHandlers", value: [spec] }))
    .find((text) => text !== undefined);
  return [advice === undefined ? error.message : `${error.message}. ${advice}`];
}
