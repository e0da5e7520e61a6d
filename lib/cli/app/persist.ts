/** Implements `serf app persist`, which moves files from the running version's directory to `DATA_DIR`. */
import { parseAppName, stateDirectory } from "../../app/app.ts";
import { parseAppPath } from "../../app/app_paths.ts";
import { agentUnitsOf, ownUnits } from "../../app/install.ts";
import { persistScripts } from "../../app/persisted_paths.ts";
import { asUserOf } from "../../app/running_version.ts";
import { outputOf, quote } from "../../app/shell.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import type { Platform } from "../../platform/platform.ts";
import { type CommandContext, CommandFailure } from "../command.ts";
import { printable } from "../output.ts";
import { requireRootAndSystemd } from "./host_rights.ts";

export async function persist(
  { platform }: CommandContext<Platform>,
  name: string,
  args: readonly string[],
): Promise<number> {
  const root = stateDirectory(parseAppName(name));
  const named = [...new Set(args.map(parseAppPath))];
  if (named.length === 0) {
    throw new CommandFailure(
      `Name the files or directories to move, as in: serf app persist ${name} storage`,
    );
  }
  requireRootAndSystemd(platform, "move the files of an application");
  agentUnitsOf(name, platform);
  const paths = named.filter((path) => !named.some((other) => path.startsWith(`${other}/`)));
  const moves: string[] = [];
  for (const path of paths) {
    const { check, move } = persistScripts(root, path);
    const problem = await outputOf(asUser(name, check), platform);
    if (problem === "") moves.push(`(${move}) || exit`);
    else if (problem !== "done") throw new CommandFailure(printable`Cannot persist ${path}: ${problem}`);
  }
  if (moves.length > 0) await whileStopped(name, moves.join("\n"), platform);
  for (const path of paths) {
    platform.ui.out(
      printable`${path} is in ${root}/data/${path}. Every version on this host gets a link to it\n`,
    );
  }
  return 0;
}

/** The application owns its files, so root must not touch them. */
function asUser(app: string, script: string): string {
  return `(cd / && ${asUserOf(app, `sh -c ${quote(script)}`)})`;
}

/** Runs a script while neither a process, a one-off command nor a deployment can use the running version. */
async function whileStopped(app: string, script: string, platform: Platform): Promise<void> {
  const root = stateDirectory(app);
  const units = ownUnits(app, platform).filter(({ agentUnit }) => agentUnit !== undefined)
    .map(({ name }) => name).join(" ");
  const lock = `exec 8<${root}/current; flock --nonblock 8 ||
  { echo "a command from 'serf app run' is still running. Try again when it has finished"; exit 1; }`;
  const whole = `exec 9<${root}
flock --nonblock 9 || { echo "a deployment is in progress. Try again when it has finished"; exit 1; }
${asUser(app, lock)} 2>&1 || exit
running=
for unit in ${units}; do test "$(systemctl is-active "$unit")" = inactive || running="$running $unit"; done
trap 'test -z "$running" || systemctl start $running' EXIT
trap 'exit 1' HUP INT TERM
echo "Restarting the processes of ${app} on this host" >&2
systemctl stop ${units} 2>&1 && ${asUser(app, `${lock}\n${script}`)} 2>&1`;
  let output = "";
  const { failure } = await platform.runScript(whole, {
    env: {},
    input: NO_BYTES,
    onOutput: (chunk) => output += new TextDecoder().decode(chunk),
    onErrorOutput: (chunk) => platform.ui.err(new TextDecoder().decode(chunk)),
  });
  if (failure === undefined) return;
  throw new CommandFailure(printable`Error moving the files: ${output.trim().split("\n").at(-1) || failure}`);
}
