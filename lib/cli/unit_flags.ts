/** Reads the command line of a systemd unit for `serf validate -stdin-unit`, as `serf agent` would read it. */
import type { CommandLine } from "../agent/config/agent_config.ts";
import { readConfigPaths } from "../agent/config/config_file.ts";
import { type ConfigLayer, mergeLayers } from "../agent/config/config_layer.ts";
import { attempt } from "../base/attempt.ts";
import { errorText } from "../base/error_text.ts";
import { looksLikeToken } from "../access/misplaced_secret.ts";
import { agentArguments, UnclearUnit } from "../daemon/validate/unit_command.ts";
import type { Files, Platform } from "../platform/platform.ts";
import { harmfulMistake } from "./argument_check.ts";
import { CommandFailure } from "./command.ts";
import agent, { readCommandLine } from "./commands/agent.ts";
import { FlagError, parseFlags } from "./flags.ts";
import { hideKeys } from "./hidden_key.ts";

/**
 * Reads the description of a unit from standard input.
 * @param fallback the config files to check if the unit's flags cannot be determined.
 * @throws {CommandFailure} if the agent would reject its command line.
 */
export async function unitCommandLine(fallback: readonly string[], platform: Platform): Promise<CommandLine> {
  try {
    const bytes = await platform.readPayload("-").catch((error) => {
      throw new UnclearUnit(`its description could not be read (${errorText(error)})`);
    });
    const commandLine = parse(
      agentArguments(new TextDecoder().decode(bytes), platform.files),
      platform.files,
    );
    // `ExecStartPre` may create a file, or it may be a credential, or be in the unit's private /tmp.
    const absent = requiredFiles(commandLine, platform.files).find((path) =>
      !looksLikeToken(path) && attempt(() => platform.files.stat(path) === undefined)
    );
    if (absent !== undefined) throw new UnclearUnit(`${absent} does not exist at the moment`);
    return commandLine;
  } catch (error) {
    if (!(error instanceof UnclearUnit)) throw error;
    platform.ui.err(
      `Warning: Cannot tell which configuration the unit uses, because ${error.message}. ` +
        `Checking ${fallback.join(", ")} instead\n`,
    );
    return { configPaths: fallback };
  }
}

/** The config files and secret files without which the agent cannot start. */
function requiredFiles({ configPaths = [], ...flags }: CommandLine, files: Files): string[] {
  const configured = attempt(() => readConfigPaths(configPaths, files, () => {})) ?? {};
  const { keyringFile, encryptKeyFile, rpcAuthFile } = mergeLayers<ConfigLayer>(configured, flags);
  return [...configPaths, keyringFile, encryptKeyFile, rpcAuthFile].flatMap((path) => path || []);
}

function parse(args: readonly string[], files: Files): CommandLine {
  const { spec } = agent;
  try {
    const flags = parseFlags(spec.flags, args, spec.payloads);
    const fault = harmfulMistake(spec, flags, files);
    if (fault !== undefined) throw new FlagError(fault);
    return readCommandLine(flags);
  } catch (error) {
    if (!(error instanceof FlagError || error instanceof CommandFailure)) throw error;
    throw new CommandFailure(`ExecStart: ${hideKeys(error.message)}`);
  }
}
