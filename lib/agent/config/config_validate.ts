/**
 * Reads, merges and validates the configuration. See interfaces.md 2.4. At startup, validation runs in this order:
 * flags, files, host name, handlers, interface, intervals, `history_path`, log level, syslog, addresses, key, profile,
 * tags file, keyring file, sockets, mDNS, RPC, `start_join`.
 */
import { DEFAULT_CLUSTER, isClusterName, NAME_RULE } from "../../access/clusters.ts";
import type { AddressFamily } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import { findSecretAddress, looksLikeKey, withoutSecret } from "../../access/misplaced_secret.ts";
import type { LogLevel } from "../../base/ports.ts";
import { type ProfileName, PROFILES } from "../../memberlist/options.ts";
import type { Platform } from "../../platform/platform.ts";
import type { AgentConfig, AgentSettings, CommandLine } from "./agent_config.ts";
import { chooseBind, hostNameIn, resolveAdvertised } from "./address_choice.ts";
import {
  ConfigError,
  DEPRECATION_PREFIX,
  orExplain,
  orExplainAsync,
  WARNING_PREFIX,
} from "../../support/config_error.ts";
import { droppedTextLine, readConfigPaths } from "./config_file.ts";
import { type ConfigValues, DEFAULTS, mergeLayers, OPTION_ENTRIES } from "./config_layer.ts";
import type { DroppedText } from "./dropped_text.ts";
import { emptyOptionError } from "./empty_protections.ts";
import { findHandlerMistake } from "./handler_mistakes.ts";
import { parseEventHandler } from "./handler_spec.ts";
import { checkSigners } from "./signers_check.ts";
import { resolveLiveOptions } from "./live_options.ts";
import { readableSecretText, readSecrets } from "./secrets.ts";
import { findRuleMistake, parseTagTimeouts } from "./tag_timeouts.ts";
import { formatGoDuration, parseGoDuration } from "../../base/go_duration.ts";
import { decodeGoBase64 } from "../../base/go_base64.ts";
import { LOG_FORMATS, LOG_LEVEL_NAMES, type LogFormat, parseLogLevel } from "../log/log_format.ts";

/** Prints a line for the user, prefixed with `==> `. */
export type Notice = (line: string) => void;

/** Minimum for `retry_interval` and `broadcast_timeout`. Lower values are raised to this one. */
const INTERVAL_MS_MIN = 1_000;

/** Maximum length of `dns_domain`. Leaves room for subdomains within the 253-character limit on DNS names. */
const DOMAIN_CHARS_MAX = 128;

/**
 * Merges the defaults, the configuration files and the command line, and checks some of the options.
 * {@linkcode resolveConfig} and `startSerf` check the others.
 * @param notice receives warnings, which don't prevent startup.
 * @throws {ConfigError} if an option is invalid, or a file cannot be read.
 */
export function readSettings(commandLine: CommandLine, platform: Platform, notice: Notice): AgentSettings {
  const { configPaths = [], ...flags } = commandLine;
  if (
    configPaths.some((path) => looksLikeKey(path) && attempt(() => platform.files.stat(path)) === undefined)
  ) {
    throw new ConfigError(
      "A config path doesn't exist, and looks like a key. Put the key in 'encrypt_key', in a config file",
    );
  }
  const read: [file: string, dropped: readonly DroppedText[]][] = [];
  const files = readConfigPaths(configPaths, platform.files, notice, (...each) => read.push(each));
  const values = mergeLayers(mergeLayers(DEFAULTS, files), flags);
  for (const [file, dropped] of read) {
    for (const each of dropped) {
      const text = emptyOptionError(each, values, platform);
      if (text !== undefined) throw new ConfigError(droppedTextLine(file, { ...each, text }));
    }
  }
  return { ...checkValues(values, platform, notice), configFiles: read.map(([file]) => file) };
}

/**
 * Builds the {@linkcode AgentSettings} from the merged defaults, config files and flags. Also reads any secret files
 * and performs the first stage of validation.
 * @param notice receives warnings.
 * @throws {ConfigError} if an option is invalid.
 */
export function checkValues(merged: ConfigValues, platform: Platform, notice: Notice): AgentSettings {
  const { role, ...values } = merged;
  const nodeName = values.nodeName || orExplain("Error determining hostname", () => platform.hostname());
  const eventHandlers = values.eventHandlers.map(parseEventHandler);
  for (const mistake of values.eventHandlers.map(findHandlerMistake)) {
    if (mistake !== undefined) notice(`${WARNING_PREFIX}${mistake}`);
  }
  checkSigners(eventHandlers, platform, notice);
  if (![...values.startJoin, ...values.retryJoin].every(isGiven)) {
    notice(`${WARNING_PREFIX}ignoring an empty join address`);
  }
  const joinCommand = values.joinCommand.trim();
  if (joinCommand === "" && values.joinCommand !== "") {
    notice(`${WARNING_PREFIX}ignoring an empty join_command`);
  }
  checkInterfaces(values, platform);
  checkRanges(values);
  if (values.tokenDir !== "" && platform.runtime.os === "windows") {
    throw new ConfigError(
      "'token_dir' is not supported on Windows, where file modes have no effect. Use 'rpc_auth'",
    );
  }
  const settings: AgentSettings = {
    ...values,
    ...readSecrets(values, platform, (path) => notice(readableSecretText(path))),
    configFiles: [],
    nodeName,
    cluster: requireClusterName(values.cluster),
    eventHandlers,
    reconnectTimeoutByTag: parseTagTimeouts(values.reconnectTimeoutByTag),
    startJoin: joinAddresses("start_join", values.startJoin, notice),
    retryJoin: joinAddresses("retry_join", values.retryJoin, notice),
    joinCommand,
    dnsDomain: requireDomain(values.dnsDomain),
    tags: withRole(values.tags, role, notice),
    logLevel: values.logLevel.toUpperCase(),
    retryIntervalMs: atLeast("RetryInterval", values.retryIntervalMs, notice),
    broadcastTimeoutMs: atLeast("BroadcastTimeout", values.broadcastTimeoutMs, notice),
  };
  for (const mistake of settings.reconnectTimeoutByTag.map(findRuleMistake)) {
    if (mistake !== undefined) notice(`${WARNING_PREFIX}${mistake}`);
  }
  checkSnapshotPath(settings, platform, notice);
  if (settings.snapshotPath === "" && eventHandlers.some(({ retained }) => retained)) {
    throw new ConfigError(
      "A handler with 'retained' needs 'snapshot_path', or each restart would run it again",
    );
  }
  if (settings.snapshotPath === "" && eventHandlers.some(({ restarts }) => restarts !== undefined)) {
    throw new ConfigError(
      "A handler with 'restarts' needs 'snapshot_path', so that its run survives the restart",
    );
  }
  if (settings.snapshotPath === "" && eventHandlers.some(({ files }) => files)) {
    throw new ConfigError(
      "A handler with 'files' needs 'snapshot_path', because the files are stored next to the snapshot",
    );
  }
  if (settings.rejoinAfterLeave && settings.snapshotPath === "") {
    notice(`${WARNING_PREFIX}'RejoinAfterLeave' enabled without snapshot file`);
  }
  return settings;
}

/** Leaves out empty addresses, and masks secrets, because addresses appear in the log and in reports. */
function joinAddresses(key: string, addresses: readonly string[], notice: Notice): string[] {
  return addresses.filter(isGiven).map((address) => {
    const fault = findSecretAddress(key, address);
    if (fault !== undefined) notice(`${WARNING_PREFIX}${fault}`);
    return withoutSecret(address);
  });
}

/** Validates and returns the cluster name. Returns "" for the default cluster. */
function requireClusterName(name: string): string {
  if (name !== "" && !isClusterName(name)) throw new ConfigError(`Invalid 'cluster': ${NAME_RULE}`);
  return name === DEFAULT_CLUSTER ? "" : name;
}

/**
 * Checks that the snapshot doesn't share its path with the history file, tags file or keyring file.
 *
 * Sharing a path with the tags file or keyring file only causes a warning, because such an agent can run.
 * Existing tags and keys are safe: the agent refuses to write a snapshot over a file that contains other data.
 * @throws {ConfigError} if `history_path` and `snapshot_path` refer to the same file.
 */
function checkSnapshotPath(
  { snapshotPath, historyPath, tagsFile, keyringFile }: AgentSettings,
  { files }: Pick<Platform, "files">,
  notice: Notice,
): void {
  if (snapshotPath === "") return;
  const isSame = (path: string) =>
    path !== "" && files.absolutePath(path) === files.absolutePath(snapshotPath);
  if (isSame(historyPath)) throw new ConfigError("history_path and snapshot_path must be different files");
  for (const [key, path] of Object.entries({ tags_file: tagsFile, keyring_file: keyringFile })) {
    if (isSame(path)) {
      notice(
        `${WARNING_PREFIX}${key} and snapshot_path point to the same file. Use a separate file for the snapshot`,
      );
    }
  }
}

/**
 * Validates the settings that {@linkcode readSettings} doesn't check, and resolves the host names in `bind` and
 * `advertise`. Serf's options, such as size limits, are checked later (agent_start.ts).
 * @param notice receives `Using interface ...`.
 * @throws {ConfigError} if an option is invalid.
 */
export async function resolveConfig(
  settings: AgentSettings,
  platform: Platform,
  notice: Notice,
): Promise<AgentConfig> {
  const logLevel = requireLogLevel(settings.logLevel);
  const logFormat = requireLogFormat(settings.logFormat);
  const bind = await chooseBind(settings, platform, notice);
  const advertise = settings.advertise === "" ? undefined : await orExplainAsync(
    "Invalid advertise address",
    () => resolveAdvertised(settings.advertise, bind, platform),
  );
  const advertisedName = advertise && hostNameIn(settings.advertise);
  const encryptKey = settings.encryptKey === ""
    ? undefined
    : orExplain("Invalid encryption key", () => decodeGoBase64(settings.encryptKey));
  const profile = settings.profile.toLowerCase() as ProfileName;
  if (!Object.hasOwn(PROFILES, profile)) throw new ConfigError(`Unknown profile: ${settings.profile}`);
  const preferFamily = requireFamily(settings.preferFamily);
  return {
    ...settings,
    bind,
    advertise,
    ...advertisedName !== undefined && { advertisedName },
    encryptKey,
    logLevel,
    logFormat,
    preferFamily,
    profile,
    rpcSocketMode: parseMode(settings.rpcSocketMode),
    live: resolveLiveOptions(settings, profile),
  };
}

function parseMode(text: string): number {
  if (!/^0?[0-7]{3}$/.test(text)) {
    throw new ConfigError(`Invalid RPC socket mode: '${text}'. Write it as "0660"`);
  }
  return parseInt(text, 8);
}

/** True unless the address is blank, which happens with `-join=$PEER` when `PEER` is unset. */
function isGiven(address: string): boolean {
  return address.trim() !== "";
}

function checkInterfaces(
  { interfaceName, discover, mdnsInterface, mdnsDisableIpv4, mdnsDisableIpv6 }: Omit<ConfigValues, "role">,
  platform: Platform,
): void {
  const isMissing = (name: string) => name !== "" && !platform.hasInterface(name);
  if (isMissing(interfaceName)) {
    throw new ConfigError("Invalid network interface: route ip+net: no such network interface");
  }
  if (mdnsInterface && !discover) {
    throw new ConfigError("mDNS interface specified without enabling mDNS discovery");
  }
  if (isMissing(mdnsInterface)) {
    throw new ConfigError("Invalid mDNS network interface: route ip+net: no such network interface");
  }
  if (discover && mdnsDisableIpv4 && mdnsDisableIpv6) {
    throw new ConfigError("Invalid mDNS configuration: both IPv4 and IPv6 are disabled");
  }
}

/**
 * Checks that each option is within its range. Options that are not set are valid.
 * @throws {ConfigError} `Invalid probe_interval: 1ms. Use 100ms to 1m`.
 */
function checkRanges(values: Omit<ConfigValues, "role">): void {
  for (const [field, { key, range, type }] of OPTION_ENTRIES) {
    const value = (values as ConfigValues)[field] as number;
    if (range === undefined || value === 0) continue;
    const isDuration = type === "duration";
    const [least, most] = range.map((bound) => isDuration ? parseGoDuration(String(bound)) : Number(bound));
    if (value >= least! && value <= most!) continue;
    const text = isDuration ? formatGoDuration(value) : value;
    throw new ConfigError(`Invalid ${key}: ${text}. Use ${range.join(" to ")}`);
  }
}

/**
 * Looks up a log level by its uppercase name.
 * @throws {ConfigError} if there is no such level.
 */
export function requireLogLevel(level: string): LogLevel {
  const known = parseLogLevel(level);
  if (known !== undefined) return known;
  throw new ConfigError(`Invalid log level: ${level}. Valid log levels are: [${LOG_LEVEL_NAMES.join(" ")}]`);
}

export function requireLogFormat(format: string): LogFormat {
  const known = LOG_FORMATS.find((each) => each === format);
  if (known !== undefined) return known;
  throw new ConfigError(`Invalid log format: ${format}. Valid formats are: ${LOG_FORMATS.join(", ")}`);
}

/** Validates `dns_domain` and returns it in lowercase, without a trailing dot. */
function requireDomain(text: string): string {
  const domain = text.replace(/\.$/, "");
  const isValid = domain.length <= DOMAIN_CHARS_MAX &&
    domain.split(".").every((label) => /^[\w-]{1,63}$/.test(label));
  if (isValid) return domain.toLowerCase();
  throw new ConfigError(
    `Invalid dns_domain: '${text}'. Use a name such as serf or cluster.internal, with at most ${DOMAIN_CHARS_MAX} characters`,
  );
}

function requireFamily(family: string): AddressFamily | undefined {
  if (family === "" || family === "ipv4" || family === "ipv6") return family || undefined;
  throw new ConfigError(`Invalid prefer_family: ${family}. Use ipv4 or ipv6`);
}

function withRole(
  tags: ReadonlyMap<string, string>,
  role: string,
  notice: Notice,
): ReadonlyMap<string, string> {
  if (role === "") return tags;
  notice(`${DEPRECATION_PREFIX}'Role' has been replaced with 'Tags'`);
  return new Map([...tags, ["role", role]]);
}

function atLeast(name: string, intervalMs: number, notice: Notice): number {
  if (intervalMs >= INTERVAL_MS_MIN) return intervalMs;
  notice(`${WARNING_PREFIX}'${name}' is too low. Setting to 1s`);
  return INTERVAL_MS_MIN;
}
