/**
 * Inspects this host's files and running agent to see whether the host already has an encryption key or belongs to a
 * cluster.
 */
import { DEFAULT_CLUSTER, DEFAULT_RPC_ADDRESS } from "../../access/clusters.ts";
import { readSecretFile } from "../../access/secret_file.ts";
import type { ConfigValues } from "../../agent/config/config_layer.ts";
import { refuseMisplacedSecrets } from "../../agent/config/secrets.ts";
import { readKeyringFile } from "../../agent/keyring_file.ts";
import { keyFingerprint } from "../../agent/diagnosis/key_fingerprint.ts";
import { keysAtStart } from "../../agent/rotated_keys.ts";
import type { Address } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import { encodeText } from "../../base/byte_text.ts";
import { decodeGoBase64 } from "../../base/go_base64.ts";
import { shellWord } from "../../base/shell_command.ts";
import type { Files } from "../../platform/platform.ts";
import { connectWithFoundToken } from "../../rpc/local_login.ts";
import { agentOfCluster, type LocalAgent } from "../../rpc/named_agent.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { replaySnapshot } from "../../serf/snapshot/snapshot_lines.ts";
import { type CommandContext, CommandFailure, orFail } from "../command.ts";
import { adviseOnToken, connectToAgent, isAbsence } from "../rpc_options.ts";

export interface PresentKeys {
  /** Where the keys were found, for use in messages. */
  readonly source: string;
  /** True if the running agent reported the keys. Absent if they came from files, which it may not have read yet. */
  readonly areInUse?: true;
  /** Empty if the agent does not report them. HashiCorp's agent never does. */
  readonly fingerprints: readonly string[];
}

/** Returns the keys that an agent would start with, or undefined if there are none. @throws {Error} if unreadable. */
export async function keysInFiles(values: ConfigValues, files: Files): Promise<PresentKeys | undefined> {
  const { keyringFile, encryptKeyFile, encryptKey, snapshotPath } = values;
  refuseMisplacedSecrets(values, files);
  if (keyringFile !== "") {
    return { source: keyringFile, fingerprints: readKeyringFile(keyringFile, files).map(keyFingerprint) };
  }
  const key = encryptKeyFile === "" ? encryptKey : readSecretFile(encryptKeyFile, files);
  if (key === "") return undefined;
  const keys = await keysAtStart(decodeGoBase64(key), snapshotPath, files);
  return { source: encryptKeyFile || "'encrypt_key'", fingerprints: keys.map(keyFingerprint) };
}

export interface RunningAgent {
  readonly name: string | undefined;
  /** Undefined if the agent has no key and no peers. */
  readonly keys: PresentKeys | undefined;
  /** The gossip port that the agent advertises. */
  readonly port: number | undefined;
}

/**
 * Queries the running agent, whose key may come from a flag or a systemd credential rather than the config files.
 * @returns undefined if no agent is running.
 * @throws {CommandFailure} if the agent has peers but no key, or does not respond.
 */
export async function askAgent(
  context: CommandContext,
  agent: LocalAgent,
): Promise<RunningAgent | undefined> {
  const { address } = agent;
  const flag = address === DEFAULT_RPC_ADDRESS ? "" : ` -rpc-addr=${shellWord(address) ?? "ADDRESS"}`;
  let client: RpcClient | undefined;
  try {
    client = await connectToAgent(context, agent);
    await client.accepted;
    return await readAgent(client, `the agent at ${address}`, `run 'serf leave${flag}'`);
  } catch (error) {
    if (isAbsence(error)) return undefined;
    adviseOnToken(context, error);
    return await orFail(
      `Error asking the agent at ${address} whether it is in a cluster`,
      Promise.reject(error),
    );
  } finally {
    client?.close();
  }
}

async function readAgent(client: RpcClient, source: string, leave: string): Promise<RunningAgent> {
  const [stats, members] = await Promise.all([client.stats(), client.members()]);
  const name = stats.get("agent")?.get("name");
  const port = members.find((member) => member.name === name)?.port;
  if (stats.get("serf")?.get("encrypted") === "true") {
    const fingerprints = await client.report().then(({ keys }) => keys, () => []);
    return { name, keys: { source, areInUse: true, fingerprints }, port };
  }
  if (members.filter(({ status }) => status !== "left").length <= 1) return { name, keys: undefined, port };
  throw inOpenCluster(`${source} lists other members`, leave);
}

/**
 * @param values a configuration with no encryption key.
 * @throws {CommandFailure} if the snapshot shows that the agent has been in a cluster.
 */
export function requireNoCluster(values: ConfigValues, files: Files): void {
  if (rememberedMembers(values, files).length <= 1) return;
  throw inOpenCluster(`${values.snapshotPath} lists other members`, "stop the agent and remove that file");
}

/** The addresses in the snapshot, including the agent's own. */
export function rememberedMembers(
  { snapshotPath, rejoinAfterLeave }: Pick<ConfigValues, "snapshotPath" | "rejoinAfterLeave">,
  files: Files,
): Address[] {
  const snapshot = encodeText(attempt(() => files.readText(snapshotPath)) ?? "");
  const { state } = replaySnapshot(snapshot, { rejoinAfterLeave, warn: () => {}, onLeave: () => {} });
  return [...state.alive.values()];
}

/** True if the default `serf` service is running without a key, as it is right after the package is installed. */
export async function isPlainAgentOpen({ platform }: CommandContext): Promise<boolean> {
  const agent = attempt(() => agentOfCluster(DEFAULT_CLUSTER, platform));
  if (agent === undefined) return false;
  const client = await connectWithFoundToken(platform, agent.host, agent.address).catch(() => undefined);
  const stats = await client?.accepted.then(() => client.stats()).catch(() => undefined);
  client?.close();
  return stats?.get("serf")?.get("encrypted") === "false";
}

function inOpenCluster(sign: string, exit: string): CommandFailure {
  return new CommandFailure(
    `This host is already in an unencrypted cluster: ${sign}. To keep the cluster, follow 'Encrypt a running cluster' in ` +
      `access.md. To abandon the cluster, ${exit}, then rerun this command`,
  );
}
