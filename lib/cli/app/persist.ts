/** Implements `serf app persist`, which moves files from the running version's directory to `DATA_DIR`. */
import { bootDirectory, parseAppName, stateDirectory } from "../../app/app.ts";
import { parseAppPath } from "../../app/app_paths.ts";
import { agentUnitsOf, checkMsOf, servicesOf } from "../../app/install.ts";
import { LIST, type PersistScripts, persistScripts } from "../../app/persisted_paths.ts";
import { hasVersion, scriptAsUserOf } from "../../app/running_version.ts";
import { outputOf, quote } from "../../app/shell.ts";
import { clusterOfUnit } from "../../app/units.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import { errorText } from "../../base/error_text.ts";
import type { Platform } from "../../platform/platform.ts";
import { agentOfCluster } from "../../rpc/named_agent.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { type CommandContext, CommandFailure } from "../command.ts";
import { printable } from "../output.ts";
import { connectToAgent } from "../rpc_options.ts";
import { requireRootAndSystemd } from "./host_rights.ts";
import { ServiceGuard } from "./service_guard.ts";
import { onStopSignal } from "./stop_signals.ts";

type Context = CommandContext<Platform>;

export async function persist(context: Context, name: string, args: readonly string[]): Promise<number> {
  parseAppName(name);
  const paths = args.map(parseAppPath);
  if (paths.length === 0) {
    throw new CommandFailure(
      `Name the files or directories to move, as in: serf app persist ${name} storage`,
    );
  }
  requireRootAndSystemd(context.platform, "move the files of an application");
  const cluster = clusterOfUnit(agentUnitsOf(name, context.platform)[0] ?? "");
  let client: RpcClient | undefined;
  const connect = async () =>
    client = await connectToAgent(context, agentOfCluster(cluster, context.platform));
  try {
    await persistPaths(name, paths, false, connect, context.platform);
  } finally {
    client?.close();
  }
  return 0;
}

/** An empty value doesn't forget the paths, because the next version would then start without their data. */
export function parsePersistFlag(text: string, app: string): string {
  if (text !== "") return parseAppPath(text);
  throw new CommandFailure(
    `-persist needs a directory. To stop persisting a path, delete its line in ${
      stateDirectory(app)
    }/data/${LIST}`,
  );
}

/** Completes `serf app add -persist`. On a host without a version, the paths are already listed. */
export async function persistAfterAdding(
  app: string,
  paths: readonly string[],
  client: RpcClient,
  platform: Platform,
): Promise<void> {
  if (hasVersion(app)) await persistPaths(app, paths, true, () => Promise.resolve(client), platform);
  else for (const path of paths) platform.ui.out(persistedText(app, path));
}

async function persistPaths(
  app: string,
  named: readonly string[],
  mayBeMissing: boolean,
  connect: () => Promise<RpcClient>,
  platform: Platform,
): Promise<void> {
  const paths = [...new Set(named)].filter((path) => !named.some((other) => path.startsWith(`${other}/`)));
  const findMoves = async () => {
    const moves: PersistScripts[] = [];
    for (const path of paths) {
      const scripts = persistScripts(stateDirectory(app), path, mayBeMissing);
      const problem = await outputOf(scriptAsUserOf(app, scripts.check), platform);
      if (problem === "") moves.push(scripts);
      else if (problem !== "done") throw new CommandFailure(printable`Cannot persist ${path}: ${problem}`);
    }
    return moves;
  };
  // Provisioning can repeat the command during a deployment, so take the lock only if there is something to do.
  if ((await findMoves()).length > 0) {
    using _lock = await lockDeployments(app, platform);
    await move(app, await findMoves(), await guardOf(app, connect, platform), platform);
  }
  for (const path of paths) platform.ui.out(persistedText(app, path));
}

function persistedText(app: string, path: string): string {
  return printable`${path} is in ${
    stateDirectory(app)
  }/data/${path}. Every version on this host gets a link to it\n`;
}

/** Takes the lock of the deployment steps. It lasts until the file is closed. */
async function lockDeployments(app: string, platform: Platform): Promise<Deno.FsFile> {
  const root = stateDirectory(app);
  const isLocked = await outputOf(`flock --nonblock ${root} true || echo locked`, platform) !== "";
  // After a boot, a held worker can start at any moment.
  if (isLocked || platform.files.stat(bootDirectory(app)) !== undefined) {
    const cause = isLocked ? "a deployment is in progress" : "this host is still catching up after its boot";
    throw new CommandFailure(`Error moving the files: ${cause}. Try again when it has finished`);
  }
  const directory = await Deno.open(root);
  await directory.lock(true);
  return directory;
}

/** The files can be moved even while the agent is down. */
async function guardOf(
  app: string,
  connect: () => Promise<RpcClient>,
  platform: Platform,
): Promise<ServiceGuard | undefined> {
  try {
    const client = await connect();
    await client.accepted;
    return new ServiceGuard(client, await client.report(), servicesOf(app, platform), platform);
  } catch (error) {
    platform.ui.err(
      printable`Warning: the processes will be neither drained nor checked: ${errorText(error)}\n`,
    );
    return undefined;
  }
}

/** Undoes the moves if a process was healthy before them, and doesn't come back. */
async function move(
  app: string,
  moves: readonly PersistScripts[],
  guard: ServiceGuard | undefined,
  platform: Platform,
): Promise<void> {
  const undoes: string[] = [];
  for (const { probe, undo } of moves) {
    undoes.push(undo(await outputOf(scriptAsUserOf(app, probe), platform)));
  }
  await runScript(lockOneOffs(app, "true"), "Error moving the files", platform);
  const restart = (scripts: readonly string[], prefix: string) => {
    const work = () => runScript(whileStopped(app, scripts, platform), prefix, platform);
    return guard?.whileDrained(work) ?? work();
  };
  // An immediate exit would leave the services drained.
  const interruption = new AbortController();
  using _listeners = onStopSignal(platform, () =>
    interruption.abort(
      new CommandFailure(
        `Interrupted after moving the files. Check the processes with: serf app status ${app}`,
      ),
    ));
  platform.ui.err(`Restarting the processes of ${app} on this host\n`);
  await restart(moves.map(({ move }) => move), "Error moving the files");
  const lost = await guard?.findLostCheck(interruption.signal, checkMsOf(app, platform));
  if (lost === undefined) return;
  platform.ui.err(printable`The check '${lost.name}' no longer passes. Moving the files back\n`);
  await restart(undoes, "The processes did not come back, and the files could not be moved back");
  throw new CommandFailure(
    `The processes did not come back, so the move was undone. See 'serf app logs ${app}'. ` +
      "If the application refuses links, as Deno's SQLite does, make it open the database in DATA_DIR. " +
      "If it is only slow to start, raise its handler's check_timeout, and try again",
  );
}

/** Returns a command that runs a script as the application's user, unless a one-off command is using the version. */
function lockOneOffs(app: string, script: string): string {
  return scriptAsUserOf(
    app,
    `exec 8<${stateDirectory(app)}/current; flock --nonblock 8 ||
  { echo "a command from 'serf app run' is still running. Try again when it has finished"; exit 1; }\n${script}`,
  );
}

/** Returns a script that stops the processes, runs the scripts until one fails, and starts the processes again. */
function whileStopped(app: string, scripts: readonly string[], platform: Platform): string {
  const units = servicesOf(app, platform).map((service) => `${service}.service`).join(" ");
  // Each script needs its own shell, because `set -e` has no effect in a subshell that is followed by `&&`.
  const commands = scripts.map((script) => lockOneOffs(app, `sh -c ${quote(script)}`));
  return `running=
for unit in ${units}; do test "$(systemctl is-active "$unit")" = inactive || running="$running $unit"; done
trap 'test -z "$running" || systemctl start $running' EXIT
trap 'exit 1' HUP INT TERM
${[`systemctl stop ${units}`, ...commands].join(" && ")}`;
}

async function runScript(script: string, prefix: string, platform: Platform): Promise<void> {
  let output = "";
  const { failure } = await platform.runScript(script, {
    env: {},
    input: NO_BYTES,
    onOutput: (chunk) => output += new TextDecoder().decode(chunk),
  });
  if (failure === undefined) return;
  throw new CommandFailure(printable`${prefix}: ${output.trim().split("\n").at(-1) || failure}`);
}
