/** Notices a gzip or tar stream that stops early. Nothing else shows that the program which wrote to a pipe has died. */
import type { Gunzip } from "node:zlib";
import { TarEnd } from "./tar_end.ts";

const GZIP_MAGIC = [0x1f, 0x8b, 0x08];

export class ArchiveEnd {
  readonly #tar = new TarEnd();
  #gunzip: Gunzip | undefined = undefined;
  /** Resolves to false if the gzip data is incomplete or damaged. */
  #isWhole = Promise.resolve(true);
  #hasBegun = false;

  /** @param bytes must not change until the promise settles. The first call must have the whole magic number. */
  async write(bytes: Uint8Array): Promise<void> {
    if (!this.#hasBegun && GZIP_MAGIC.every((byte, index) => bytes[index] === byte)) this.#openGzip();
    this.#hasBegun = true;
    const gunzip = this.#gunzip;
    if (gunzip === undefined) return this.#tar.write(bytes);
    if (bytes.length === 0) return;
    await Promise.race([new Promise((resolve) => gunzip.write(bytes, resolve)), this.#isWhole]);
  }

  /** Call this at the end of the data. @returns the format that is incomplete, if any. */
  async cutFormat(): Promise<"gzip" | "tar" | undefined> {
    this.#gunzip?.end();
    if (!await this.#isWhole) return "gzip";
    return this.#tar.isCut ? "tar" : undefined;
  }

  #openGzip(): void {
    // Loading the module takes longer than a short command. Unlike `DecompressionStream`, it allows trailing zeros.
    const gunzip = process.getBuiltinModule("node:zlib").createGunzip({ chunkSize: 1 << 20 });
    this.#gunzip = gunzip.on("data", (bytes: Uint8Array) => this.#tar.write(bytes));
    this.#isWhole = new Promise((resolve) =>
      gunzip.on("end", () => resolve(true)).on("error", () => resolve(false))
    );
  }
}
