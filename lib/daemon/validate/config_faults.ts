/**
 * Collects all errors and warnings in a configuration. Used by `serf validate`, and by the agent to explain why it
 * failed to start.
 */
import { NOT_REGULAR_TEXT } from "../../base/errors.ts";
import { attempt } from "../../base/attempt.ts";
import { shellCommand } from "../../base/shell_command.ts";
import { printableLine } from "../../base/printable.ts";
import type { Platform } from "../../platform/platform.ts";
import type { AgentSettings } from "../../agent/config/agent_config.ts";
import { type ConfigError, ConfigFileError, FILE_ERROR_PREFIX } from "../../support/config_error.ts";
import { type ConfigFile, readConfigFiles } from "../../agent/config/config_file.ts";
import { type ConfigLayer, OPTION_ENTRIES } from "../../agent/config/config_layer.ts";
import { readTagsFile } from "../../agent/tags_file.ts";
import { findCheckWarnings } from "./check_warnings.ts";
import { findCommandFaults } from "./command_faults.ts";
import { findDifferences } from "./differences.ts";
import { type FileFinding, readSettingsOf, type Setting } from "./file_faults.ts";
import { findInvalidSettings, withEmptyOptionErrors } from "./invalid_settings.ts";
import { findJoinFaults } from "./join_faults.ts";
import { findNoEffect } from "./no_effect.ts";
import { findOpenServer } from "./open_servers.ts";
import { findLostProtection, findRollbackFault } from "./rollback.ts";
import { hasSecret, isWorldReadable } from "../../agent/config/secrets.ts";
import { findGroupFault } from "../../access/token_files.ts";
import { findServiceFaults } from "./service_access.ts";

/** Takes the place of the file name in a finding about a flag. */
export const COMMAND_LINE = "ExecStart";

/**
 * Finds all errors and warnings in configuration files.
 * @param paths files, and directories with such files.
 * @param migration `upgrade` also warns where this agent behaves differently from HashiCorp's. `rollback` also warns
 *   about settings that HashiCorp's agent cannot use.
 * @param flags the options on the agent's command line, which are checked together with the files.
 * @returns the findings, sorted by file and line, and the files that were read.
 */
export async function checkFiles(
  paths: readonly string[],
  host: Platform,
  migration?: "upgrade" | "rollback",
  flags: ConfigLayer = {},
): Promise<{ readonly findings: FileFinding[]; readonly files: readonly string[] }> {
  const platform = withMemory(host);
  const found = paths.flatMap((path) => readConfigFiles(path, platform.files));
  const { findings: unread, settings, files } = readAll(found);
  const withFlags = [...settings, ...settingsOf(flags)];
  const findings = [
    ...withEmptyOptionErrors(unread, withFlags, platform),
    ...await findServiceFaults(files, settings, platform.files),
    ...settings.flatMap((setting) => warningsAbout(setting, settings, platform, migration === "rollback")),
    ...migration === "upgrade" ? findDifferences(settings, paths) : [],
    ...await findInvalidSettings(withFlags, platform),
    ...await findJoinFaults(withFlags, platform),
    ...await findCommandFaults(settings, host),
  ];
  const placeOf = ({ file }: FileFinding) => found.findIndex((each) => each.file === file);
  const order = (a: FileFinding, b: FileFinding) => placeOf(a) - placeOf(b) || (a.line ?? 0) - (b.line ?? 0);
  return { findings: findings.sort(order), files };
}

/** Like {@linkcode checkFiles}, but returns only the first error that prevents startup. Runs no subprocesses. */
export async function findFirstFault(
  paths: readonly string[],
  platform: Platform,
): Promise<FileFinding | undefined> {
  const isFault = ({ isWarning }: FileFinding) => isWarning !== true;
  const { findings, settings } = readAll(paths.flatMap((path) => readConfigFiles(path, platform.files)));
  return withEmptyOptionErrors(findings, settings, platform).find(isFault) ??
    (await findInvalidSettings(settings, withMemory(platform))).find(isFault);
}

/**
 * The warnings of {@linkcode checkFiles} that matter for a running agent. Omits files that are meant to be
 * skipped, the service user's permissions, and invalid settings that later ones override, whose texts can quote a secret.
 * @param valid the result of these files and the flags.
 */
export async function findWarnings(
  paths: readonly string[],
  valid: AgentSettings,
  platform: Platform,
): Promise<FileFinding[]> {
  const found = paths.flatMap((path) => readConfigFiles(path, platform.files));
  const { findings, settings } = readAll(found.filter((each) => !("skipped" in each) || each.isMistake));
  return [
    ...findings,
    ...findCheckWarnings(settings, valid, platform.files),
    ...await findCommandFaults(settings, platform),
    ...await findJoinFaults(settings, platform),
    ...settings.flatMap((setting) => warningsAbout(setting, settings, platform, false)),
  ].filter(({ isWarning }) => isWarning === true);
}

function settingsOf(flags: ConfigLayer): Setting[] {
  return OPTION_ENTRIES.flatMap(([field, { flag }]) => {
    const given = flags[field];
    const values = Array.isArray(given) ? given.map((item) => [item]) : given === undefined ? [] : [given];
    return values.map((value) => ({ file: COMMAND_LINE, line: undefined, key: `-${flag}`, field, value }));
  });
}

function readAll(
  found: readonly ConfigFile[],
): { findings: FileFinding[]; settings: Setting[]; files: string[] } {
  const findings: FileFinding[] = [];
  const settings: Setting[] = [];
  const files: string[] = [];
  for (const each of found) {
    const { file } = each;
    if ("skipped" in each) findings.push({ file, text: each.skipped, isWarning: true });
    else if ("error" in each) findings.push({ file, text: each.error.message });
    else {
      files.push(file);
      for (const setting of readSettingsOf(file, each.json, findings)) settings.push(setting);
    }
  }
  return { findings, settings, files };
}

/** Looks up each host name only once, because each setting is checked together with all earlier settings. */
function withMemory(platform: Platform): Platform {
  const found = new Map<string, Promise<string[]>>(); // At most one entry for each address in the files.
  const resolveHost = (name: string) => {
    const ips = found.get(name) ?? platform.resolveHost(name);
    found.set(name, ips);
    return ips;
  };
  return { ...platform, resolveHost };
}

/**
 * Describes why an agent does not start with these files, as `serf validate` does.
 * @param error the reason why the start failed. The cause may also be a flag.
 * @returns one line for each fault.
 */
export async function explainStartFailure(
  error: ConfigError,
  paths: readonly string[],
  platform: Platform,
): Promise<string[]> {
  // A configuration that comes from a pipe can be read only once.
  platform.files.refusePipes();
  const faults = (await checkFiles(paths, platform)).findings.filter(({ isWarning }) => isWarning !== true);
  if (faults.some(({ text }) => text.endsWith(NOT_REGULAR_TEXT))) return [error.message];
  const causes = error instanceof ConfigFileError
    ? faults
    : faults.filter(({ text }) => error.message.endsWith(text));
  return causes.length === 0 ? [error.message] : causes.map(findingText);
}

/** Formats a finding as `FILE:LINE: KEY: TEXT. ADVICE`. Editors can open the file at this line. */
export function findingText({ file, line, key, text, advice, isWarning }: FileFinding): string {
  if (text.startsWith(FILE_ERROR_PREFIX)) return printableLine(text);
  const place = line === undefined ? file : `${file}:${line}`;
  const parts = [place, ...isWarning === true ? ["warning"] : [], ...key === undefined ? [] : [key], text];
  return printableLine(parts.join(": ") + (advice === undefined ? "" : `. ${advice}`));
}

function warningsAbout(
  setting: Setting,
  settings: readonly Setting[],
  { files }: Platform,
  isRollback: boolean,
): FileFinding[] {
  const { file, line, key, field, value } = setting;
  const texts = [
    hasSecret({ [field]: value }) && isWorldReadable(file, files)
      ? `every user of this host can read the secret. Run: ${shellCommand("chmod o-r", { path: file })}`
      : undefined,
    findOpenServer(setting, settings),
    findLostProtection(setting, settings),
    isRollback ? findRollbackFault(setting, settings) : undefined,
    findNoEffect(setting, settings),
    field === "tokenDir" ? findGroupFault(`${value}`, files) : undefined,
  ];
  if (field === "tagsFile") attempt(() => readTagsFile(`${value}`, files, (text) => texts.push(text)));
  return texts.flatMap((text) => text === undefined ? [] : { file, line, key, text, isWarning: true });
}
