/** Holds the tokens that RPC and HTTP clients use to authenticate. */
import { isSameToken } from "./token.ts";
import type { Role } from "./roles.ts";
import { SERVICE_TOKEN_DIR } from "./token_files.ts";

export interface AccessToken {
  /** The name that the audit log shows for this token. */
  readonly name: string;
  readonly role: Role;
  /** The secret that the client sends. Never logged. */
  readonly token: string;
  /** For a guest: the directory with the tokens, if commands must be told where it is. */
  readonly tokenDir?: string;
}

/** The implicit token that every client gets if no tokens are configured. */
const NO_TOKEN: AccessToken = { name: "", role: "admin", token: "" };
/** Used instead of {@linkcode NO_TOKEN} once the agent has issued tokens. */
const GUEST: AccessToken = { name: "", role: "guest", token: "" };
/** Used instead of {@linkcode NO_TOKEN} for an HTTP client on another host. */
export const REMOTE_GUEST: AccessToken = { ...GUEST };

/**
 * The current tokens. All servers of an agent share this object. A reload replaces the tokens in it.
 */
export class AccessTokens {
  // At most one entry for each token in the configuration.
  #tokens: readonly AccessToken[];
  #issued: readonly AccessToken[] = [];
  #guest = GUEST;
  // At most one listener for each server.
  readonly #listeners: (() => void)[] = [];

  constructor(tokens: readonly AccessToken[]) {
    this.#tokens = tokens;
  }

  /** Creates an instance with a single `admin` token, or with no tokens if `token` is "". */
  static of(token: string): AccessTokens {
    return new AccessTokens(token === "" ? [] : [{ name: "rpc_auth", role: "admin", token }]);
  }

  /** The rights of a client that has sent no token. Undefined if every client must send one. */
  get initial(): AccessToken | undefined {
    if (this.#tokens.length > 0) return undefined;
    return this.#issued.length > 0 ? this.#guest : NO_TOKEN;
  }

  /** True if a client without a token may do everything. */
  get isOpen(): boolean {
    return this.initial === NO_TOKEN;
  }

  /** Adds the tokens that the agent generated for `token_dir`. They survive reloads. */
  issue(tokens: readonly AccessToken[], tokenDir = SERVICE_TOKEN_DIR): void {
    this.#issued = tokens;
    // Commands find the directory of a service by themselves.
    if (tokenDir.split("@")[0] !== SERVICE_TOKEN_DIR) this.#guest = { ...GUEST, tokenDir };
  }

  /** Compares only the configured tokens. */
  hasSameTokens(other: AccessTokens): boolean {
    return this.#tokens.length === other.#tokens.length &&
      other.#tokens.every((token) => this.isValid(token));
  }

  /**
   * Returns the token that equals `sent`. Always compares all tokens, so that the response time reveals
   * nothing about them.
   */
  find(sent: string): AccessToken | undefined {
    let found = sent === "" ? this.initial : undefined;
    for (const each of [...this.#tokens, ...this.#issued]) if (isSameToken(sent, each.token)) found = each;
    return found;
  }

  /** True if the token is still configured, with the same name, role and secret. */
  isValid(accepted: AccessToken): boolean {
    if (accepted === REMOTE_GUEST) return this.isOpen;
    const { name, role, token } = accepted;
    const known = this.find(token);
    return known?.name === name && known.role === role;
  }

  /** Replaces the configured tokens with those of `other`, and calls the listeners of {@linkcode onReplaced}. */
  replace(other: AccessTokens): void {
    this.#tokens = other.#tokens;
    for (const listener of this.#listeners) listener();
  }

  onReplaced(listener: () => void): void {
    this.#listeners.push(listener);
  }
}
