/** Loads the configured secrets, and detects world-readable files that contain secrets. */
import { attempt } from "../../base/attempt.ts";
import { looksLikeKey, looksLikeToken } from "../../access/misplaced_secret.ts";
import { shellCommand } from "../../base/shell_command.ts";
import type { Files, Platform } from "../../platform/platform.ts";
import { AccessTokens } from "../../access/access_tokens.ts";
import type { Role } from "../../access/roles.ts";
import { readSecretFile } from "../../access/secret_file.ts";
import { ConfigError, FILE_ERROR_PREFIX, orExplain, WARNING_PREFIX } from "../../support/config_error.ts";
import { type ConfigLayer, type ConfigValues, OPTION_ENTRIES } from "./config_layer.ts";

/** The options that define access tokens. Validation combines them into {@linkcode Secrets.access}. */
export type TokenField = "rpcAuth" | "rpcAuthFile" | "readTokens" | "writeTokens" | "adminTokens";

type SecretValues = Pick<ConfigValues, TokenField | "encryptKey" | "encryptKeyFile" | "keyringFile">;

export interface Secrets {
  /** The encryption key in base64; "" if no key is configured. */
  readonly encryptKey: string;
  readonly access: AccessTokens;
  /** Names of the options that were loaded from systemd credentials. Changing a credential requires a restart. */
  readonly credentials: readonly string[];
}

/**
 * Reads the secrets from option values, secret files and systemd credentials.
 * @param warn receives the path of each world-readable secret file.
 * @throws {ConfigError} when a file cannot be read, or when two tokens have the same name or the same secret.
 */
export function readSecrets(
  values: SecretValues,
  platform: Platform,
  warn: (path: string) => void,
): Secrets {
  refuseMisplacedSecrets(values, platform.files);
  const credentials: string[] = [];
  const secret = (key: string, value: string, path: string) => {
    if (value !== "" && path !== "") throw new ConfigError(`Set '${key}' or '${key}_file', not both`);
    return orExplain(`${FILE_ERROR_PREFIX}reading '${key}_file'`, () => {
      const credential = value === "" && path === "" ? credentialFile(key, platform) : undefined;
      if (credential !== undefined) credentials.push(key);
      const file = value === "" ? path || credential : undefined;
      if (file === undefined) return value;
      if (isWorldReadable(file, platform.files)) warn(file);
      return readSecretFile(file, platform.files);
    });
  };
  const encryptKey = secret("encrypt_key", values.encryptKey, values.encryptKeyFile);
  const rpcAuth = secret("rpc_auth", values.rpcAuth, values.rpcAuthFile);
  if (isWorldReadable(values.keyringFile, platform.files)) warn(values.keyringFile);
  return { encryptKey, access: readTokens(rpcAuth, values), credentials };
}

/** The options that take a path, each with the option that takes the secret itself. */
const PATH_OPTIONS = [
  ["encryptKeyFile", "encrypt_key_file", "encrypt_key", looksLikeKey],
  ["keyringFile", "keyring_file", "encrypt_key", looksLikeKey],
  ["rpcAuthFile", "rpc_auth_file", "rpc_auth", looksLikeToken],
] as const;

/** @throws {ConfigError} if an option has a secret in place of a path. The usual error would print it. */
export function refuseMisplacedSecrets(values: SecretValues, files: Files): void {
  for (const [field, key, right, looksLikeSecret] of PATH_OPTIONS) {
    if (!looksLikeSecret(values[field]) || attempt(() => files.stat(values[field])) !== undefined) continue;
    throw new ConfigError(
      `'${key}' is not the path of a file, and looks like a secret. Put the secret in '${right}', or in a file`,
    );
  }
}

/** The path of a systemd credential (`LoadCredential=` in the unit). Undefined if there is no such credential. */
export function credentialFile(name: string, platform: Platform): string | undefined {
  const directory = platform.env("CREDENTIALS_DIRECTORY");
  if (directory === undefined) return undefined;
  const path = `${directory}/${name}`;
  return platform.files.stat(path) === undefined ? undefined : path;
}

function readTokens(rpcAuth: string, { readTokens, writeTokens, adminTokens }: SecretValues): AccessTokens {
  const named = (role: Role, tokens: ReadonlyMap<string, string>) =>
    Array.from(tokens, ([name, token]) => ({ name, role, token }));
  const tokens = [
    ...rpcAuth === "" ? [] : named("admin", new Map([["rpc_auth", rpcAuth]])),
    ...named("read", readTokens),
    ...named("write", writeTokens),
    ...named("admin", adminTokens),
  ];
  for (const [index, { name, token }] of tokens.entries()) {
    if (token === "") throw new ConfigError(`The token '${name}' is empty`);
    const other = tokens.slice(0, index).find((each) => each.name === name || each.token === token);
    if (other?.name === name) throw new ConfigError(`Two tokens have the name '${name}'`);
    if (other !== undefined) {
      throw new ConfigError(`The tokens '${other.name}' and '${name}' have the same value`);
    }
  }
  return new AccessTokens(tokens);
}

/** Health check HTTP headers that are not secret. All other headers are assumed to contain secrets. */
const PUBLIC_HEADERS = ["host", "x-forwarded-proto"];

/** True if any option contains a secret. The path to a secret file does not count. */
export function hasSecret(layer: ConfigLayer): boolean {
  const headers = (layer.checks ?? []).flatMap(Object.entries).filter(([key]) =>
    key.toLowerCase() === "headers"
  )
    .flatMap(([, value]) => Object.keys(value ?? {}));
  return headers.some((name) => !PUBLIC_HEADERS.includes(name.toLowerCase())) ||
    OPTION_ENTRIES.some(([field, { secret }]) => secret === true && (layer[field] ?? "") !== "");
}

/** True if every user on the host can read the file. False for directories and missing files. */
export function isWorldReadable(path: string, files: Files): boolean {
  try {
    const facts = files.stat(path);
    return facts?.isWorldReadable === true && !facts.isDirectory;
  } catch {
    return false; // The failure is reported when the file is read.
  }
}

/** Formats the warning for a world-readable file that contains secrets. */
export function readableSecretText(path: string): string {
  return `${WARNING_PREFIX}every user of this host can read the secrets in ${path}. Run: ${
    shellCommand("chmod o-r", { path })
  }`;
}
