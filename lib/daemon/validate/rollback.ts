/** Warns about options that HashiCorp's Serf would ignore or reject, for users who may want to switch back to it. */
import { type AgentOption, OLDEST_HASHICORP_VERSION } from "../../agent/config/agent_option.ts";
import { AGENT_OPTIONS, type OptionField } from "../../agent/config/agent_options.ts";
import { SRV_NAME } from "../../agent/resolver.ts";
import { unixPath } from "../../base/host_port.ts";
import type { Setting } from "./file_faults.ts";

/** Maps each key or token option to the `*.json` key that gives HashiCorp's agent the same protection. */
const PROTECTION: Readonly<Partial<Record<OptionField, string>>> = {
  encryptKey: "encrypt_key",
  encryptKeyFile: "encrypt_key",
  keyringFile: "keyring_file",
  rpcAuth: "rpc_auth",
  rpcAuthFile: "rpc_auth",
  readTokens: "rpc_auth",
  writeTokens: "rpc_auth",
  adminTokens: "rpc_auth",
  tokenDir: "rpc_auth",
};

/**
 * Returns a warning if HashiCorp's agent would start without this key or token. Nothing else would report that.
 * @param settings all settings. One of them can already give HashiCorp's agent the same protection.
 */
export function findLostProtection(setting: Setting, settings: readonly Setting[]): string | undefined {
  const cure = protectionCure(setting, settings);
  if (cure === undefined || !setting.file.endsWith(".serf")) return undefined;
  return `HashiCorp's agent does not read .serf files in a directory, so it would start without this setting. ${cure}`;
}

/** Returns a warning if HashiCorp's agent cannot use this setting. Only `serf validate -rollback` asks for it. */
export function findRollbackFault(setting: Setting, settings: readonly Setting[]): string | undefined {
  const { file, field, value } = setting;
  const { since }: AgentOption = AGENT_OPTIONS[field];
  if (field === "retryJoin" && SRV_NAME.test(`${value}`)) {
    return "HashiCorp's agent cannot resolve this name. Replace it with addresses before a rollback";
  }
  const isInAllVersions = since === OLDEST_HASHICORP_VERSION;
  if (!file.endsWith(".json") || isInAllVersions && !hasOwnForm(field, value)) return undefined;
  const versions = since === false || isInAllVersions ? "" : ` before ${since}`;
  const cure = protectionCure(setting, settings) ?? "Remove it before a rollback";
  return `HashiCorp's agent${versions} will not start with this setting. ${cure}`;
}

/** True if no version of HashiCorp's agent has this option, or this form of its value. */
export function isOwnSetting({ field, value }: Setting): boolean {
  const { since }: AgentOption = AGENT_OPTIONS[field];
  return since === false || hasOwnForm(field, value);
}

/** Explains how to give HashiCorp's agent the same protection as `setting`. Returns undefined if nothing would be lost. */
function protectionCure({ field, value }: Setting, settings: readonly Setting[]): string | undefined {
  const protection = PROTECTION[field];
  const isProtected = protection === undefined || value === "" ||
    settings.some((other) => other.file.endsWith(".json") && other.key === protection && other.value !== "");
  return isProtected ? undefined : `Before a rollback, set '${protection}' in a .json file instead`;
}

/** True if HashiCorp's agent has the option, but not this form of its value. */
function hasOwnForm(field: OptionField, value: unknown): boolean {
  if (field === "rpcAddr") return unixPath(`${value}`) !== undefined;
  if (field === "startJoin") return SRV_NAME.test(`${value}`);
  return field === "eventHandlers" && (value as readonly unknown[]).some((spec) => typeof spec !== "string");
}
