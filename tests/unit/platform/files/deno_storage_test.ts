import { deepEqual, equal, match, ok, rejects } from "../../../support/assert.ts";
import { StorageError } from "../../../../lib/base/errors.ts";
import { openDenoStorage } from "../../../../lib/platform/files/deno_storage.ts";
import { FileStorage } from "../../../../lib/platform/files/file_storage.ts";
import { directoryOf } from "../../../../lib/platform/files/file_writing.ts";
import { fromStartPath, fromThisDirectory } from "../../../../lib/platform/files/working_directory.ts";
import { createLibraryPlatform } from "../../../../lib/platform/deno_library.ts";
import { nodeDisk } from "../../../../lib/platform/node/node_disk.ts";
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

Deno.test("Replacing a storage file keeps its mode, and leaves no temporary file", () =>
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
  name: "Replacing another user's storage file keeps its owner and mode",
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
  name: "Replacing another user's storage file succeeds even if root is not allowed to change owners",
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

Deno.test("Replacing a storage file through a symbolic link replaces the target, not the link", () =>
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

Deno.test("A storage file is left intact if replacing it fails", () =>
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

Deno.test("Replacing a storage file recreates it if it was deleted", () =>
  withDirectory(async (directory) => {
    const path = `${directory}/snapshot`;
    const storage = await openDenoStorage(path);
    Deno.removeSync(path);
    await write(storage, "replace", bytes("new\n"));
    await write(storage, "append", bytes("more\n"));
    storage.close();
    equal(Deno.readTextFileSync(path), "new\nmore\n");
  }));

for (const [runtime, disk] of [["Deno", Deno], ["Node.js", nodeDisk]] as const) {
  Deno.test(`On ${runtime}, findMissing() distinguishes a deleted file, a deleted directory and a replaced file`, () =>
    withDirectory(async (directory) => {
      const path = `${directory}/state/snapshot`;
      Deno.mkdirSync(`${directory}/state`);
      const storage = await FileStorage.open(disk, path);
      const found = [await storage.findMissing()];
      for (
        const change of [
          () => Deno.renameSync(path, `${directory}/backup`),
          () => Deno.writeTextFileSync(path, "restored"),
          () => Deno.removeSync(`${directory}/state`, { recursive: true }),
          () => Deno.writeTextFileSync(`${directory}/state`, "not a directory"),
          () => (Deno.removeSync(`${directory}/state`), Deno.symlinkSync("state", `${directory}/state`)),
        ]
      ) {
        change();
        found.push(await storage.findMissing());
      }
      storage.close();
      deepEqual(found, [undefined, "file", undefined, "directory", undefined, undefined]);
    }));
}

Deno.test("A deleted file is recreated with its old mode only if mayRecreate() allows it, and its directory never is", () =>
  withDirectory(async (directory) => {
    const path = `${directory}/state/snapshot`;
    let mayRecreate = false;
    Deno.mkdirSync(`${directory}/state`);
    const storage = await openDenoStorage(path, { mayRecreate: () => mayRecreate });
    await write(storage, "replace", bytes("present\n"));
    equal(Deno.readTextFileSync(path), "present\n");
    Deno.chmodSync(path, 0o600);
    Deno.removeSync(path);
    for (const mode of ["replace", "sync"] as const) await write(storage, mode, bytes("lost\n"));
    deepEqual([...Deno.readDirSync(`${directory}/state`)], []);
    mayRecreate = true;
    await write(storage, "replace", bytes("new\n"));
    deepEqual([Deno.readTextFileSync(path), modeOf(path)], ["new\n", 0o600]);
    Deno.removeSync(`${directory}/state`, { recursive: true });
    for (mayRecreate of [true, false]) {
      match(await fault(() => write(storage, "replace", bytes("new\n"))), /no such file or directory$/);
    }
    storage.close();
    deepEqual([...Deno.readDirSync(directory)], []);
  }));

Deno.test("A file that is deleted during its last replacement stays deleted", () =>
  withDirectory(async (directory) => {
    const path = `${directory}/snapshot`;
    const open = (name, options) => {
      if (name.endsWith(".compact")) Deno.removeSync(path);
      return nodeDisk.open(name, options);
    };
    const storage = await FileStorage.open({ ...nodeDisk, open }, path, { mayRecreate: () => false });
    await write(storage, "replace", bytes("last\n"));
    storage.close();
    deepEqual([...Deno.readDirSync(directory)], []);
  }));

Deno.test("After a symbolic link or its target is deleted, the file is recreated at the configured path", () =>
  withDirectory(async (directory) => {
    const [link, target] = [`${directory}/snapshot`, `${directory}/target`];
    Deno.symlinkSync("target", link);
    const storage = await openDenoStorage(link);
    equal(await storage.findMissing!(), undefined);
    for (const deleted of [target, link]) {
      Deno.removeSync(deleted);
      equal(await storage.findMissing!(), "file");
      await write(storage, "replace", bytes(deleted));
      deepEqual([Deno.readTextFileSync(link), Deno.lstatSync(link).isSymlink], [deleted, deleted === target]);
    }
    storage.close();
    equal(Deno.readTextFileSync(target), target);
  }));

Deno.test("Outside Windows, only a slash separates a file from its directory", () => {
  deepEqual(["snapshot", "state/a\\b"].map((path) => directoryOf(Deno, path)), [".", "state"]);
});

Deno.test("On Windows, a storage finds its directory in a path with backslashes", () =>
  withDirectory(async (directory) => {
    const slashed = (path: string) => path.replaceAll("\\", "/");
    const disk = {
      ...nodeDisk,
      build: { os: "windows" },
      lstat: (path) => nodeDisk.lstat(slashed(path)),
      open: (path, options) => nodeDisk.open(slashed(path), options),
    };
    Deno.mkdirSync(`${directory}/state`);
    const storage = await FileStorage.open(disk, `${directory}\\state\\snapshot`);
    Deno.removeSync(`${directory}/state/snapshot`);
    equal(await storage.findMissing(), "file");
    Object.assign(disk, { rename: (from, to) => nodeDisk.rename(slashed(from), slashed(to)) });
    await write(storage, "replace", bytes("new\n"));
    Deno.removeSync(`${directory}/state/snapshot`);
    Deno.removeSync(`${directory}/state`);
    equal(await storage.findMissing(), "directory");
    storage.close();
  }));

/** Pretends that the working directory changes. `undefined` is a deleted one. */
async function withCwd(run: (change: (directory: string | undefined) => void) => unknown): Promise<void> {
  const { cwd } = Deno;
  try {
    await run((directory) => Deno.cwd = () => directory ?? ok(false));
  } finally {
    Deno.cwd = cwd;
  }
}

Deno.test("A relative path still refers to the same location after the agent's working directory is deleted", () =>
  withCwd((change) => {
    const start = Deno.cwd();
    equal(fromStartPath("state/"), "state/");
    change(undefined);
    deepEqual(["state/", "/state"].map(fromStartPath), [`${start}/state/`, "/state"]);
  }));

Deno.test("In the library, a relative path still refers to the same file after the program changes its working directory", () =>
  withDirectory((directory) =>
    withCwd(async (change) => {
      change(undefined);
      const unknown = fromThisDirectory();
      change(directory);
      const known = fromThisDirectory();
      equal(known("a/b"), "a/b");
      const opening = createLibraryPlatform().openStorage("relative.snapshot");
      change("/elsewhere");
      deepEqual([known("a/b"), known("/a"), known("c:"), unknown("a")], [
        `${directory}/a/b`,
        "/a",
        `${directory}/c:`,
        "a",
      ]);
      const storage = await opening;
      equal(await storage.findMissing!(), undefined);
      storage.close();
      ok(Deno.statSync(`${directory}/relative.snapshot`).isFile);
    })
  ));

Deno.test("On Windows, a path with a drive or a leading separator is not relative", () =>
  withCwd((change) => {
    const build = Object.getOwnPropertyDescriptor(Deno, "build")!;
    change("D:\\app");
    Object.defineProperty(Deno, "build", { value: { os: "windows" }, configurable: true });
    const current = fromThisDirectory();
    Object.defineProperty(Deno, "build", build);
    change("D:\\");
    deepEqual(["C:\\s", "\\\\host\\s", "a\\s"].map(current), ["C:\\s", "\\\\host\\s", "D:\\app/a\\s"]);
  }));

Deno.test("A new storage file has the requested mode, even after it is recreated", () =>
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
