/** What the store deletes and changes in its directory, on a real disk. */
import { NO_METRICS } from "../../../lib/base/metrics.ts";
import { SET_BYTES_DEFAULT } from "../../../lib/transfer/file_set.ts";
import { FileSets } from "../../../lib/transfer/file_sets.ts";
import { SharedPort } from "../../../lib/transfer/shared_port.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";

const platform = createPlatform();
const ports = await platform.filePorts();
const HASH = "a".repeat(64);
const IS_ROOT = Deno.uid() === 0;
const CAN_MOUNT = IS_ROOT &&
  new Deno.Command("sh", { args: ["-c", "unshare --mount true"] }).outputSync().success;
/** As on a system other than Linux. Deno itself needs the link to its executable. */
const HIDE_MOUNT_TABLE =
  `mount -t tmpfs tmpfs /proc; mkdir /proc/self; ln -s '${Deno.execPath()}' /proc/self/exe`;
const OWN_ENTRIES = `mkdir copy-0123abcd; touch copy-0123abcd/app ${HASH} ${HASH}.part`;

/** The store's path is `files`, a link to the empty directory `data`. */
function test(name: string, run, isPossible = true) {
  const ignore = Deno.build.os !== "linux" || !isPossible;
  Deno.test(`store: ${name}`, { ignore, sanitizeOps: false, sanitizeResources: false }, async () => {
    const directory = await Deno.makeTempDir();
    const log = [];
    const sh = async (line: string) => {
      const result = await new Deno.Command("sh", { args: ["-ec", line], cwd: directory }).output();
      ok(result.success, new TextDecoder().decode(result.stderr));
      return new TextDecoder().decode(result.stdout).trim();
    };
    const open = (name = "files", required = []) =>
      FileSets.open({
        ...platform,
        self: "host",
        port: new SharedPort(),
        crypto: ports.crypto,
        disk: ports.openDisk(`${directory}/${name}`),
        label: "",
        addressOf: () => undefined,
        logger: { enabled: () => true, log: (_, text) => log.push(text) },
        metrics: NO_METRICS,
        setBytesMax: SET_BYTES_DEFAULT,
      }, { required, spare: [] });
    await sh("mkdir -m 700 data; ln -s data files");
    await run({ sh, open, log }).finally(() => Deno.remove(directory, { recursive: true }));
  });
}

/** Stores a set, makes a copy of it, and lets the store delete both. */
async function deploy(sets): Promise<void> {
  const upload = sets.upload();
  await upload.append("app", Uint8Array.of(1, 2, 3));
  const claim = sets.claim(await upload.finish(), { isOrigin: true });
  upload.close();
  const copy = await claim.copy();
  deepEqual(await Deno.readFile(`${copy.path}/app`), Uint8Array.of(1, 2, 3));
  await copy.remove();
  claim.release();
  await sets.keep({ required: [], spare: [] });
}

/** Stores a set, and keeps it. */
async function keep(sets, byte: number) {
  const upload = sets.upload();
  await upload.append("app", Uint8Array.of(byte));
  const set = await upload.finish();
  await sets.keep({ required: [set], spare: [] });
  upload.close();
  return set;
}

/** A command that removes `data/copy` as the store does, and prints the error. */
function removal(): string {
  const module = import.meta.resolve("../../../lib/platform/files/deno_file_disk.ts");
  const program = `
    const disk = new (await import("${module}")).DenoFileDisk(Deno.cwd() + "/files");
    await disk.list();
    await disk.remove("copy").catch((error) => console.log(error.message));`;
  // Root needs no permissions as long as it has these capabilities.
  const restricted = IS_ROOT ? "setpriv --bounding-set=-dac_override,-dac_read_search,-fowner" : "";
  return `${restricted} '${Deno.execPath()}' eval '${program}'`;
}

/** Runs a script in a mount namespace of its own, so that no mount outlives it. */
function isolated(script: string): string {
  return `unshare --mount sh -es <<'END'\n${script}\nEND`;
}

test("a symbolic link to a dedicated directory is accepted, and old entries there are deleted", async ({ sh, open, log }) => {
  await sh(`cd data; mkdir lost+found; ${OWN_ENTRIES}`);
  await deploy(await open());
  deepEqual([await sh("ls -A data"), log], ["lost+found", []]);
});

test("a directory with entries that the agent did not create is used, but nothing in it is deleted", async ({ sh, open, log }) => {
  const other = "b".repeat(64);
  const foreign = [
    "echo data > .hidden",
    "mkdir postgres; echo data > postgres/table",
    "mkdir copy-of-photos",
    `mkdir ${other}`,
    `ln -s /etc/passwd ${other}`,
    `truncate -s 5M ${other}`,
  ];
  for (const line of foreign) {
    await sh(`rm -r data; mkdir -m 755 data; cd data; ${OWN_ENTRIES}; ${line}`);
    const listing = () => sh("find data -printf '%p %m\\n' | sort");
    const before = await listing();
    await deploy(await open());
    equal(await listing(), before, line);
    match(
      log.splice(0).join("\n"),
      /^agent: .*\/files contains entries that the agent did not create, such as '.*$/,
    );
  }
});

test("a file that someone adds after the store was opened is not deleted", async ({ sh, open }) => {
  const sets = await open();
  await sh(`touch data/${HASH}`);
  await deploy(sets);
  equal(await sh("ls -A data"), HASH);
});

test("a symbolic link or directory that belongs to another user is refused", async ({ sh, open }) => {
  await sh(`cd data; ${OWN_ENTRIES}; chown -h nobody ../files`);
  const before = await sh("find data");
  await rejects(open(), /the symbolic link .*\/files belongs to another user/);
  await sh("chown -h root files; chown nobody data");
  await rejects(open(), /the directory belongs to another user/);
  equal(await sh("find data"), before);
}, IS_ROOT);

test("a group-writable directory is made private again, or refused if it looks shared", async ({ sh, open }) => {
  await sh("chmod 2770 data");
  await deploy(await open());
  equal(await sh("stat -c %a data"), "700");
  for (const line of ["chmod 1777 data", "chmod 00770 data; touch data/foreign"]) {
    const mode = await sh(`${line}; stat -c %a data`);
    await rejects(deploy(await open()), /another user can write to this directory/);
    equal(await sh("stat -c %a data"), mode);
  }
});

test("removing a copy deletes read-only directories, but does not follow symbolic links", async ({ sh }) => {
  await sh(`mkdir -p data/copy/a/b/c outside; touch data/copy/a/b/c/file outside/file; chmod 555 outside
    ln -s ../../../outside data/copy/a/link; chmod 0 data/copy/a/b/c; chmod 555 data/copy/a/b data/copy/a data/copy`);
  equal(await sh(removal()), "");
  equal(await sh("ls -A data; stat -c %a outside; ls outside; chmod 755 outside"), "555\nfile");
});

test("removing a copy skips mount points, and deletes everything else", async ({ sh }) => {
  const mounts = {
    "copy/a b/inner": "mount --bind outside",
    "copy/tmp": "mount -t tmpfs tmpfs",
    "copy": "mount --bind outside",
  };
  for (const [point, mount] of Object.entries(mounts)) {
    for (const prepare of point === "copy/tmp" ? ["", HIDE_MOUNT_TABLE] : [""]) {
      const output = await sh(isolated(`
        rm -rf data/copy; mkdir -p outside "data/${point}" data/copy/z; touch data/copy/.env data/copy/z/app
        ${mount} "data/${point}"; touch "data/${point}/table"; ${prepare}
        ${removal()}; find data -type f`));
      match(output, new RegExp(`^remove /.*/data/${point}: it is a mount point\\ndata/${point}/table$`));
    }
  }
}, CAN_MOUNT);

test("removing a copy leaves another user's directory, and deletes everything else", async ({ sh }) => {
  await sh(`mkdir -p data/copy/other; cd data/copy; touch other/file; chown -R nobody other
    for name in .env a z; do mkdir "$name.d"; touch "$name.d/$(printf '\\344')"; done; touch .env`);
  match(
    await sh(`${removal()}; find data -type f`),
    /^remove \S+\/other\/file: permission denied\ndata\/copy\/other\/file$/,
  );
}, IS_ROOT);

test("two agents that share a directory warn, and delete nothing until one has moved", async ({ sh, open, log }) => {
  await sh("ln -s data others");
  const [first, second] = [await open(), await open("others")];
  const [a, b] = [await keep(first, 1), await keep(second, 2)];
  match(log.join("\n"), /^agent: \S+\/others is the same directory as another agent's \S+\/files, so old/);
  const copy = await second.claim(b).copy();
  const before = await sh("ls -A data");
  first.close();
  const restarted = await open("files", [a]);
  equal(await sh("ls -A data"), before);
  await copy.remove();
  second.close();
  ok((await open("others", [b])).hasWhole(b));
  await restarted.keep({ required: [a], spare: [] });
  ok(await restarted.isOnDisk(a));
  await sh("rm others");
  await restarted.keep({ required: [], spare: [] });
  equal(await sh("ls -A data"), "");
});

test("an agent whose path has changed is not mistaken for a second agent", async ({ sh, open, log }) => {
  const set = await keep(await open(), 1);
  await sh("ln -s . same");
  ok((await open("same/files", [set])).hasWhole(set));
  await sh("mv files moved");
  await open("moved");
  deepEqual([await sh("ls -A data"), log], ["", []]);
});

test("a file system that reports no blocks counts as having room", async ({ sh, open }) => {
  await sh("mount -t ramfs -o mode=700 ramfs data");
  await open().then(deploy).finally(() => sh("umount data"));
}, CAN_MOUNT);
