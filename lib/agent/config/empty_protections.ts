/**
 * Decides whether an empty security option, as from an unset template variable, leaves the agent unprotected. Options that
 * HashiCorp's agent has are not listed, because it accepts their empty values.
 */
import { attempt } from "../../base/attempt.ts";
import type { Platform } from "../../platform/platform.ts";
import type { ConfigValues } from "./config_layer.ts";
import { EMPTY_TEXT } from "./dropped_text.ts";
import { credentialFile } from "./secrets.ts";

interface Protection {
  /** What happens without it. */
  readonly risk: string;
  isPresent(values: ConfigValues, hasCredential: (name: string) => boolean): boolean;
}

const ENCRYPTION: Protection = {
  risk: "gossip would not be encrypted",
  isPresent: ({ encryptKey, encryptKeyFile, keyringFile }, hasCredential) =>
    anySet(encryptKey, encryptKeyFile, keyringFile) || hasCredential("encrypt_key"),
};

/** `token_dir` is no substitute, because it lets guests read. */
const LOGIN: Protection = {
  risk: "clients would not need a token",
  isPresent: ({ rpcAuth, rpcAuthFile, readTokens, writeTokens, adminTokens }, hasCredential) =>
    anySet(rpcAuth, rpcAuthFile) || readTokens.size + writeTokens.size + adminTokens.size > 0 ||
    hasCredential("rpc_auth"),
};

const ROLES: Protection = {
  risk: "clients without a token could control the agent",
  isPresent: (values, hasCredential) => anySet(values.tokenDir) || LOGIN.isPresent(values, hasCredential),
};

const NETWORKS: Protection = {
  risk: "every network would be allowed",
  isPresent: ({ allowedNetworks }) => allowedNetworks.length > 0,
};

const PROTECTIONS: ReadonlyMap<string, Protection> = new Map(Object.entries({
  encrypt_key_file: ENCRYPTION,
  rpc_auth_file: LOGIN,
  token_dir: ROLES,
  read_tokens: ROLES,
  write_tokens: ROLES,
  admin_tokens: ROLES,
  allowed_networks: NETWORKS,
}));

/**
 * Returns the error that a warning about an empty option becomes if no other setting gives the same protection.
 * @param values the result of all config files and flags.
 * @returns undefined for any other warning.
 */
export function emptyOptionError(
  { key = "", text }: { readonly key?: string; readonly text: string },
  values: ConfigValues,
  platform: Platform,
): string | undefined {
  const protection = text === EMPTY_TEXT ? PROTECTIONS.get(key.toLowerCase()) : undefined;
  const hasCredential = (name: string) => attempt(() => credentialFile(name, platform)) !== undefined;
  if (protection === undefined || protection.isPresent(values, hasCredential)) return undefined;
  return `is empty, so ${protection.risk}. Set it, or remove it`;
}

function anySet(...texts: readonly string[]): boolean {
  return texts.some((text) => text !== "");
}
