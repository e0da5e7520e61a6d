/**
 * Implements `serf init -print`, which prints the join secret. The command asks the agent for the cluster's settings.
 * If the agent is not running, the settings are read from disk.
 */
import { SERVICE_TOKEN_DIR, tokenDirectory } from "../../access/token_files.ts";
import { DEFAULT_CLUSTER } from "../../access/clusters.ts";
import type { AgentConfig } from "../../agent/config/agent_config.ts";
import { readSettings, resolveConfig } from "../../agent/config/config_validate.ts";
import { type Invitation, invitationTo, withAddresses } from "../../agent/invitation.ts";
import { readKeyringFile } from "../../agent/keyring_file.ts";
import { keysAtStart } from "../../agent/rotated_keys.ts";
import { attempt } from "../../base/attempt.ts";
import type { Platform } from "../../platform/platform.ts";
import { chosenCluster } from "../chosen_agent.ts";
import { type CommandContext, CommandFailure, orFail } from "../command.ts";
import { orFailIfUnsupported } from "../supported_agent.ts";
import { readFormat } from "../output.ts";
import { connectToStartingAgent, isAbsence, withClient } from "../rpc_options.ts";
import { findOwnAddress } from "./own_address.ts";
import { choosePlaces } from "./places.ts";
import { rememberedMembers } from "./present_cluster.ts";
import { encodeSecret } from "./secret.ts";

const FAILURE = "Error getting the secret";

export async function printSecret(context: CommandContext<Platform>): Promise<number> {
  const { flags, platform } = context;
  const isJson = readFormat(flags) === "json";
  const print = (invitation: Invitation) => {
    const secret = encodeSecret(withAddresses(invitation, flags.list("retry-join") ?? []));
    platform.ui.out(`${isJson ? JSON.stringify({ secret, messages: [secret] }, null, 2) : secret}\n`);
  };
  const directory = await directoryToRead(context);
  if (directory === undefined) {
    return await withClient(
      context,
      async (client) => print(await orFailIfUnsupported(FAILURE, client.invitation())),
      connectToStartingAgent,
    );
  }
  print(await orFail(FAILURE, invitationInFiles(directory, platform)));
  platform.ui.err(
    `Warning: The secret was built from the files in ${directory}. If this agent missed a key ` +
      "rotation, the secret is outdated\n",
  );
  return 0;
}

/**
 * Chooses between reading the files and asking the agent. With `-dir`, the files are always used, because the agent at
 * their RPC address may belong to another directory. This is safe because a running agent keeps its files up to date.
 * @returns the config directory, or undefined if the agent should be asked.
 */
async function directoryToRead(context: CommandContext<Platform>): Promise<string | undefined> {
  const { flags, platform } = context;
  const dir = flags.text("dir");
  if (dir !== undefined) {
    if (flags.text("rpc-addr") !== undefined) {
      throw new CommandFailure("-dir cannot be used with -rpc-addr. Remove one of them");
    }
    return choosePlaces(DEFAULT_CLUSTER, dir, platform).directory;
  }
  const hasAddress = flags.text("cluster") === undefined && !!platform.env("SERF_RPC_ADDR");
  if (hasAddress || flags.text("rpc-addr") !== undefined) return undefined;
  const places = attempt(() => choosePlaces(chosenCluster(context) ?? DEFAULT_CLUSTER, undefined, platform));
  if (places === undefined) return undefined;
  // SERF_TOKEN_DIR can select an agent with other files. The container image sets it to the `run` folder of these.
  const own = [undefined, SERVICE_TOKEN_DIR, `${places.directory}/run`];
  if (chosenCluster(context) === undefined && !own.includes(tokenDirectory(platform))) return undefined;
  const isStopped = await connectToStartingAgent(context).then((client) => void client.close(), isAbsence);
  return isStopped ? places.directory : undefined;
}

async function invitationInFiles(directory: string, platform: Platform): Promise<Invitation> {
  const config = await resolveConfig(
    readSettings({ configPaths: [directory] }, platform, ignore),
    platform,
    ignore,
  );
  const key = await primaryKey(config, directory, platform);
  const { address } = await findOwnAddress(config, platform);
  return invitationTo(key, [address, ...rememberedMembers(config, platform.files)], config);
}

async function primaryKey(config: AgentConfig, directory: string, { files }: Platform): Promise<Uint8Array> {
  const { keyringFile, encryptKey, snapshotPath } = config;
  const [key] = keyringFile !== ""
    ? readKeyringFile(keyringFile, files)
    : encryptKey === undefined
    ? []
    : await keysAtStart(encryptKey, snapshotPath, files);
  if (key === undefined) {
    throw new Error(
      `no encryption key found in ${directory}. Start the agent, or run 'serf init' to create a cluster`,
    );
  }
  if (!config.encryptVerifyIncoming || !config.encryptVerifyOutgoing) {
    throw new Error("the agent does not enforce encryption yet. Finish the change to encryption first");
  }
  return key;
}

function ignore(): void {}
