/**
 * Combines all CLI commands into a single program. The compiled executable doesn't use this module, because it bundles
 * each group of commands separately. The groups are defined in the `sets` folder.
 */
import type { Platform } from "../platform/platform.ts";
import { type CommandEntry, commandTable } from "./command_table.ts";
import { dispatch } from "./dispatcher.ts";
import { BRIEF_COMMANDS } from "./sets/brief.ts";
import { CLIENT_COMMANDS } from "./sets/client.ts";
import { ENGINE_COMMANDS } from "./sets/engine.ts";

/** All commands, sorted by name. */
export const COMMANDS: readonly CommandEntry[] = commandTable<Platform>({
  ...BRIEF_COMMANDS,
  ...CLIENT_COMMANDS,
  ...ENGINE_COMMANDS,
});

/** Runs the command in `args`. @returns its exit code. */
export function runCli(args: readonly string[], platform: Platform): Promise<number> {
  return dispatch(args, platform, COMMANDS);
}
