/** Creates an application's user account and its directories. This code runs as root. */
import { MOUNT_TABLE_PATH, mountPointsIn } from "../base/mount_table.ts";
import type { Platform } from "../platform/platform.ts";
import { STATE_PARENT, stateDirectory, userOf } from "./app.ts";
import { asUserOf } from "./running_version.ts";
import { outputOf } from "./shell.ts";

type Host = Pick<Platform, "files" | "runScript">;

export async function provideUser(app: string, host: Host): Promise<void> {
  const user = userOf(app);
  const root = stateDirectory(app);
  await host.files.ownDirectory(STATE_PARENT, 0o755);
  if (await homeOf(user, host) === undefined) {
    const options =
      `--system --user-group --no-create-home --home-dir ${root}/home --shell /usr/sbin/nologin`;
    await outputOf(`useradd ${options} ${user}`, host);
    await adoptFiles(app, host);
  }
  // Others can only see whether the link `current` exists.
  await outputOf(`install -d -o ${user} -g ${user} -m 751 ${root}`, host);
  await outputOf(asUserOf(app, `mkdir -p -m 750 ${root}/home ${root}/data`), host);
}

/**
 * Data that was restored before the user existed has the wrong owner. Root can change that only now, while no process of
 * the application can interfere. Links are not followed, and a mounted volume is left alone, because it may be shared.
 */
async function adoptFiles(app: string, host: Host): Promise<void> {
  const root = stateDirectory(app);
  if (host.files.stat(root) === undefined) return;
  // A strict umask during the restore would lock the application out.
  await outputOf(`chmod go+x ${STATE_PARENT}`, host);
  if (mountPointsIn(Deno.realPathSync(root), Deno.readTextFileSync(MOUNT_TABLE_PATH)).length > 0) return;
  await outputOf(`chown -hR ${userOf(app)}: ${root}`, host);
}

/** Undefined if the application can write to its data directory. */
export function findDataProblem(app: string, host: Host): Promise<string | undefined> {
  const [user, data] = [userOf(app), `${stateDirectory(app)}/data`];
  return outputOf(asUserOf(app, `test -w ${data}`), host).then(
    () => undefined,
    () =>
      `${user} cannot write to ${data}. If the data belongs to ${app} alone, run: chown -hR ${user}: ${data}`,
  );
}

/** @returns undefined if there is no such user. */
export async function homeOf(user: string, host: Host): Promise<string | undefined> {
  return (await outputOf(`getent passwd ${user} || true`, host)).split(":")[5];
}
