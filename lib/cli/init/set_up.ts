/**
 * Sets up a host to start a new cluster, or to join an existing one using a join secret. Nothing is written until all
 * checks have passed.
 */
import { DEFAULT_CLUSTER, isClusterName, NAME_RULE, publishedAddress } from "../../access/clusters.ts";
import { TOKEN_FILES } from "../../access/token_files.ts";
import { DEFAULT_PORT } from "../../agent/config/address_choice.ts";
import type { AgentConfig } from "../../agent/config/agent_config.ts";
import { readConfigPaths } from "../../agent/config/config_file.ts";
import {
  type ConfigLayer,
  type ConfigValues,
  DEFAULTS,
  mergeLayers,
} from "../../agent/config/config_layer.ts";
import { type Invitation, invitationTo, withAddresses, withPort } from "../../agent/invitation.ts";
import { keyFingerprint } from "../../agent/diagnosis/key_fingerprint.ts";
import { attempt } from "../../base/attempt.ts";
import { errorText } from "../../base/error_text.ts";
import { decodeGoBase64 } from "../../base/go_base64.ts";
import { unixPath } from "../../base/host_port.ts";
import type { Files, NewFile } from "../../platform/platform.ts";
import { withTokenDirectory } from "../../rpc/named_agent.ts";
import type { Platform } from "../../platform/platform.ts";
import { flaggedCluster } from "../chosen_agent.ts";
import { type CommandContext, CommandFailure, orFail } from "../command.ts";
import { newKey } from "../commands/keygen.ts";
import { firstDifference, firstDifferingFlag } from "./differences.ts";
import { tryJoin } from "./join_trial.ts";
import { accessFile, NewFiles } from "./new_files.ts";
import { findOwnAddress, findProvenHost, type OwnAddress, requireNoBridge } from "./own_address.ts";
import { choosePlaces, type Places } from "./places.ts";
import { checkPorts, choosePorts, gossipPortOfAgent, portOf, withAdvertisedPort } from "./ports.ts";
import {
  askAgent,
  isPlainAgentOpen,
  keysInFiles,
  type PresentKeys,
  requireNoCluster,
  type RunningAgent,
} from "./present_cluster.ts";
import { Report } from "./report.ts";

/**
 * @param flagged the options set by flags.
 * @param invitation undefined for the first host of a cluster.
 * @throws {CommandFailure}
 */
export async function setUp(
  context: CommandContext<Platform>,
  flagged: ConfigLayer,
  invitation: Invitation | undefined,
): Promise<void> {
  const places = choosePlaces(
    clusterToSetUp(context, invitation),
    context.flags.text("dir"),
    context.platform,
  );
  const work = new SetUp(context, places, flagged, invitation).run().catch((error) => {
    if (!/: (?:permission denied|read-only file system)$/.test(errorText(error))) throw error;
    const advice = places.user === undefined
      ? "Set -dir to a directory that you can write to"
      : "Use sudo, or choose another directory with -dir";
    throw new Error(`${errorText(error)}. ${advice}`, { cause: error });
  });
  await orFail("Error setting up this host", work);
}

/**
 * Takes the cluster name from `-cluster` or the join secret. The flag lets a host join other hosts' default cluster
 * under a local name.
 */
function clusterToSetUp(context: CommandContext<Platform>, invitation: Invitation | undefined): string {
  const flagged = flaggedCluster(context);
  const invited = invitation?.cluster;
  if (flagged !== undefined && invited !== undefined && flagged !== invited) {
    throw new CommandFailure(
      `The secret belongs to the cluster '${invited}'. Remove -cluster, or use another secret`,
    );
  }
  const takesVariable = invitation === undefined && context.flags.text("dir") === undefined;
  const cluster = flagged ?? invited ??
    (takesVariable && context.platform.env("SERF_CLUSTER") || DEFAULT_CLUSTER);
  if (!isClusterName(cluster)) throw new CommandFailure(NAME_RULE);
  return cluster;
}

/** Files that have been validated but not yet written. */
interface Prepared {
  readonly files: NewFiles;
  readonly config: AgentConfig;
  readonly warnings: readonly string[];
  readonly own: OwnAddress;
}

function advertising(host: string, { bind }: AgentConfig): ConfigLayer {
  return withAdvertisedPort({ advertise: host.includes(":") ? `[${host}]` : host }, bind.port);
}

class SetUp {
  readonly #context: CommandContext<Platform>;
  readonly #files: Files;
  readonly #places: Places;
  readonly #flagged: ConfigLayer;
  readonly #report: Report;
  readonly #invitation: Invitation | undefined;

  constructor(
    context: CommandContext<Platform>,
    places: Places,
    flagged: ConfigLayer,
    invitation: Invitation | undefined,
  ) {
    this.#context = context;
    this.#files = context.platform.files;
    this.#places = places;
    this.#flagged = { ...flagged, ...places.cluster !== DEFAULT_CLUSTER && { cluster: places.cluster } };
    this.#report = new Report(context, places);
    this.#invitation = invitation;
  }

  async run(): Promise<void> {
    const { directory } = this.#places;
    const facts = this.#files.stat(directory);
    if (facts?.isDirectory === false) {
      throw new CommandFailure(`${directory} is a file. Set -dir to a directory`);
    }
    const layer = facts === undefined ? {} : readConfigPaths([directory], this.#files, () => {});
    const present = mergeLayers(DEFAULTS, layer);
    const inFiles = await this.#keysInFiles(present);
    const found = inFiles === undefined ? await this.#askAgent(layer) : undefined;
    const agent = found !== undefined && this.#isOtherAgent(found, present) ? undefined : found;
    const keys = inFiles ?? agent?.keys;
    if (keys === undefined) {
      await this.#create(present, layer, agent);
      return this.#report.end({ changed: true, restart: true });
    }
    const changed = await this.#keep(keys, present);
    if (!this.#report.isJson) return;
    this.#report.end({ changed, restart: changed || !await this.#agentUses(keys, layer) });
  }

  #keysInFiles(present: ConfigValues): Promise<PresentKeys | undefined> {
    const { config, keyring } = this.#places;
    // Purging the package removes the keyring but leaves the config file.
    if (present.keyringFile === keyring && this.#files.stat(keyring) === undefined) {
      this.#requireNoFile(config, `${keyring} does not`);
    }
    return keysInFiles(present, this.#files);
  }

  /** True if the running agent has these keys and any tokens that the configuration requires. False if in doubt. */
  async #agentUses({ fingerprints, areInUse }: PresentKeys, layer: ConfigLayer): Promise<boolean> {
    if (layer.tokenDir && this.#files.stat(`${layer.tokenDir}/${TOKEN_FILES[0].name}`) === undefined) {
      return false;
    }
    if (areInUse) return true;
    const agent = await this.#askAgent(layer).catch(() => undefined);
    return agent?.keys?.fingerprints.includes(fingerprints[0]!) === true;
  }

  async #askAgent(layer: ConfigLayer): Promise<RunningAgent | undefined> {
    const { cluster, tokens, user } = this.#places;
    const { flags, platform } = this.#context;
    // If the directory has no configuration, no agent can be running from it.
    if (user === undefined && Object.keys(layer).length === 0) return undefined;
    // A named cluster must not fall back to the default RPC address, which belongs to the default cluster.
    const own = cluster === DEFAULT_CLUSTER
      ? mergeLayers(DEFAULTS, layer).rpcAddr
      : user
      ? publishedAddress(cluster, platform)
      : layer.rpcAddr;
    const address = flags.text("rpc-addr") ?? own;
    const host = user === undefined ? platform : withTokenDirectory(platform, tokens!);
    return address === undefined ? undefined : await askAgent(this.#context, { address, host });
  }

  /** With `-dir`, an agent whose key is not in the files may run from another directory. Only the flags can tell. */
  #isOtherAgent({ name, keys, port }: RunningAgent, present: ConfigValues): boolean {
    if (this.#places.user !== undefined || keys === undefined) return false;
    const ownPort = gossipPortOfAgent(port, present);
    return (this.#flagged.nodeName ?? name) !== name ||
      (this.#context.flags.int("port") ?? ownPort) !== ownPort;
  }

  #requireNoFile(path: string, fault: string): void {
    if (this.#files.stat(path) === undefined) return;
    throw new CommandFailure(
      `${path} exists, but ${fault}. Move the existing file elsewhere, then rerun this command`,
    );
  }

  /**
   * Returns the file that restricts access, if it is wanted and access is not restricted yet.
   * @param byDefault whether it is wanted if there is no `-access` flag.
   */
  #accessFiles(present: ConfigValues, byDefault: boolean): NewFile[] {
    const { access, directory, tokens } = this.#places;
    const chosen = this.#context.flags.text("access");
    if (present.tokenDir !== "") {
      if (chosen === "open") this.#report.warn(`'token_dir' was not removed. Edit it in ${directory}`);
      return [];
    }
    if (chosen === undefined ? !byDefault : chosen === "open") return [];
    if (tokens === undefined) {
      const subject = chosen === undefined ? "This cluster restricts access, which" : "-access=group";
      throw new CommandFailure(
        `${subject} relies on file modes. They have no effect on Windows. Use -access=open, and set 'rpc_auth'`,
      );
    }
    this.#requireNoFile(access, "has no 'token_dir'");
    if (present.rpcAddr.startsWith("unix:") && !/[67]$/.test(present.rpcSocketMode)) {
      this.#report.warn(
        "The RPC socket's permissions may lock the group out. " +
          "Set 'rpc_socket_mode' to 0666, so that tokens alone control access",
      );
    }
    return [accessFile(access, tokens)];
  }

  /** Handles a host that already has a key. Only access to its agent can change. @returns true if it changed. */
  async #keep({ source, areInUse, fingerprints }: PresentKeys, present: ConfigValues): Promise<boolean> {
    const { printCommand } = this.#places;
    const invitation = this.#invitation;
    const wanted = invitation && attempt(() => keyFingerprint(decodeGoBase64(invitation.key)));
    if (invitation !== undefined && !fingerprints.includes(wanted ?? "")) {
      throw new CommandFailure(
        `This host already has a different key in ${source}. If it missed a key rotation, copy the keyring ` +
          "file, or the value of 'encrypt_key', from another member, and restart the agent. Otherwise, get a " +
          `current secret with '${printCommand}' on a member, or see 'Move a host to another cluster' in remove-host.md`,
      );
    }
    const differing = firstDifferingFlag(this.#context.flags, this.#flagged, present);
    if (differing !== undefined) {
      this.#report.warn(
        `'${differing}' was not changed, because this host is already set up. To change it, edit the configuration in ${this.#places.directory}`,
      );
    }
    const added = this.#accessFiles(present, invitation?.isRestricted ?? false);
    if (added.length > 0) {
      await this.#files.create(added);
      this.#report.access();
      this.#report.variables(present.rpcAddr, true);
      this.#report.restart("Restart the agent to apply this change", present.rpcAddr);
      if (!invitation?.isRestricted) {
        this.#report.say(
          `Do the same on the other hosts. For new hosts, get a new secret with '${printCommand}' after the restart.`,
        );
      }
      return true;
    }
    this.#report.say(
      `This host has ${invitation === undefined ? "a" : "this"} key in ${source}. Nothing was changed.`,
    );
    if (!areInUse) this.#report.restart("If the agent is not using the key yet, restart it", present.rpcAddr);
    if (invitation === undefined) {
      this.#report.say(`To add more hosts, get the join secret with '${printCommand}'.`);
    }
    return false;
  }

  async #create(present: ConfigValues, layer: ConfigLayer, agent: RunningAgent | undefined): Promise<void> {
    const { platform } = this.#context;
    const places = this.#places;
    const invitation = this.#invitation;
    requireNoCluster(present, this.#files);
    this.#requireNoFile(places.config, "does not set an encryption key");
    this.#requireNoFile(places.keyring, "the configuration does not use it");
    const key = invitation?.key ?? newKey(platform.random);
    const chosen = this.#chooseOptions(present, layer, agent !== undefined);
    const canRestrict = places.tokens !== undefined;
    const added = this.#accessFiles(
      present,
      invitation === undefined ? canRestrict : !!invitation.isRestricted,
    );
    const isRestricted = added.length > 0 || present.tokenDir !== "";
    const retryJoin = this.#addressesToJoin(portOf(chosen.bind ?? present.bind));
    const prepare = (more: ConfigLayer) => this.#prepare(key, { ...chosen, retryJoin, ...more }, present);
    const first = await prepare({});
    await checkPorts(
      first.config,
      places,
      gossipPortOfAgent(agent?.port, present),
      platform,
    );
    const trial = invitation &&
      await tryJoin({ ...invitation, addresses: retryJoin }, first.config, places, platform);
    const proven = findProvenHost(first.config, first.own, trial?.sources ?? [], platform);
    const { files, config, warnings, own } = proven
      ? await prepare(advertising(proven, first.config))
      : first;
    await requireNoBridge(config, own, platform);
    if (trial?.accepting !== undefined) this.#report.say(`The member at ${trial.accepting} accepts the key.`);
    if (proven !== undefined) this.#report.provenAddress(own, first.own);
    const faults = [
      ...trial?.warnings ?? [],
      ...await this.#otherClusters(present),
      ...isRestricted ? [] : this.#openAccess(config),
    ];
    await files.write(added);
    for (const line of warnings) platform.ui.err(`${line}\n`);
    for (const text of faults) this.#report.warn(text);
    if (added.length > 0) this.#report.access();
    this.#report.variables(config.rpcAddr, added.length > 0);
    this.#report.files(own, config, invitation === undefined);
    if (invitation !== undefined) return;
    const made = { ...invitationTo(decodeGoBase64(key), [own.address], config), isRestricted };
    this.#report.secret(withAddresses(made, retryJoin));
  }

  /** Validates the files that these options produce, and finds the address that the agent would advertise. */
  async #prepare(key: string, chosen: ConfigLayer, present: ConfigValues): Promise<Prepared> {
    const { platform } = this.#context;
    const files = new NewFiles(key, chosen, present, this.#places, platform);
    const { config, warnings } = await files.check();
    return { files, config, warnings, own: await findOwnAddress(config, platform) };
  }

  /** Derives the config options from the flags and the join secret. */
  #chooseOptions(present: ConfigValues, layer: ConfigLayer, hasAgent: boolean): ConfigLayer {
    const { flags, platform } = this.#context;
    const invitation = this.#invitation;
    const chosen = {
      ...this.#flagged,
      ...invitation && { profile: invitation.profile, label: invitation.label },
      ...choosePorts(this.#places, flags.int("port"), invitation?.port, layer, hasAgent, platform),
    };
    this.#requireAgreement(chosen, layer);
    return layer.advertise === undefined
      ? withAdvertisedPort(chosen, portOf(chosen.bind ?? present.bind))
      : chosen;
  }

  /**
   * Combines the addresses from `-retry-join` and the join secret.
   * @param ownPort this host's gossip port, which the agent assumes for an address without a port.
   */
  #addressesToJoin(ownPort: number): string[] {
    const invitation = this.#invitation;
    const flagged = this.#context.flags.list("retry-join") ?? [];
    if (invitation === undefined) return withPort(flagged, ownPort);
    const addresses = [...withPort(flagged, invitation.port ?? DEFAULT_PORT), ...invitation.addresses];
    return [...new Set(withPort(addresses, invitation.port ?? DEFAULT_PORT, ownPort))];
  }

  /** Warns if configured join addresses will need the new key, or if the default cluster's agent has no key. */
  async #otherClusters({ retryJoin, startJoin, joinCommand, discover }: ConfigValues): Promise<string[]> {
    const { cluster, user } = this.#places;
    const warnings: string[] = [];
    if (
      this.#invitation === undefined &&
      [retryJoin, startJoin, joinCommand, discover].some(({ length }) => length > 0)
    ) {
      warnings.push(
        "The configuration already lists hosts to join. They need the new key, so set them up with the join secret",
      );
    }
    if (cluster !== DEFAULT_CLUSTER && user !== undefined && await isPlainAgentOpen(this.#context)) {
      warnings.push(
        "The default cluster's agent is running as the same user and has no key, so any host can join it. " +
          "If you do not need it, run: systemctl disable --now serf",
      );
    }
    return warnings;
  }

  /** Rejects conflicts with the existing files. Otherwise, file name order would decide which value wins. */
  #requireAgreement(chosen: ConfigLayer, layer: ConfigLayer): void {
    const key = firstDifference(chosen, mergeLayers(chosen, layer));
    if (key === undefined) return;
    throw new CommandFailure(
      `A file in ${this.#places.directory} sets '${key}' to a different value. Remove that setting, then rerun this command`,
    );
  }

  #openAccess({ access, rpcAddr }: AgentConfig): string[] {
    if (!access.isOpen || unixPath(rpcAddr) !== undefined) return [];
    const { tokens, accessCommand } = this.#places;
    const remedy = tokens === undefined ? "set 'rpc_auth'" : `run: ${accessCommand}`;
    return [
      `Any user on this host can deploy, and can get the encryption key from the agent. To prevent that, ${remedy}`,
    ];
  }
}
