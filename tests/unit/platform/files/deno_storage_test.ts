import { equal, ok, rejects } from "../../../support/assert.ts";
import { StorageError } from "../../../../lib/base/errors.ts";
import { openDenoStorage } from "../../../../lib/platform/files/deno_storage.ts";
import { write } from "../../../contract/storage_contract.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const modeOf = (path: string) => Deno.statSync(path).mode! & 0o777;

async function withDirectory(run: (directory: string) => Promise<void>): Promise<void> {
  const directory = Deno.realPathSync(Deno.makeTempDirSync({ prefix: "serf-storage-" }));
  try {
    await run(directory);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}

async function fault(action: () => Promise<unknown>): Promise<string> {
  let message = "";
  await rejects(action, (error) => {
    ok(error instanceof StorageError);
    message = error.message;
    return true;
  });
  return message;
}

Deno.test("openDenoStorage() throws Go's text when a file cannot be opened", () =>
  withDirectory(async (directory) => {
    const missing = `${directory}/none/snapshot`;
    equal(await fault(() => openDenoStorage(missing)), `open ${missing}: no such file or directory`);
    equal(await fault(() => openDenoStorage(directory)), `open ${directory}: is a directory`);
    equal(await fault(() => openDenoStorage("/dev/null")), "open /dev/null: not a regular file");
  }));

Deno.test("A replacement of a storage keeps the file's mode, and leaves no other file", () =>
  withDirectory(async (directory) => {
    const path = `${directory}/snapshot`;
    const storage = await openDenoStorage(path);
    equal(modeOf(path) & 0o600, 0o600);
    Deno.chmodSync(path, 0o600);
    Deno.writeTextFileSync(`${path}.compact`, "of an attempt that a crash interrupted");
    await write(storage, "replace", bytes("new\n"));
    storage.close();
    equal(modeOf(path), 0o600);
    equal(Deno.readTextFileSync(path), "new\n");
    equal([...Deno.readDirSync(directory)].length, 1);
  }));

Deno.test({
  name:
    "A replacement of a storage keeps the owner of another user's file, so that this user's agent can still open it",
  // Only root can create such a file.
  ignore: Deno.uid() !== 0,
  fn: () =>
    withDirectory(async (directory) => {
      const path = `${directory}/snapshot`;
      Deno.writeTextFileSync(path, "old\n", { mode: 0o640 });
      Deno.chownSync(path, 12_345, 12_345);
      const storage = await openDenoStorage(path);
      await write(storage, "replace", bytes("new\n"));
      await write(storage, "append", bytes("more\n"));
      storage.close();
      equal(Deno.readTextFileSync(path), "new\nmore\n");
      equal(modeOf(path), 0o640);
      equal(Deno.statSync(path).uid, 12_345);
    }),
});

Deno.test({
  name: "A replacement of a storage replaces another user's file also if root may not change owners",
  ignore: Deno.uid() !== 0,
  fn: () =>
    withDirectory(async (directory) => {
      const path = `${directory}/snapshot`;
      const fs = process.getBuiltinModule("node:fs");
      const { fchown } = fs;
      Deno.writeTextFileSync(path, "old\n");
      Deno.chownSync(path, 12_345, 12_345);
      const refuse = (_file: number, _uid: number, _gid: number, done: (error: Error) => void) =>
        done(new Error("EPERM: operation not permitted, fchown"));
      Object.assign(fs, { fchown: refuse });
      try {
        const storage = await openDenoStorage(path);
        await write(storage, "replace", bytes("new\n"));
        storage.close();
      } finally {
        fs.fchown = fchown;
      }
      equal(Deno.readTextFileSync(path), "new\n");
    }),
});

Deno.test("A replacement of a storage replaces the target of a symbolic link, not the link", () =>
  withDirectory(async (directory) => {
    Deno.mkdirSync(`${directory}/real`);
    Deno.writeTextFileSync(`${directory}/real/file`, "old\n");
    Deno.symlinkSync(`${directory}/real/file`, `${directory}/snapshot`);
    const storage = await openDenoStorage(`${directory}/snapshot`);
    await write(storage, "replace", bytes("new\n"));
    storage.close();
    ok(Deno.lstatSync(`${directory}/snapshot`).isSymlink);
    equal(Deno.readTextFileSync(`${directory}/real/file`), "new\n");
  }));

Deno.test("A replacement of a storage keeps the file when it fails", () =>
  withDirectory(async (directory) => {
    const path = `${directory}/snapshot`;
    const storage = await openDenoStorage(path);
    await write(storage, "append", bytes("old\n"));
    // A directory that is not empty prevents the temporary file.
    Deno.mkdirSync(`${path}.compact/x`, { recursive: true });
    ok((await fault(() => write(storage, "replace", bytes("new\n")))).startsWith(`open ${path}.compact: `));
    await write(storage, "append", bytes("waiting\n"));
    storage.close();
    equal(Deno.readTextFileSync(path), "old\nwaiting\n");
  }));

Deno.test("A replacement of a storage creates a file that was removed meanwhile", () =>
  withDirectory(async (directory) => {
    const path = `${directory}/snapshot`;
    const storage = await openDenoStorage(path);
    Deno.removeSync(path);
    await write(storage, "replace", bytes("new\n"));
    await write(storage, "append", bytes("more\n"));
    storage.close();
    equal(Deno.readTextFileSync(path), "new\nmore\n");
  }));

Deno.test("A new storage has the requested mode, also after a replacement", () =>
  withDirectory(async (directory) => {
    const path = `${directory}/events`;
    const storage = await openDenoStorage(path, { mode: 0o600 });
    equal(modeOf(path), 0o600);
    Deno.removeSync(path);
    await write(storage, "replace", bytes("new\n"));
    storage.close();
    equal(modeOf(path), 0o600);
  }));

Deno.test("openDenoStorage() does not read a file above the limit", () =>
  withDirectory(async (directory) => {
    const path = `${directory}/snapshot`;
    Deno.writeTextFileSync(path, "clock: 1\n");
    Deno.truncateSync(path, 2 ** 36);
    const storage = await openDenoStorage(path);
    storage.close();
    equal(storage.size, 2 ** 36);
    equal(storage.read().length, 0);
  }));

Deno.test("openDenoStorage() waits for the last writes of this process to the same file", () =>
  withDirectory(async (directory) => {
    const path = `${directory}/snapshot`;
    const first = await openDenoStorage(path, { isExclusive: true });
    first.write("replace", bytes("one\n"), () => first.write("sync", bytes("two\n"), () => first.close()));
    const second = await openDenoStorage(path, { isExclusive: true });
    second.close();
    equal(new TextDecoder().decode(second.read()), "one\ntwo\n");
  }));
