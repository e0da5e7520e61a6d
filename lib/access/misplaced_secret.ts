/** Recognizes secrets that were given in place of a path or an address, so that messages don't repeat them. */

/** What messages show in place of a secret. */
export const HIDDEN = "<hidden>";

/** A join secret. Its body begins with `["`, or `Wy` in base64. */
const JOIN_SECRET = /serf\d+:Wy/;
/** At least 16 bytes in base64, alone or as the first key of a keyring. */
const BASE64 = /^[\s["']*([A-Za-z0-9+/]{22,}=*)(?:["'].*|\s*)$/s;
/** Has a directory, an extension or an unexpanded variable, or is a short name. */
const ORDINARY_PATH = /[/\\]|\.\w{1,8}$|^(?:\$\{?|%)[A-Z_]{2}|^[a-z]{0,20}(?:[._-][a-z]{1,20})*$|^.{0,5}$/s;
/** Characters that are common in passwords, but not in paths. */
const PASSWORD_SIGNS = /[!#&^|;<>]/;
/** Consul's cloud auto-join, such as `provider=aws tag_key=serf`, which can include credentials. */
const AUTO_JOIN = /(?:^|[\s"'])(provider=[\w"-]+)(?:[\s']|$)/;

/** True if text that names no file looks like an encryption key, a keyring or a join secret. */
export function looksLikeKey(path: string): boolean {
  const encoded = BASE64.exec(path)?.[1] ?? "";
  // A path can consist of the characters of base64, but it has no padding, and few capitals and digits.
  const isRandom = encoded.replace(/[^A-Z0-9]/g, "").length > encoded.length / 4;
  return JOIN_SECRET.test(path) || encoded.endsWith("=") || isRandom;
}

/** True if text that names no file looks more like a token or a password than like a path. */
export function looksLikeToken(path: string): boolean {
  return looksLikeKey(path) || PASSWORD_SIGNS.test(path) || !ORDINARY_PATH.test(path);
}

/** Explains a join address that {@linkcode withoutSecret} masks. Undefined for any other address. */
export function findSecretAddress(option: string, address: string): string | undefined {
  if (AUTO_JOIN.test(address)) {
    return `Consul's cloud auto-join is not supported in '${option}'. Set 'join_command' to a command that prints the addresses`;
  }
  if (withoutSecret(address) === address) return undefined;
  if (JOIN_SECRET.test(address)) {
    return `'${option}' has a join secret. Pass that to 'serf init -join=-' instead`;
  }
  return `'${option}' has a key or a password. Write only a host and a port there, and put a key in 'encrypt_key'`;
}

/**
 * Masks a join address that is, or may contain, a secret. Such an address can never be reached, and neither can the
 * result. All other addresses are returned unchanged.
 */
export function withoutSecret(address: string): string {
  const provider = AUTO_JOIN.exec(address)?.[1];
  if (provider !== undefined) return `${provider} ${HIDDEN}`;
  // A host name can look like a key without padding.
  const isSecret = JOIN_SECRET.test(address) || BASE64.test(address) && /[=+]/.test(address);
  return isSecret ? HIDDEN : address.replace(/(?<=:\/\/)[^/@]*@|^[^/@]*:[^/@]*@/, `${HIDDEN}@`);
}
