/**
 * Authenticates dashboard _visitors_. A visitor is a user who logs in with their own token instead of the token passed
 * to `serf ui`. To validate the token, `serf ui` uses it to log in to the agent.
 *
 * Visitors only get read access, because their requests go through a shared RPC connection. That connection may have
 * more privileges than the visitor does.
 */
import { type AccessToken, AccessTokens } from "../access/access_tokens.ts";
import { errorText } from "../base/error_text.ts";
import type { RpcClient } from "../rpc/rpc_client.ts";
import { RpcError, RpcErrorText } from "../rpc/rpc_error.ts";
import { HttpError } from "./http_error.ts";

/** The maximum number of concurrent logins. Anyone who can reach the page can start one. */
const LOGINS_MAX = 8;

export class Visitors {
  /** The token passed to `serf ui`, plus the tokens of authenticated visitors. */
  readonly access: AccessTokens;
  readonly #own: AccessToken;
  readonly #connect: (token: string) => Promise<RpcClient>;
  /** At most one entry for each token of the agent. */
  readonly #admitted = new Set<AccessToken>();
  /** The running logins, by token. At most LOGINS_MAX entries. */
  readonly #logins = new Map<string, Promise<void>>();

  /**
   * @param own the token that grants the full privileges of `serf ui`. Must not be empty.
   * @param connect opens a connection to the agent with a token.
   */
  constructor(own: string, connect: (token: string) => Promise<RpcClient>) {
    this.access = AccessTokens.of(own);
    this.#own = this.access.find(own)!;
    this.#connect = connect;
  }

  /**
   * Adds a token to {@linkcode access} if the agent accepts it.
   * @throws {HttpError} 503 if the agent cannot be asked, in which case the token may still be valid.
   */
  async admit(token: string): Promise<void> {
    if (token === "" || this.access.find(token) !== undefined) return;
    if (!this.#logins.has(token)) {
      if (this.#logins.size >= LOGINS_MAX) {
        throw new HttpError(503, "Too many tokens are being checked. Try again.");
      }
      this.#logins.set(token, this.#logIn(token).finally(() => this.#logins.delete(token)));
    }
    await this.#logins.get(token);
  }

  async #logIn(token: string): Promise<void> {
    let client: RpcClient;
    try {
      client = await this.#connect(token);
      await client.accepted;
    } catch (error) {
      if (error instanceof RpcError && error.message === RpcErrorText.invalidToken) return;
      throw new HttpError(503, `The agent cannot check the token: ${errorText(error)}.`);
    }
    const visitor: AccessToken = { name: "visitor", role: "read", token };
    this.#admitted.add(visitor);
    this.#update();
    // Keep the connection open to detect revocation: the agent closes it when a reload removes the token.
    void client.closed.then(() => {
      this.#admitted.delete(visitor);
      this.#update();
    });
  }

  #update(): void {
    this.access.replace(new AccessTokens([this.#own, ...this.#admitted]));
  }
}
