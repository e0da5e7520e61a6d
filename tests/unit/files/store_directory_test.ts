/** What the store deletes and changes in its directory, on a real disk. */
import { NO_METRICS } from "../../../lib/base/metrics.ts";
import { SET_BYTES_DEFAULT } from "../../../lib/files/file_set.ts";
import { FileSets } from "../../../lib/files/file_sets.ts";
import { SharedPort } from "../../../lib/files/shared_port.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";

const platform = createPlatform();
const ports = await platform.filePorts();
const HASH = "a".repeat(64);
const IS_ROOT = Deno.uid() === 0;
const CAN_MOUNT = IS_ROOT &&
  new Deno.Command("sh", { args: ["-c", "unshare --mount true"] }).outputSync().success;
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
    const open = () =>
      FileSets.open({
        ...platform,
        self: "host",
        port: new SharedPort(),
        crypto: ports.crypto,
        disk: ports.openDisk(`${directory}/files`),
        label: "",
        addressOf: () => undefined,
        logger: { enabled: () => true, log: (_, text) => log.push(text) },
        metrics: NO_METRICS,
        setBytesMax: SET_BYTES_DEFAULT,
      }, { required: [], spare: [] });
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

test("a link to a directory of its own works, and is cleaned", async ({ sh, open, log }) => {
  await sh(`cd data; mkdir lost+found; ${OWN_ENTRIES}`);
  await deploy(await open());
  deepEqual([await sh("ls -A data"), log], ["lost+found", []]);
});

test("a directory with a foreign entry works, but loses nothing", async ({ sh, open, log }) => {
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
    match(log.splice(0).join("\n"), /^agent: .*\/files has entries that are not the agent's, such as '.*$/);
  }
});

test("a file that appears later stays", async ({ sh, open }) => {
  const sets = await open();
  await sh(`touch data/${HASH}`);
  await deploy(sets);
  equal(await sh("ls -A data"), HASH);
});

test("the link and the directory of another user are refused", async ({ sh, open }) => {
  await sh(`cd data; ${OWN_ENTRIES}; chown -h nobody ../files`);
  const before = await sh("find data");
  await rejects(open(), /the symbolic link .*\/files belongs to another user/);
  await sh("chown -h root files; chown nobody data");
  await rejects(open(), /the directory belongs to another user/);
  equal(await sh("find data"), before);
}, IS_ROOT);

test("a directory that was opened to its group is restricted again", async ({ sh, open }) => {
  await sh("chmod 2770 data");
  await deploy(await open());
  equal(await sh("stat -c %a data"), "700");
  for (const line of ["chmod 1777 data", "chmod 00770 data; touch data/foreign"]) {
    const mode = await sh(`${line}; stat -c %a data`);
    await rejects(deploy(await open()), /another user can write in this directory/);
    equal(await sh("stat -c %a data"), mode);
  }
});

test("a copy with read-only directories is deleted, but nothing behind its links", async ({ sh }) => {
  await sh(`mkdir -p data/copy/a/b/c outside; touch data/copy/a/b/c/file outside/file; chmod 555 outside
    ln -s ../../../outside data/copy/a/link; chmod 0 data/copy/a/b/c; chmod 555 data/copy/a/b data/copy/a data/copy`);
  const program = `
    const { DenoFileDisk } = await import("${
    import.meta.resolve("../../../lib/platform/files/deno_file_disk.ts")
  }");
    const disk = new DenoFileDisk(Deno.cwd() + "/data");
    await disk.list();
    await disk.remove("copy");`;
  // Root needs no permissions as long as it has these capabilities.
  const restricted = IS_ROOT ? "setpriv --bounding-set=-dac_override,-dac_read_search" : "";
  await sh(`${restricted} '${Deno.execPath()}' eval '${program}'`);
  equal(await sh("ls -A data; stat -c %a outside; ls outside; chmod 755 outside"), "555\nfile");
});

test("a file system that reports no blocks counts as having room", async ({ sh, open }) => {
  await sh("mount -t ramfs -o mode=700 ramfs data");
  await open().then(deploy).finally(() => sh("umount data"));
}, CAN_MOUNT);
