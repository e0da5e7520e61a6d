/**
 * Implements `serf app env`, which prints or changes an application's environment variables. The command must be run
 * as root on the application's host. Root can already read the variables, so no secrets are leaked.
 */
import { configPath, signersIn } from "../../app/agent_config.ts";
import { parseAppName } from "../../app/app.ts";
import { agentUnitsOf, readFile } from "../../app/install.ts";
import { runningEnv } from "../../app/running_version.ts";
import { errorText } from "../../base/error_text.ts";
import { printableText } from "../../base/printable.ts";
import type { Platform } from "../../platform/platform.ts";
import { type CommandContext, CommandFailure } from "../command.ts";
import { readChanges } from "./env_changes.ts";
import { noteIgnoredInput, subcommandError } from "./env_hints.ts";
import { requireRootAndSystemd } from "./host_rights.ts";

export async function env(
  context: CommandContext<Platform>,
  name: string,
  args: readonly string[],
): Promise<number> {
  const { flags, platform } = context;
  // The error for an invalid name would quote the value.
  if (name.includes("=")) {
    throw new CommandFailure("Put the application name first: serf app env NAME KEY=VALUE");
  }
  const mistake = subcommandError(name, args);
  if (mistake !== undefined) throw new CommandFailure(mistake);
  if (args.length === 0 && flags.get("unset") === undefined) {
    if (flags.get("dry-run") === undefined) return await print(context, name);
    throw new CommandFailure("-dry-run cannot be used without a change. Add KEY=VALUE or -unset=KEY");
  }
  parseAppName(name);
  requireRootAndSystemd(platform, "change the environment variables of an application");
  const configs = agentUnitsOf(name, platform).flatMap((unit) =>
    readFile(configPath(name, unit), platform) ?? []
  );
  const needsSignature = configs.some(({ text }) => signersIn(text));
  const changes = await readChanges(context, name, args);
  const { bytes: envFile } = await runningEnv(name, platform);
  // Loaded lazily, because every deployment step runs `serf app`.
  const { rollOutChanges } = await import("./env_rollout.ts");
  return await rollOutChanges(context, { name, envFile, needsSignature }, changes);
}

/** The output is meant to be saved as a file, so all messages go to standard error. */
async function print({ platform }: CommandContext<Platform>, name: string): Promise<number> {
  const { ui } = platform;
  try {
    const app = parseAppName(name);
    requireRootAndSystemd(platform, "read the environment variables of an application");
    agentUnitsOf(app, platform);
    const { bytes, isAsSent } = await runningEnv(app, platform);
    if (bytes.length === 0) ui.err("Note: the running version has no environment variables\n");
    else if (!isAsSent) {
      ui.err(
        "Note: this version was built without a copy of its .env, so the output has the original variables but no comments\n",
      );
    }
    if (ui.isTerminal) ui.out(printableText(new TextDecoder().decode(bytes).replaceAll("\r\n", "\n")));
    else await writeAll(bytes);
    noteIgnoredInput(ui, app);
    return 0;
  } catch (error) {
    ui.err(`${errorText(error)}\n`);
    return 1;
  }
}

/** Writes raw bytes, because the file may not be UTF-8. */
async function writeAll(bytes: Uint8Array): Promise<void> {
  try {
    for (let at = 0; at < bytes.length;) at += await Deno.stdout.write(bytes.subarray(at));
  } catch (cause) {
    throw new CommandFailure(`Error writing the file, which is incomplete: ${errorText(cause)}`, { cause });
  }
}
