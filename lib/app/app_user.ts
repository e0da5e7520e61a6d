/** Creates an application's user account and its directories. This code runs as root. */
import { attempt } from "../base/attempt.ts";
import { MOUNT_TABLE_PATH, mountPointsIn } from "../base/mount_table.ts";
import { shellWord } from "../base/shell_command.ts";
import type { Platform } from "../platform/platform.ts";
import { STATE_PARENT, stateDirectory, userOf } from "./app.ts";
import { asUserOf } from "./running_version.ts";
import { outputOf } from "./shell.ts";

type Host = Pick<Platform, "files" | "runScript">;

/** The file system types that may be shared with other hosts, as reported by `stat -f`. */
const SHARED_FILE_SYSTEM = /^(?:nfs|cifs|smb|ceph|fuse|v9fs|gfs|gpfs|ocfs|lustre|(?:k-)?afs)/;

/** Creates the user and its directories if they are missing. @returns a warning, if any. */
export async function provideUser(app: string, host: Host): Promise<string | undefined> {
  const user = userOf(app);
  const root = stateDirectory(app);
  await host.files.ownDirectory(STATE_PARENT, 0o755);
  let warning: string | undefined;
  if (await homeOf(user, host) === undefined) {
    const options =
      `--system --user-group --no-create-home --home-dir ${root}/home --shell /usr/sbin/nologin`;
    await outputOf(`useradd ${options} ${user}`, host);
    await adoptFiles(app, host).catch(() => {
      warning =
        `could not make ${user} the owner of all files in ${root}. To list the remaining files: find ${root} ! -user ${user}`;
    });
  }
  // The mode only lets other users check whether the `current` symlink exists.
  await outputOf(`install -d -o ${user} -g ${user} -m 751 ${root}`, host);
  await outputOf(asUserOf(app, `mkdir -p -m 750 ${root}/home ${root}/data`), host);
  return warning;
}

/**
 * Fixes the ownership of data that was restored before the user existed. Root can do this safely only right after
 * creating the user, while no application process can interfere. Symbolic links are not followed. Mounted volumes,
 * network file systems and files with several hard links are left alone, because they may be shared.
 */
async function adoptFiles(app: string, host: Host): Promise<void> {
  const root = stateDirectory(app);
  if (host.files.stat(root) === undefined) return;
  // A strict umask during the restore would lock the application out.
  await outputOf(`chmod go+x ${STATE_PARENT}`, host);
  if (mountPointsIn(Deno.realPathSync(root), Deno.readTextFileSync(MOUNT_TABLE_PATH)).length > 0) return;
  if (SHARED_FILE_SYSTEM.test(await outputOf(`stat -f -c %T ${root}`, host))) return;
  // -execdir prevents the old owner from redirecting chown by replacing a directory. PATH is set because -execdir
  // rejects a PATH with relative entries.
  const chown = `-execdir chown -h ${userOf(app)}: {} +`;
  await outputOf(`PATH=/usr/bin:/bin find ${root} -depth '(' -type d -o -links 1 ')' ${chown}`, host);
}

/** Returns a warning if the application cannot write to its data directory. */
export function findDataProblem(app: string, host: Host): Promise<string | undefined> {
  const [user, data] = [userOf(app), `${stateDirectory(app)}/data`];
  // If `data` is a link, the advice names its target, so that the operator sees which files would change.
  const target = shellWord(attempt(() => Deno.realPathSync(data)) ?? data) ?? "DIRECTORY";
  return outputOf(asUserOf(app, `test -w ${data}`), host).then(
    () => undefined,
    () =>
      `${user} cannot write to ${data}. If the data belongs to ${app} alone, run: chown -hR ${user}: ${target}`,
  );
}

/** @returns undefined if there is no such user. */
export async function homeOf(user: string, host: Host): Promise<string | undefined> {
  return (await outputOf(`getent passwd ${user} || true`, host)).split(":")[5];
}
