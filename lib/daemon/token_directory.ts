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

/** A stalled disk must not delay the agent's exit. Any tokens left behind are no longer valid. */
const REMOVAL_MS_MAX = 2_000;
/** A slow startup must not make a health check time out. */
const PUBLISH_MS_MAX = 500;
const TOKEN_BYTES = 32;
const TOKEN_TEXT = new RegExp(`^${TOKEN_PREFIX}\\S*$`);
const ADDRESS_TEXT = /^(?:unix:.+|\S*:\d+)$/;
const FAILURE = "Error using 'token_dir'";

export class TokenDirectory {
  readonly #path: string;
  readonly #platform: Platform;
  readonly #tokens: readonly (AccessToken & { readonly mode: number })[];
  readonly #published = Promise.withResolvers<void>();
  #isPublished = false;

  /** Creates the directory if necessary, and makes the agent accept the new tokens. @throws {ConfigError} */
  static async open(
    { tokenDir, access }: Pick<AgentConfig, "tokenDir" | "access">,
    platform: Platform,
  ): Promise<TokenDirectory> {
    const path = platform.files.absolutePath(tokenDir);
    const directory = new TokenDirectory(path, platform);
    await orExplainAsync(FAILURE, async () => {
      await platform.files.ownDirectory(path, 0o755);
      // If this directory is missing, nobody has chosen a group. The agent's own may include all users, as on macOS.
      await platform.files.ownDirectory(`${path}/${GROUP_DIRECTORY}`, 0o700);
      directory.#requireNoForeignFile();
      await directory.#requireNoOtherAgent();
    });
    access.issue(directory.#tokens, path);
    return directory;
  }

  private constructor(path: string, platform: Platform) {
    this.#path = path;
    this.#platform = platform;
    this.#tokens = TOKEN_FILES.map((file) => ({ ...file, token: newToken(platform.random) }));
  }

  /** Scripts get no token, because a program that they start as another user would inherit it. */
  get scriptVariables(): Record<string, string> {
    return { SERF_TOKEN_DIR: this.#path };
  }

  /**
   * Writes the files. Call this after binding the RPC address, but before serving requests (local_login.ts).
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
    this.#published.resolve();
  }

  /** Returns a platform whose scripts wait for the files, because the first health checks start before they exist. */
  delayScripts(platform: Platform): Platform {
    return {
      ...platform,
      runScript: async (script, options) => {
        if (!this.#isPublished) await waitAtMost(platform.clock, this.#published.promise, PUBLISH_MS_MAX);
        return await platform.runScript(script, options);
      },
    };
  }

  /** Call this before releasing the RPC address. After that, the files may belong to the next agent. */
  async withdraw(): Promise<void> {
    if (this.#isPublished) await waitAtMost(this.#platform.clock, this.#removeFiles(), REMOVAL_MS_MAX);
  }

  /** The agent overwrites these files. A file with unexpected content is the user's, such as a token for `tokens`. */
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

  /** If another agent's files were overwritten, nobody could control that agent anymore. */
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
