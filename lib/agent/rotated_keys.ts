/**
 * Keeps the keys of an agent without a keyring file in `SNAPSHOT.keys`, so that it can rejoin after a key rotation.
 *
 * The file is one line of base64: a JSON list of the keys, encrypted like a packet with the configured key. A key that
 * was kept off the disk therefore stays off it, and the file is void once the configured key changes.
 */
import { attempt } from "../base/attempt.ts";
import { decodeBase64, encodeBase64 } from "../base/base64.ts";
import { encodeText } from "../base/byte_text.ts";
import { bytesEqual } from "../base/bytes.ts";
import { errorText } from "../base/error_text.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import type { Files, Platform } from "../platform/platform.ts";
import type { DiskWatch } from "../support/disk_watch.ts";
import { decodeJson } from "../wire/json.ts";
import { CIPHER_OVERHEAD_BYTES } from "../wire/packet_cipher.ts";
import type { AgentConfig } from "./config/agent_config.ts";
import { createKeyring } from "./gossip_keys.ts";
import { writeJsonFile } from "./json_file.ts";

/** Authenticated along with the keys, so that no packet can pass for the file. A label has at most 255 bytes. */
const CONTEXT = "serf-keys 1".padEnd(256);

/** Returns the keys that an agent with this configuration would start with, the primary key first. */
export async function keysAtStart(
  configured: Uint8Array,
  snapshotPath: string,
  files: Files,
): Promise<Uint8Array[]> {
  const text = snapshotPath === "" ? undefined : attempt(() => files.readText(pathOf(snapshotPath)));
  return (text === undefined ? undefined : await decrypt(text, configured)) ?? [configured];
}

/** For an agent that has moved to a keyring file. The retired key would still unlock the file. */
export async function removeRotatedKeys(
  { snapshotPath, keyringFile }: AgentConfig,
  files: Files,
): Promise<void> {
  if (snapshotPath === "" || keyringFile === "") return;
  const path = pathOf(snapshotPath);
  if (files.absolutePath(keyringFile) !== files.absolutePath(path)) await files.remove(path);
}

function pathOf(snapshotPath: string): string {
  return `${snapshotPath}.keys`;
}

/** @returns undefined if the text is damaged, or was encrypted with another key. */
async function decrypt(text: string, key: Uint8Array): Promise<Uint8Array[] | undefined> {
  const cipher = await createKeyring([key]);
  return attempt(() => {
    const sealed = decodeBase64(text.trim());
    return (decodeJson(cipher!.open(sealed, 0, sealed.length, encodeText(CONTEXT))) as string[]).map(
      decodeBase64,
    );
  });
}

export class RotatedKeys {
  /** The key that the next start will find in the configuration, as far as the agent knows. */
  configured: Uint8Array;
  readonly #path: string;
  readonly #platform: Pick<Platform, "files" | "random">;
  readonly #disk: DiskWatch;
  readonly #logger: Logger;
  #newest: readonly Uint8Array[] = [];
  #hasFailed = false;

  /** @param snapshotPath "" if the agent has no snapshot, and so saves nothing. */
  constructor(
    configured: Uint8Array,
    snapshotPath: string,
    platform: Pick<Platform, "files" | "random">,
    disk: DiskWatch,
    logger: Logger,
  ) {
    this.configured = configured;
    this.#path = snapshotPath && pathOf(snapshotPath);
    this.#platform = platform;
    this.#disk = disk;
    this.#logger = logger;
  }

  /** True unless a restart is known to lose the changes. */
  get bridgesRestarts(): boolean {
    return this.#path !== "" && !this.#hasFailed;
  }

  /** Returns the keys to start with. Removes a void file, which the retired key would still unlock. */
  async restore(): Promise<Uint8Array[]> {
    const { files } = this.#platform;
    const path = this.#path;
    try {
      if (path === "" || files.stat(path) === undefined) return [this.configured];
      const keys = await decrypt(files.readText(path), this.configured);
      const text = keys === undefined
        ? `Removing ${path}, because the configured key does not unlock it`
        : `Restored keyring with ${keys.length} keys from ${path}`;
      this.#logger.log(LogLevel.info, `agent: ${text}`);
      if (keys !== undefined) return keys;
      await files.remove(path);
    } catch (error) {
      this.#logger.log(LogLevel.warn, `agent: Using only the configured key: ${errorText(error)}`);
    }
    return [this.configured];
  }

  /** Never rejects. The agent may lack write access to the directory, which must not block a key rotation. */
  async save(keys: readonly Uint8Array[]): Promise<void> {
    if (this.#path === "") return;
    // If the write queue is full, the keys still get saved. A write that is already queued will pick them up.
    this.#newest = keys;
    try {
      await this.#disk.enqueue(this.#path, () => this.#write());
      this.#hasFailed = false;
    } catch (error) {
      this.#hasFailed = true;
      this.#logger.log(LogLevel.warn, `agent: A restart will lose the changed keys: ${errorText(error)}`);
    }
  }

  async #write(): Promise<void> {
    const { files, random } = this.#platform;
    const keys = this.#newest;
    if (keys.length === 1 && bytesEqual(keys[0]!, this.configured)) return await files.remove(this.#path);
    const plaintext = encodeText(JSON.stringify(keys.map(encodeBase64)));
    const sealed = new Uint8Array(plaintext.length + CIPHER_OVERHEAD_BYTES);
    (await createKeyring([this.configured]))!.sealInto(sealed, 0, plaintext, encodeText(CONTEXT), random);
    await writeJsonFile("keyring", this.#path, files, `${encodeBase64(sealed)}\n`);
  }
}
