/** The tests that every Storage must pass. They run on the simulated and on the real disk. */
import { equal, ok } from "../support/assert.ts";
import type { Storage, WriteMode } from "../../lib/base/ports.ts";

/** A file under test. */
export interface StorageWorld {
  /** Opens the file as a new process would. */
  open(): Promise<Storage>;
  close(): void;
}

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (storage: Storage) => new TextDecoder().decode(storage.read());

/** Writes, and waits for the end. */
export function write(storage: Storage, mode: WriteMode, content: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) =>
    storage.write(mode, content, (error) => error ? reject(error) : resolve())
  );
}

/**
 * Registers the tests.
 *
 * @param name the implementation's name, for the titles.
 * @param makeWorld called for each test. The file must not exist yet.
 */
export function storageContract(name: string, makeWorld: () => StorageWorld): void {
  const test = (what: string, body: (world: StorageWorld) => Promise<void>) => {
    Deno.test(`Storage contract: ${name}: ${what}`, async () => {
      const world = makeWorld();
      try {
        await body(world);
      } finally {
        world.close();
      }
    });
  };

  test("a new file is empty", async ({ open }) => {
    const storage = await open();
    equal(text(storage), "");
    equal(storage.size, 0);
  });

  test("the next process reads the appended bytes in order, and appends to them", async ({ open }) => {
    const first = await open();
    await write(first, "append", bytes("one\n"));
    await write(first, "sync", bytes("two\n"));
    const second = await open();
    equal(second.size, 8);
    equal(text(second), "one\ntwo\n");
    await write(second, "append", bytes("three\n"));
    equal(text(await open()), "one\ntwo\nthree\n");
  });

  test("a write can be empty", async ({ open }) => {
    const storage = await open();
    for (const mode of ["append", "sync", "replace"] as const) await write(storage, mode, bytes(""));
    equal(text(await open()), "");
  });

  test("replacing a file discards its old content, and later bytes are appended to the new content", async ({ open }) => {
    const storage = await open();
    await write(storage, "append", bytes("long and old\n"));
    await write(storage, "replace", bytes("new\n"));
    await write(storage, "append", bytes("more\n"));
    equal(text(await open()), "new\nmore\n");
  });

  test("a callback can begin the next write, and can close the file twice", async ({ open }) => {
    const storage = await open();
    await new Promise<void>((resolve) =>
      storage.write("append", bytes("a"), () =>
        storage.write("sync", bytes("b"), () => {
          storage.close();
          storage.close();
          resolve();
        }))
    );
    equal(text(await open()), "ab");
  });

  test("read() returns the written bytes, for any content and length", async ({ open }) => {
    const large = Uint8Array.from({ length: 3_000_000 }, (_, i) => (i * 7) % 251);
    await write(await open(), "append", large);
    const found = (await open()).read();
    equal(found.length, large.length);
    ok(found.every((byte, i) => byte === large[i]));
  });
}
