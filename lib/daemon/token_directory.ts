/**
 * Generates access tokens and writes them to files in `token_dir` for local clients to read. See
 * lib/access/token_files.ts for the client side.
 */
import type { AccessToken } from "../access/access_tokens.ts";
import {
  ADDRESS_FILE,
  comparableAddress,
  GROUP_DIRECTORY,
  TOKEN_FILES,
  TOKEN_PREFIX,
} from "../access/token_files.ts";
import type { AgentConfig } from "../agent/config/agent_config.ts";
import { attempt } from "../base/attempt.ts";
import type { Random } from "../base/ports.ts";
import type { Platform } from "../platform/platform.ts";
import { dial } from "../rpc/dial.ts";
import { orExplainAsync } from "../support/config_error.ts";
import { waitAtMost } from "../support/timing.ts";

/** A stalled disk must not hold up the end of the agent. Tokens that stay are worthless. */
const REMOVAL_MS_MAX = 2_000;
const TOKEN_BYTES = 32;
const TOKEN_TEXT = new RegExp(`^${TOKEN_PREFIX}\\S*$`);
const ADDRESS_TEXT = /^(?:unix:.+|\S*:\d+)$/;
const FAILURE = "Error using 'token_dir'";

export class TokenDirectory {
  readonly #path: string;
  readonly #platform: Platform;
  readonly #tokens: readonly (AccessToken & { readonly mode: number })[];
  #isPublished = false;

  /** Provides the directory, and makes the agent accept the new tokens. @throws {ConfigError} */
  static async open(
    { tokenDir, access }: Pick<AgentConfig, "tokenDir" | "access">,
    platform: Platform,
  ): Promise<TokenDirectory> {
    const path = platform.files.absolutePath(tokenDir);
    const directory = new TokenDirectory(path, platform);
    await orExplainAsync(FAILURE, async () => {
      await platform.files.ownDirectory(path, 0o755);
      // Nobody has chosen a group if this is missing. That of the agent's user can have all users, as on macOS.
      await platform.files.ownDirectory(`${path}/${GROUP_DIRECTORY}`, 0o700);
      directory.#requireNoForeignFile();
      await directory.#requireNoOtherAgent();
    });
    access.issue(directory.#tokens);
    return directory;
  }

  private constructor(path: string, platform: Platform) {
    this.#path = path;
    this.#platform = platform;
    this.#tokens = TOKEN_FILES.map((file) => ({ ...file, token: newToken(platform.random) }));
  }

  /** Scripts get the token in `SERF_RPC_AUTH`, because HashiCorp's client finds no files. */
  get scriptVariables(): Record<string, string> {
    const isSet = (name: string) => this.#platform.env(name) !== undefined;
    if (isSet("SERF_RPC_AUTH") || isSet("SERF_RPC_AUTH_FILE")) return {};
    return { SERF_RPC_AUTH: this.#tokens.find(({ role }) => role === "admin")!.token };
  }

  /**
   * Writes the files. Call this when the agent holds its RPC address, and before it answers there (local_login.ts).
   * @throws {ConfigError}
   */
  async publish(rpcAddress: string): Promise<void> {
    const address = comparableAddress(rpcAddress, this.#platform);
    await orExplainAsync(FAILURE, async () => {
      await this.#removeFiles();
      await this.#platform.files.create([
        ...this.#tokens.map(({ name, token, mode }) => ({
          path: `${this.#path}/${name}`,
          text: `${token}\n`,
          mode,
        })),
        { path: `${this.#path}/${ADDRESS_FILE}`, text: `${address}\n`, mode: 0o644 },
      ]);
    });
    this.#isPublished = true;
  }

  /** Call this before the agent gives up its RPC address. Afterwards, the files can be those of the next agent. */
  async withdraw(): Promise<void> {
    if (this.#isPublished) await waitAtMost(this.#platform.clock, this.#removeFiles(), REMOVAL_MS_MAX);
  }

  /** The agent replaces these files. One with other content is the user's, such as a token for `tokens`. */
  #requireNoForeignFile(): void {
    const contents = [
      { name: ADDRESS_FILE, pattern: ADDRESS_TEXT },
      ...TOKEN_FILES.map(({ name }) => ({ name, pattern: TOKEN_TEXT })),
    ];
    for (const { name, pattern } of contents) {
      const path = `${this.#path}/${name}`;
      // A crash can leave an empty file.
      const text = attempt(() => this.#platform.files.readText(path).trim()) ?? "";
      if (text === "" || pattern.test(text)) continue;
      throw new Error(`${path} was not written by an agent. Move it, or choose another directory`);
    }
  }

  /** Without its files, nobody could control the other agent any more. */
  async #requireNoOtherAgent(): Promise<void> {
    const other = attempt(() => this.#platform.files.readText(`${this.#path}/${ADDRESS_FILE}`).trim());
    if (other === undefined) return;
    const connection = await attempt(() => dial(this.#platform, other, undefined))?.catch(() => undefined);
    if (connection === undefined) return;
    connection.close();
    throw new Error(
      `the agent at ${other} is already using ${this.#path}. Give each agent its own directory`,
    );
  }

  async #removeFiles(): Promise<void> {
    for (const name of [ADDRESS_FILE, ...TOKEN_FILES.map(({ name }) => name)]) {
      await this.#platform.files.remove(`${this.#path}/${name}`);
    }
  }
}

function newToken(random: Random): string {
  const bytes = new Uint8Array(TOKEN_BYTES);
  random.fill(bytes);
  return TOKEN_PREFIX + Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
