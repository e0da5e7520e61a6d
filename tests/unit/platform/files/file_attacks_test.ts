/**
 * Attacks on files in another user's directory: that user replaces names by links while an agent writes as
 * root.
 */
import { deepEqual, equal, match, rejects, throws } from "../../../support/assert.ts";
import { DenoFiles } from "../../../../lib/platform/files/deno_files.ts";
import { openDenoStorage } from "../../../../lib/platform/files/deno_storage.ts";
import { write } from "../../../contract/storage_contract.ts";

const USER = 12_345;
const TEXT = new TextEncoder().encode("new\n");

/** A directory of the other user, and a file of root in another directory, which the attack tries to change. */
interface AttackScene {
  readonly directory: string;
  readonly victim: string;
  /** Runs a command as the other user. */
  asUser(command: string): void;
}

/** Registers a test. Only root can start processes of other users. */
function testAttack(name: string, run: (scene: AttackScene) => Promise<void>): void {
  const ignore = Deno.build.os === "windows" || Deno.uid() !== 0;
  Deno.test({ name, ignore, fn: () => withScene(run) });
}

async function withScene(run: (scene: AttackScene) => Promise<void>): Promise<void> {
  const root = Deno.realPathSync(Deno.makeTempDirSync());
  Deno.chmodSync(root, 0o755);
  const directory = `${root}/user`;
  const victim = `${root}/victim`;
  Deno.mkdirSync(directory);
  Deno.chownSync(directory, USER, USER);
  Deno.writeTextFileSync(victim, "secret", { mode: 0o600 });
  const asUser = (command: string) => {
    const options = { args: ["-c", command], cwd: directory, uid: USER, gid: USER };
    equal(new Deno.Command("/bin/sh", options).outputSync().code, 0, command);
  };
  try {
    await run({ directory, victim, asUser });
    const { uid, mode } = Deno.statSync(victim);
    equal(`${uid} ${(mode! & 0o7777).toString(8)} ${Deno.readTextFileSync(victim)}`, "0 600 secret");
  } finally {
    Deno.removeSync(root, { recursive: true });
  }
}

/** Calls `run`. Each time `run` creates a file, calls `attack` with its path, before anything is written. */
async function whenCreated(attack: (path: string) => void, run: () => Promise<void>): Promise<void> {
  const original = Deno.open;
  Deno.open = async (path, options) => {
    const file = await original(path, options);
    if (options?.createNew === true) attack(String(path));
    return file;
  };
  try {
    await run();
  } finally {
    Deno.open = original;
  }
}

testAttack("DenoFiles: a link in place of the new file changes no other file", async (scene) => {
  const { directory, victim, asUser } = scene;
  asUser("echo old > tags; chmod 666 tags");
  const attack = (path: string) => asUser(`mv '${path}' away; ln -s ${victim} '${path}'`);
  await whenCreated(attack, () => new DenoFiles().writeText(`${directory}/tags`, "new", 0o600));
});

testAttack("DenoStorage: a link in place of the new snapshot changes no other file", async (scene) => {
  const { directory, victim, asUser } = scene;
  Deno.writeTextFileSync(`${directory}/snapshot`, "old\n");
  const storage = await openDenoStorage(`${directory}/snapshot`);
  const attack = (path: string) => asUser(`mv '${path}' away; ln -s ${victim} '${path}'`);
  await whenCreated(attack, () => write(storage, "replace", TEXT));
  await write(storage, "sync", TEXT);
  storage.close();
});

testAttack("DenoFiles and DenoStorage do not follow links of another user", async (scene) => {
  const { directory, victim, asUser } = scene;
  asUser(`ln -s ${victim} file; ln -s .. up; ln -s ../made made`);
  for (const name of ["file", "up/victim", "made"]) {
    const path = `${directory}/${name}`;
    const refusal = /^open .*: the symbolic link .* belongs to another user, so/;
    for (
      const use of [() => new DenoFiles().writeText(path, "new", 0o600), () => openDenoStorage(path)]
    ) {
      await rejects(use, (error) => {
        match((error as Error).message, refusal);
        return true;
      });
    }
    await rejects(() => new DenoFiles().checkLinks(path), { message: /belongs to another user, so/ });
  }
  throws(() => Deno.statSync(`${directory}/../made`), Deno.errors.NotFound);
});

testAttack("DenoFiles and DenoStorage follow a user's link to a file of the same user", async (scene) => {
  const { directory, asUser } = scene;
  asUser("mkdir data; touch data/tags data/snapshot; ln -s data/tags tags; ln -s data/snapshot snapshot");
  for (const run of ["first", "second"]) {
    await new DenoFiles().writeText(`${directory}/tags`, run, 0o600);
    equal(Deno.readTextFileSync(`${directory}/data/tags`), run);
    const storage = await openDenoStorage(`${directory}/snapshot`);
    await write(storage, "replace", TEXT);
    await write(storage, "sync", TEXT);
    storage.close();
    equal(Deno.readTextFileSync(`${directory}/data/snapshot`), "new\nnew\n");
  }
});

testAttack(
  "DenoFiles and DenoStorage refuse another user's link to a missing file, and suggest the direct path",
  async (scene) => {
    const { directory, asUser } = scene;
    asUser("mkdir data; ln -s data/file file; ln -s data directory");
    for (const path of [`${directory}/file`, `${directory}/directory/file`]) {
      const message = new RegExp(`existing file .*Use the path without the link: ${directory}/data/file$`);
      await rejects(() => openDenoStorage(path), { message });
      await rejects(() => new DenoFiles().writeText(path, "new", 0o600), { message });
    }
    deepEqual([...Deno.readDirSync(`${directory}/data`)], []);
    // The path that the message names works at every start.
    for (let start = 0; start < 2; start++) (await openDenoStorage(`${directory}/data/file`)).close();
  },
);

testAttack("DenoFiles.writeText() keeps the owner of another user's file", async ({ directory, asUser }) => {
  asUser("echo a longer text > tags; chmod 640 tags");
  await new DenoFiles().writeText(`${directory}/tags`, "new", 0o600);
  const { uid, gid, mode } = Deno.statSync(`${directory}/tags`);
  equal(`${uid} ${gid} ${(mode! & 0o7777).toString(8)}`, `${USER} ${USER} 640`);
  equal(Deno.readTextFileSync(`${directory}/tags`), "new");
});

testAttack("DenoFiles.writeText() writes to a pipe or a device, and does not replace it", async (scene) => {
  const { directory, asUser } = scene;
  asUser("mkfifo tags");
  await new DenoFiles().writeText(`${directory}/tags`, "new", 0o600);
  equal(Deno.lstatSync(`${directory}/tags`).isFifo, true);
});
