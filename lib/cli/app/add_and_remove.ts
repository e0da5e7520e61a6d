/** `serf app add` and `serf app remove`. */
import { DEFAULT_CLUSTER, isClusterName, NAME_RULE, unitOf } from "../../access/clusters.ts";
import { parseApp, parseAppName, serviceOf, stateDirectory, userOf } from "../../app/app.ts";
import { addApp, filesOf, findAgentService, removeApp } from "../../app/install.ts";
import type { AgentReport } from "../../health/report.ts";
import { listNames } from "../../health/text.ts";
import type { Platform } from "../../platform/platform.ts";
import { chosenCluster } from "../chosen_agent.ts";
import { type CommandContext, CommandFailure, orFail } from "../command.ts";
import { connectToStartingAgent, withClient } from "../rpc_options.ts";

type Context = CommandContext<Platform>;

export async function add(context: Context, name: string, processes: readonly string[]): Promise<number> {
  const { flags, platform } = context;
  const app = parseApp(name, processes);
  if (flags.bool("dry-run") === true) {
    const agent = await findAgentService(agentUnit(chosenCluster(context)), platform);
    platform.ui.out(filesOf(app, agent).map(({ path, text }) => `==> ${path} <==\n${text}`).join("\n"));
    return 0;
  }
  requireRootAndSystemd(platform);
  return await withClient(context, async (client) => {
    const report = await orFail("Error asking the agent", client.report());
    refuseOpenAgent(report);
    const agent = await findAgentService(agentUnit(report.cluster), platform);
    await orFail(`Error adding ${name}`, addApp(app, agent, platform));
    const services = app.processes.map((process) => serviceOf(name, process.name));
    platform.ui.out(
      `This host runs ${listNames(services)} as the user ${userOf(name)}, with the data in ${
        stateDirectory(name)
      }/data.\nTo deploy: serf rollout -retain -auto-rollback -file=app.tar.gz ${name} VERSION\n`,
    );
  }, connectToStartingAgent);
}

export async function remove({ platform }: Context, name: string): Promise<number> {
  const root = stateDirectory(parseAppName(name));
  requireRootAndSystemd(platform);
  await orFail(`Error removing ${name}`, removeApp(name, platform));
  platform.ui.out(
    `Removed ${name} from this host. Its data stays in ${root}/data, beside its versions with their secrets.\n` +
      `To delete all that: rm -r ${root} && userdel ${userOf(name)}\n`,
  );
  return 0;
}

function agentUnit(cluster: string = DEFAULT_CLUSTER): string {
  if (!isClusterName(cluster)) throw new CommandFailure(NAME_RULE);
  return unitOf(cluster);
}

function requireRootAndSystemd({ files }: Platform): void {
  if (files.stat("/run/systemd/system") === undefined) {
    throw new CommandFailure(
      "'serf app' needs Linux with systemd. Elsewhere, write a handler for 'serf rollout'",
    );
  }
  if (Deno.uid() !== 0) throw new CommandFailure("Only root can add and remove an application. Use sudo");
}

/** On such an agent, a hole in one application would let an intruder deploy to all hosts. */
function refuseOpenAgent({ keys, isKeyReadable, cluster }: AgentReport): void {
  if (keys.length > 0 && isKeyReadable !== true) return;
  const fault = keys.length === 0
    ? "The agent has no key, so every host in the network could deploy"
    : "Every user of this host can get the cluster's key, and so could the application";
  const init = cluster === undefined ? "serf init" : `serf init -cluster=${cluster}`;
  throw new CommandFailure(
    `${fault}. Run '${init} -access=group' and 'systemctl restart ${agentUnit(cluster)}'`,
  );
}
