/**
 * Checks whether a running agent would start successfully if it were restarted now. The result is sent to other
 * members, so it must not reveal any config values.
 */
import type { AgentSettings } from "../../agent/config/agent_config.ts";
import { AGENT_OPTIONS } from "../../agent/config/agent_options.ts";
import { OPTION_ENTRIES } from "../../agent/config/config_layer.ts";
import { readSettings } from "../../agent/config/config_validate.ts";
import { keyFingerprint } from "../../agent/diagnosis/key_fingerprint.ts";
import { readKeyringFile } from "../../agent/keyring_file.ts";
import { keysAtStart } from "../../agent/rotated_keys.ts";
import { errorText } from "../../base/error_text.ts";
import { causeOf, FileError, NOT_REGULAR_TEXT } from "../../base/errors.ts";
import { decodeGoBase64 } from "../../base/go_base64.ts";
import type { NextStart, StartFault } from "../../agent/diagnosis/inquiries.ts";
import type { Files } from "../../platform/platform.ts";
import { ConfigError, orExplain } from "../../support/config_error.ts";
import type { AgentProcess } from "../listeners.ts";
import { checkReload, restartKeys } from "../reload.ts";
import { findFirstFault } from "./config_faults.ts";
import { waitForDisks } from "./disk_wait.ts";
import { reloadKeys } from "./reload_keys.ts";
import { findReturnFault } from "./return_faults.ts";
import { GROUP_DIRECTORY } from "../../access/token_files.ts";

type RunningAgent = Pick<AgentProcess, "agent" | "commandLine" | "platform" | "settings">;

const SERVERS = ["dnsAddr", "httpAddr"] as const;

/** Matches the paths of descriptors that the agent has inherited. */
const DESCRIPTOR = /^\/(?:dev\/(?:fd\/|stdin)|proc\/self\/fd\/)/;
/** The reasons that may be quoted. */
const SYSTEM_REASON =
  /: (?:no such (?:file or directory|network interface|host)|permission denied|is a directory)$/;

/**
 * @param applied the settings from startup, or from the last reload.
 * @returns undefined if the configuration came through a pipe, so that nobody knows what the next start will read.
 */
export async function tryNextStart(
  running: RunningAgent,
  applied: AgentSettings,
): Promise<NextStart | undefined> {
  const { agent, commandLine, platform, settings: atStart } = running;
  const { files } = platform;
  files.refusePipes();
  await waitForDisks(applied, files);
  try {
    const next = readSettings(commandLine, platform, () => {});
    await checkReload(atStart, next, platform);
    const configured = orExplain("", () => keysOf(next, files));
    const restored = next.encryptKey === ""
      ? configured
      : await keysAtStart(configured[0]!, next.snapshotPath, files);
    const keys = configured.map(keyFingerprint);
    const restoredKeys = restored.map(keyFingerprint);
    const fault = await findFileFault(next, files) ??
      await findReturnFault({ serf: agent.serf, atStart, next, keys, restoredKeys }, platform);
    const missingServers = missingServersOf(atStart, applied, next);
    return {
      ...fault && { fault },
      toReload: reloadKeys(applied, next),
      toRestart: restartKeys(atStart, next),
      ...missingServers.length > 0 && { missingServers },
      keys,
    };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    if (isAboutPipe(error)) return undefined;
    const text = await describeFault(error, running);
    return { fault: { kind: "configuration", text }, toReload: [], toRestart: [], keys: [] };
  }
}

/** Lists the server options that a reload has picked up and that are still configured, but that need a restart. */
function missingServersOf(atStart: AgentSettings, applied: AgentSettings, next: AgentSettings): string[] {
  const isMissing = (field: typeof SERVERS[number]) =>
    applied[field] !== "" && applied[field] !== atStart[field] && applied[field] === next[field];
  return SERVERS.filter(isMissing).map((field) => AGENT_OPTIONS[field].key);
}

/** True if the error is about a file that can be read only once. */
function isAboutPipe(error: ConfigError): boolean {
  const cause = causeOf(error, FileError);
  return cause !== undefined && (cause.reason === NOT_REGULAR_TEXT || DESCRIPTOR.test(cause.path));
}

function keysOf({ encryptKey, keyringFile }: AgentSettings, files: Files): Uint8Array[] {
  if (keyringFile !== "") return readKeyringFile(keyringFile, files);
  return encryptKey === "" ? [] : [decodeGoBase64(encryptKey)];
}

/** Checks the snapshot and the token directory. Other unwritable files do not prevent startup. */
async function findFileFault(
  { snapshotPath, tokenDir }: AgentSettings,
  files: Files,
): Promise<StartFault | undefined> {
  try {
    if (snapshotPath !== "") await files.checkWritable(snapshotPath);
    if (tokenDir !== "") await checkTokenDirectory(tokenDir, files);
    return undefined;
  } catch (error) {
    return { kind: "file", text: `it cannot ${errorText(error)}` };
  }
}

/** The service manager may create a missing directory. `ownDirectory` does not modify an existing directory. */
async function checkTokenDirectory(tokenDir: string, files: Files): Promise<void> {
  for (const path of [tokenDir, `${tokenDir}/${GROUP_DIRECTORY}`]) {
    if (files.stat(path) !== undefined) await files.ownDirectory(path, 0o700);
  }
}

/** Names only the place of the fault. Even an unknown key can be a misplaced secret. */
async function describeFault(
  { message }: ConfigError,
  { commandLine, platform }: RunningAgent,
): Promise<string> {
  const found = await findFirstFault(commandLine.configPaths ?? [], platform);
  const reason = SYSTEM_REASON.exec(found?.text ?? message)?.[0];
  const verdict = reason === undefined ? "is not valid" : `cannot be used${reason}`;
  if (found === undefined) return `one of its flags, or a file named by a flag, ${verdict}`;
  const place = found.line === undefined ? found.file : `${found.file}:${found.line}`;
  const option = found.key?.split("[")[0];
  if (option === undefined || !OPTION_ENTRIES.some(([, { key }]) => key === option)) {
    return `${place} ${verdict}`;
  }
  return `${option} in ${place} ${verdict}`;
}
