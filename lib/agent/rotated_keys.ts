/**
 * Keeps the keys of an agent without a keyring file in `SNAPSHOT.keys`, so that it can rejoin after a key rotation.
 *
 * The file is one line of base64: a JSON list of the keys, encrypted like a packet with the configured key. A key that
 * was kept off the disk therefore stays off it, and the file is void once the configured key changes.
 *
 * Users give their own key files such names too, so a file with any other content is never deleted or overwritten.
 */
import { attempt } from "../base/attempt.ts";
import { decodeBase64, encodeBase64 } from "../base/base64.ts";
import { encodeText } from "../base/byte_text.ts";
import { bytesEqual } from "../base/bytes.ts";
import { errorText } from "../base/error_text.ts";
import { StorageError } from "../base/errors.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { FOREIGN_FILE_TEXT } from "../base/recognized_texts.ts";
import type { Files, Platform } from "../platform/platform.ts";
import type { DiskWatch } from "../support/disk_watch.ts";
import { FOREIGN_FILE_ADVICE } from "../support/file_signature.ts";
import { decodeJson } from "../wire/json.ts";
import { CIPHER_OVERHEAD_BYTES } from "../wire/packet_cipher.ts";
import type { AgentConfig } from "./config/agent_config.ts";
import { createKeyring } from "./gossip_keys.ts";
import { writeJsonFile } from "./json_file.ts";

/** Authenticated along with the keys, so that no packet can pass for the file. A label has at most 255 bytes. */
const CONTEXT = "serf-keys 1".padEnd(256);
/** The size of a list with one 16-byte key, encrypted. That is more than the longest key. */
const SEALED_BYTES_MIN = JSON.stringify([encodeBase64(new Uint8Array(16))]).length + CIPHER_OVERHEAD_BYTES;
/** The first byte of an encrypted packet. */
const CIPHER_VERSION = 1;

/** Failures that mean that this host isn't set up for the file, as opposed to a fault of the disk. */
const NOT_ALLOWED = [
  "permission denied",
  "operation not permitted",
  "read-only file system",
  FOREIGN_FILE_TEXT,
];

/** Returns the keys that an agent with this configuration would start with, the primary key first. */
export async function keysAtStart(
  configured: Uint8Array,
  snapshotPath: string,
  files: Files,
): Promise<Uint8Array[]> {
  const text = snapshotPath === "" ? undefined : attempt(() => readOwn(pathOf(snapshotPath), files));
  return (text === undefined ? undefined : await decrypt(text, configured)) ?? [configured];
}

/** For an agent that has moved to a keyring file. The retired key would still unlock the file. */
export async function removeRotatedKeys(
  { snapshotPath, keyringFile }: AgentConfig,
  files: Files,
): Promise<void> {
  if (snapshotPath === "" || keyringFile === "") return;
  const path = pathOf(snapshotPath);
  if (attempt(() => readOwn(path, files)) !== undefined) await files.remove(path);
}

/**
 * @returns undefined if the file is missing or empty, or a crash has zeroed it.
 * @throws {Error} if the file cannot be read, or no agent wrote it.
 */
function readOwn(path: string, files: Files): string | undefined {
  const facts = files.stat(path);
  if (facts === undefined) return undefined;
  // Reading a pipe would block, or take away what was meant for another reader.
  const text = facts.isFile ? files.readText(path).replaceAll("\0", "") : undefined;
  if (text === "") return undefined;
  if (text === undefined || !isSealedList(text)) throw new StorageError(`open ${path}: ${FOREIGN_FILE_TEXT}`);
  return text;
}

/**
 * True if the text has the form in which an agent writes the file, whichever key it used. It may be cut, as long as it
 * is too long to be a key.
 */
function isSealedList(text: string): boolean {
  const line = text.trim();
  const sealed = attempt(() => decodeBase64(line.slice(0, line.length - line.length % 4)));
  return sealed !== undefined && sealed.length >= SEALED_BYTES_MIN && sealed[0] === CIPHER_VERSION;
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
      const stored = path === "" ? undefined : readOwn(path, files);
      if (stored === undefined) return [this.configured];
      const keys = await decrypt(stored, this.configured);
      const text = keys === undefined
        ? `Removing ${path}, because the configured key does not unlock it`
        : `Restored keyring with ${keys.length} keys from ${path}`;
      this.#logger.log(LogLevel.info, `agent: ${text}`);
      if (keys !== undefined) return keys;
      await files.remove(path);
    } catch (error) {
      this.#onFailure("Using only the configured key", error);
    }
    return [this.configured];
  }

  /**
   * A setup for HashiCorp's agent may grant write access to the snapshot alone. That must not block a key rotation, so
   * an agent that may not write the file acts like one without a snapshot.
   * @throws {Error} after any other failure, such as a full disk.
   */
  async save(keys: readonly Uint8Array[]): Promise<void> {
    if (this.#path === "") return;
    // If the write queue is full, the keys still get saved. A write that is already queued will pick them up.
    this.#newest = keys;
    try {
      await this.#disk.enqueue(this.#path, () => this.#write());
      this.#hasFailed = false;
    } catch (error) {
      this.#hasFailed = true;
      if (!NOT_ALLOWED.some((text) => errorText(error).endsWith(text))) throw error;
      this.#onFailure("A restart will lose the changed keys", error);
    }
  }

  #onFailure(effect: string, error: unknown): void {
    const cause = errorText(error);
    const advice = cause.endsWith(FOREIGN_FILE_TEXT) ? `. ${FOREIGN_FILE_ADVICE}` : "";
    this.#hasFailed = true;
    this.#logger.log(LogLevel.warn, `agent: ${effect}: ${cause}${advice}`);
  }

  async #write(): Promise<void> {
    const { files, random } = this.#platform;
    const path = this.#path;
    // This waits out a stalled disk on another thread. Any error in the path also makes the write fail.
    await files.checkLinks(path).catch(() => {});
    const stored = readOwn(path, files);
    const keys = this.#newest;
    if (keys.length === 1 && bytesEqual(keys[0]!, this.configured)) {
      return stored === undefined ? undefined : await files.remove(path);
    }
    const plaintext = encodeText(JSON.stringify(keys.map(encodeBase64)));
    const sealed = new Uint8Array(plaintext.length + CIPHER_OVERHEAD_BYTES);
    (await createKeyring([this.configured]))!.sealInto(sealed, 0, plaintext, encodeText(CONTEXT), random);
    await writeJsonFile("keyring", path, files, `${encodeBase64(sealed)}\n`);
  }
}
