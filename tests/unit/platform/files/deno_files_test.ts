import { deepEqual, equal, rejects, throws } from "../../../support/assert.ts";
import { needing, NON_UTF8_NAMES } from "../../../support/capabilities.ts";
import { DenoFiles } from "../../../../lib/platform/files/deno_files.ts";

const files = new DenoFiles();

/** Runs `body` in a temporary directory. */
async function inDirectory(body: (directory: string) => void | Promise<void>): Promise<void> {
  const directory = Deno.makeTempDirSync();
  try {
    await body(directory);
  } finally {
    Deno.chmodSync(directory, 0o700);
    Deno.removeSync(directory, { recursive: true });
  }
}

function modeOf(path: string): number {
  return Deno.statSync(path).mode! & 0o7777;
}

Deno.test("DenoFiles throws errors with Go's texts", async () => {
  await inDirectory(async (directory) => {
    const missing = `${directory}/missing`;
    const file = `${directory}/file`;
    Deno.writeTextFileSync(file, "x");
    throws(() => files.readText(missing), { message: `open ${missing}: no such file or directory` });
    throws(() => files.readText(directory), { message: `read ${directory}: is a directory` });
    throws(() => files.readText(`${file}/x`), { message: `open ${file}/x: not a directory` });
    Deno.symlinkSync(missing, `${directory}/astray`);
    throws(() => files.readText(`${directory}/astray`), {
      message: `open ${directory}/astray: no such file or directory`,
    });
    Deno.symlinkSync(`${directory}/circle`, `${directory}/circle`);
    throws(() => files.readText(`${directory}/circle`), {
      message: `open ${directory}/circle: too many levels of symbolic links`,
    });
    throws(() => files.listDirectory(missing), { message: `open ${missing}: no such file or directory` });
    throws(() => files.listDirectory(file), { message: `readdirent ${file}: not a directory` });
    throws(() => files.stat(`${file}/x`), { message: `stat ${file}/x: not a directory` });
    await rejects(() => files.writeText(`${missing}/x`, "", 0o600), {
      message: `open ${missing}/x: no such file or directory`,
    });
    throws(() => files.stat("a\0b"), { message: "stat a\0b: invalid argument" });
    throws(() => files.readText("a\0b"), { message: "open a\0b: invalid argument" });
    await rejects(() => files.writeText("a\0b", "", 0o600), { message: "open a\0b: invalid argument" });
    await rejects(() => files.writeText(directory, "", 0o600), {
      message: `open ${directory}: is a directory`,
    });
    equal(files.stat(missing), undefined);
    // On macOS, a new file inherits its directory's group.
    Deno.chownSync(file, null, Deno.gid());
    for (const [mode, isWorldReadable] of [[0o700, false], [0o644, true]] as const) {
      Deno.chmodSync(file, mode);
      deepEqual(files.stat(file), { isDirectory: false, isFile: true, isWorldReadable, gid: Deno.gid() });
    }
    equal(files.stat(directory)?.isDirectory, true);
  });
});

Deno.test("DenoFiles.refusePipes() lets readText() read only regular files", async () => {
  await inDirectory((directory) => {
    const guarded = new DenoFiles();
    const link = `${directory}/link`;
    equal(guarded.readText("/dev/null"), "");
    guarded.refusePipes();
    throws(() => guarded.readText("/dev/null"), { message: "open /dev/null: not a regular file" });
    throws(() => guarded.readText(link), { message: `open ${link}: no such file or directory` });
    throws(() => guarded.readText(directory), { message: `read ${directory}: is a directory` });
    Deno.symlinkSync(`${directory}/file`, link);
    Deno.writeTextFileSync(`${directory}/file`, "text");
    equal(guarded.readText(link), "text");
  });
});

Deno.test("DenoFiles.readText() reads 8 MiB, and refuses a longer or an endless file by its name", () =>
  inDirectory((directory) => {
    const path = `${directory}/file`;
    const text = "0123456789abcdef".repeat(512 * 1024);
    Deno.writeTextFileSync(path, text);
    equal(files.readText(path) === text, true);
    Deno.writeTextFileSync(path, " ", { append: true });
    for (const each of [path, "/dev/zero"]) {
      throws(() => files.readText(each), { message: `${each} is too long: the limit is 8 MiB` });
    }
  }));

Deno.test("DenoFiles.readText() reads text in the encodings that Windows programs use", async () => {
  await inDirectory((directory) => {
    const path = `${directory}/file`;
    const text = '{"node_name":"\u00e9\u{1f600}"}';
    const units = Array.from({ length: text.length + 1 }, (_, i) => `\ufeff${text}`.charCodeAt(i));
    const little = Uint8Array.from(units.flatMap((unit) => [unit & 0xff, unit >> 8]));
    const big = Uint8Array.from(units.flatMap((unit) => [unit >> 8, unit & 0xff]));
    for (
      const bytes of [new TextEncoder().encode(text), new TextEncoder().encode(`\ufeff${text}`), little, big]
    ) {
      Deno.writeFileSync(path, bytes);
      equal(files.readText(path), text);
    }
  });
});

Deno.test({
  ...needing(
    [NON_UTF8_NAMES],
    "DenoFiles.listDirectory() lists names that are not UTF-8, with a lone surrogate for each byte",
  ),
  fn: async () =>
    await inDirectory((directory) => {
      const script = 'cd "$1" && touch "$(printf "\\351.json")" a.json';
      new Deno.Command("sh", { args: ["-c", script, "sh", directory] }).outputSync();
      deepEqual(files.listDirectory(directory).map(({ name }) => name), ["a.json", "\udce9.json"]);
    }),
});

Deno.test("DenoFiles.listDirectory() sorts names by their bytes", async () => {
  await inDirectory((directory) => {
    // No two names differ only in case, because some disks ignore case.
    const names = ["b", "a", "C", "\u{1f600}", "\u{e9}", "\u{ff61}", "ab", "a.json"];
    for (const name of names.slice(0, 5)) Deno.writeTextFileSync(`${directory}/${name}`, "");
    for (const name of names.slice(5)) Deno.mkdirSync(`${directory}/${name}`);
    const encoder = new TextEncoder();
    const hex = (name: string) => Array.from(encoder.encode(name), (byte) => byte.toString(16)).join();
    const expected = names.toSorted((a, b) => hex(a) < hex(b) ? -1 : 1);
    const listed = files.listDirectory(directory);
    deepEqual(listed.map(({ name }) => name), expected);
    deepEqual(listed.find(({ name }) => name === "ab"), { name: "ab", isDirectory: true });
    deepEqual(listed.find(({ name }) => name === "b"), { name: "b", isDirectory: false });
  });
});

Deno.test("DenoFiles.writeText() creates a file with the given mode, and no other file", async () => {
  await inDirectory(async (directory) => {
    const path = `${directory}/new`;
    await files.writeText(path, "gr\u{f6}\u{df}er\n", 0o600);
    equal(files.readText(path), "gr\u{f6}\u{df}er\n");
    equal(modeOf(path), 0o600);
    deepEqual(files.listDirectory(directory).map(({ name }) => name), ["new"]);
  });
});

Deno.test("DenoFiles.writeText() replaces a file and keeps its mode", async () => {
  await inDirectory(async (directory) => {
    const path = `${directory}/file`;
    Deno.writeTextFileSync(path, "a long old text");
    Deno.chmodSync(path, 0o640);
    const before = Deno.openSync(path);
    await files.writeText(path, "new", 0o600);
    equal(files.readText(path), "new");
    equal(modeOf(path), 0o640);
    // The open handle still reads the old text, which shows that the file was replaced, not overwritten.
    const buffer = new Uint8Array(100);
    equal(new TextDecoder().decode(buffer.subarray(0, before.readSync(buffer)!)), "a long old text");
    before.close();
    deepEqual(files.listDirectory(directory).map(({ name }) => name), ["file"]);
  });
});

Deno.test("DenoFiles.writeText() writes to the target of a symbolic link, and keeps the link", async () => {
  await inDirectory(async (directory) => {
    Deno.mkdirSync(`${directory}/real`);
    Deno.writeTextFileSync(`${directory}/real/file`, "old");
    Deno.symlinkSync("real/file", `${directory}/link`);
    await files.writeText(`${directory}/link`, "new", 0o600);
    equal(Deno.lstatSync(`${directory}/link`).isSymlink, true);
    equal(Deno.readTextFileSync(`${directory}/real/file`), "new");
  });
});

Deno.test("DenoFiles.writeText() creates the missing target of a symbolic link", async () => {
  await inDirectory(async (directory) => {
    Deno.mkdirSync(`${directory}/real`);
    Deno.symlinkSync("real/file", `${directory}/link`);
    await files.writeText(`${directory}/link`, "new", 0o600);
    equal(Deno.lstatSync(`${directory}/link`).isSymlink, true);
    equal(Deno.readTextFileSync(`${directory}/real/file`), "new");
    equal(modeOf(`${directory}/real/file`), 0o600);
    Deno.symlinkSync("none/file", `${directory}/astray`);
    await rejects(() => files.writeText(`${directory}/astray`, "new", 0o600), {
      message: `open ${directory}/astray: no such file or directory`,
    });
  });
});

/** Runs `body` while every rename fails with this error. */
async function withFailingRename(message: string, code: string, body: () => Promise<void>): Promise<void> {
  const original = Deno.rename;
  Deno.rename = () => Promise.reject(Object.assign(new Error(message), { code }));
  try {
    await body();
  } finally {
    Deno.rename = original;
  }
}

Deno.test("DenoFiles.writeText() overwrites a file that cannot be replaced", async () => {
  await inDirectory(async (directory) => {
    const path = `${directory}/file`;
    Deno.writeTextFileSync(path, "old and longer");
    await withFailingRename("Device or resource busy (os error 16)", "EBUSY", async () => {
      await files.writeText(path, "new", 0o600);
    });
    equal(files.readText(path), "new");
    deepEqual(files.listDirectory(directory).map(({ name }) => name), ["file"]);
  });
});

Deno.test("DenoFiles.writeText() keeps the old file when the disk is full", async () => {
  await inDirectory(async (directory) => {
    const path = `${directory}/file`;
    Deno.writeTextFileSync(path, "old");
    await withFailingRename("No space left on device (os error 28)", "ENOSPC", async () => {
      await rejects(() => files.writeText(path, "new", 0o600), {
        message: `open ${path}: no space left on device`,
      });
    });
    equal(files.readText(path), "old");
    deepEqual(files.listDirectory(directory).map(({ name }) => name), ["file"]);
  });
});
