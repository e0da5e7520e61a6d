/** Starts Serf from a configuration. Reads files and binds sockets in the same order as HashiCorp's agent. */
import { causeOf, ListenError, OptionError } from "../base/errors.ts";
import { type Logger, LogLevel, type Storage } from "../base/ports.ts";
import type { MetricsSink } from "../base/metrics.ts";
import { isInNetworks } from "../base/ip_network.ts";
import type { Platform } from "../platform/platform.ts";
import type { SerfEvent } from "../serf/events.ts";
import { resolveSerfOptions, type SerfOptions } from "../serf/options.ts";
import type { SerfPorts } from "../serf/serf_ports.ts";
import { setVerification } from "./agent_keys.ts";
import { AgentTags, readChecks } from "./agent_tags.ts";
import { bridgeFault, chooseAdvertised, keepEarlierAddress } from "./config/address_choice.ts";
import type { AgentConfig } from "./config/agent_config.ts";
import type { AgentOption } from "./config/agent_option.ts";
import { AGENT_OPTIONS } from "./config/agent_options.ts";
import { orExplain, orExplainAsync, toConfigError } from "../support/config_error.ts";
import type { DiskWatch } from "../support/disk_watch.ts";
import { makePrivate, privateFiles, roleOfEveryUser } from "./file_modes.ts";
import { type DeployFiles, type MemberFiles, withMemberFiles } from "./member_files.ts";
import { HostIdentity } from "./host_identity.ts";
import { keyringSaver, readKeyringFile } from "./keyring_file.ts";
import { createKeyring } from "./gossip_keys.ts";
import { removeRotatedKeys, RotatedKeys } from "./rotated_keys.ts";
import { type LaunchedSerf, launchSerf, type SerfLaunch } from "./serf_launch.ts";
import { readTagsFile } from "./tags_file.ts";
import { ExtraFile } from "../support/extra_file.ts";
import type { RecordStorage } from "../deploy/records/records.ts";
import type { FileSupport } from "../deploy/file_sets/open_store.ts";
import { SharedPort } from "../transfer/shared_port.ts";

/** Receives notifications from Serf. */
export interface SerfListener extends Pick<SerfPorts, "observer" | "onReportRequest" | "onSelfShutdown"> {
  /** Called for every event, including those emitted during {@linkcode startSerf}. */
  readonly onEvent: (event: SerfEvent) => void;
}

export interface StartedSerf extends LaunchedSerf, DeployFiles {
  /** The agent's tags. The health checks have not been started yet. */
  readonly tags: AgentTags;
  readonly recordStorage: RecordStorage | undefined;
  readonly extras: ExtraFile;
  readonly fileSupport: FileSupport;
  /** Undefined unless the agent has a key, but no keyring file. */
  readonly rotatedKeys: RotatedKeys | undefined;
}

/**
 * Starts Serf with the configured files, keys and sockets. Closes all sockets on failure.
 * @throws {ConfigError} `Failed to setup the Serf agent: ...`,
 *   `Failed to start the Serf agent: Error creating Serf: ...`.
 */
export async function startSerf(
  config: AgentConfig,
  platform: Platform,
  logger: Logger,
  metrics: MetricsSink,
  disk: DiskWatch,
  { onEvent, ...callbacks }: SerfListener,
): Promise<StartedSerf> {
  const { tags: own, keys } = orExplain(
    "Failed to setup the Serf agent",
    () => loadFiles(config, platform, logger),
  );
  const checks = await orExplainAsync(
    "Failed to setup the Serf agent",
    () => readChecks(config, own, platform.files),
  );
  logger.log(LogLevel.info, "agent: Serf agent starting");
  return await orExplainAsync("Failed to start the Serf agent: Error creating Serf", async () => {
    const options = serfOptions(config, own);
    return await withMemberFiles(await openSnapshot(config, disk), disk, logger, async (files) => {
      const tagsConfig = files.isUsable ? config : { ...config, snapshotPath: "" };
      const tags = new AgentTags(own, tagsConfig, platform, disk, logger);
      try {
        const extras = new ExtraFile(await files.openExtras(), platform.clock, logger);
        const identity = new HostIdentity(config.nodeName, extras, platform.files);
        const { isFromImage } = identity;
        await identity.discardImageState(config.snapshotPath, logger);
        await tags.restore(checks);
        const recordStorage = await files.openRecords(isFromImage);
        await makePrivate(privateFiles(tagsConfig), platform.files, logger);
        await removeRotatedKeys(tagsConfig, platform.files);
        const rotatedKeys = config.encryptKey &&
          new RotatedKeys(config.encryptKey, tagsConfig.snapshotPath, platform, disk, logger);
        const keyring = await createKeyring(await rotatedKeys?.restore() ?? keys);
        if (keyring !== undefined) setVerification(keyring, config, logger);
        const port = new SharedPort();
        const launch: SerfLaunch = {
          ...launchSteps(config, files, platform, logger),
          options: { ...options, tags: tags.all, copies: tags.services.copies },
          keyring,
          ports: {
            ...files.forSerf,
            ...callbacks,
            isFromImage,
            metrics,
            saveKeys: rotatedKeys === undefined
              ? keyringSaver(config.keyringFile, platform.files, disk)
              : (keys, done) => void rotatedKeys.save(keys).then(() => done(), done),
          },
          onEvent,
          sharePort: (gossip) => port.around(gossip),
        };
        const launched = await launchSerf(launch, platform, logger);
        identity.save(launched.serf.events.journal);
        const fileSupport = {
          platform,
          metrics,
          port,
          transport: launched.transport,
          label: options.memberlist.label,
          directory: files.isUsable ? `${config.snapshotPath}.files` : undefined,
          setBytesMax: config.filesSizeLimit,
          versionsKept: config.filesVersionsKept,
          allowsUnencrypted: config.allowUnencryptedFiles,
        };
        return { tags, recordStorage, extras, fileSupport, rotatedKeys, ...files.forDeploy, ...launched };
      } catch (error) {
        tags.stop();
        throw error;
      }
    });
  });
}

/**
 * Validates the tags, health checks, keys and Serf options the same way {@linkcode startSerf} does. Does not bind
 * sockets, open the snapshot or choose an address to advertise.
 * @throws {Error} the same errors as `startSerf`, without the `Failed to ... the Serf agent: ` prefix.
 */
export async function checkSerf(config: AgentConfig, platform: Platform): Promise<void> {
  const { tags, keys } = loadFiles(config, platform, { enabled: () => false, log: () => {} });
  serfOptions(config, tags);
  await readChecks(config, tags, platform.files);
  await createKeyring(keys);
}

/**
 * Reads the tags file and the keyring file.
 * @throws {Error} if the configuration sets both tags and a tags file, or both a key and a keyring file.
 */
function loadFiles(
  config: AgentConfig,
  platform: Platform,
  logger: Logger,
): { tags: ReadonlyMap<string, string>; keys: readonly Uint8Array[] } {
  let tags = config.tags;
  let keys = config.encryptKey === undefined ? [] : [config.encryptKey];
  if (config.tagsFile !== "") {
    if (tags.size > 0) throw new Error("Tags config not allowed while using tag files");
    const restored = readTagsFile(
      config.tagsFile,
      platform.files,
      (text) => logger.log(LogLevel.warn, `agent: ${text}`),
    );
    if (restored !== undefined) {
      tags = restored;
      logger.log(LogLevel.info, `agent: Restored ${tags.size} tag(s) from ${config.tagsFile}`);
    }
  }
  if (config.keyringFile !== "") {
    if (keys.length > 0) throw new Error("Encryption key not allowed while using a keyring");
    keys = readKeyringFile(config.keyringFile, platform.files);
    logger.log(LogLevel.info, `agent: Restored keyring with ${keys.length} keys from ${config.keyringFile}`);
  }
  return { tags, keys };
}

/** The part of the configuration that {@linkcode serfOptions} reads. */
export type SerfConfig = Omit<
  AgentConfig,
  "bind" | "advertise" | "encryptKey" | "logLevel" | "logFormat" | "preferFamily" | "rpcSocketMode"
>;

/**
 * Converts the agent's configuration to Serf's options.
 * @throws {OptionError} for an invalid option. The error message refers to the option by its config file key.
 */
export function serfOptions(config: SerfConfig, tags: ReadonlyMap<string, string>): SerfOptions {
  try {
    return resolveOptions(config, tags);
  } catch (error) {
    if (!(error instanceof OptionError)) throw error;
    const option = (AGENT_OPTIONS as Readonly<Record<string, AgentOption>>)[error.option];
    const text = error.message.replace(error.option, option?.key ?? error.option);
    throw new OptionError(error.option, text, { cause: error });
  }
}

function resolveOptions(config: SerfConfig, tags: ReadonlyMap<string, string>): SerfOptions {
  // HashiCorp's agent stores the protocol version in one byte, so 258 wraps around to 2.
  const protocol = config.protocol & 0xff;
  return resolveSerfOptions({
    memberlist: {
      name: config.nodeName,
      profile: config.profile,
      delegateProtocol: protocol,
      compression: !config.disableCompression,
      label: config.label,
      packetBytesMax: config.packetSize,
      deathWatch: !config.disableDeathWatch,
      ...config.live,
    },
    tags,
    broadcastTimeoutMs: config.broadcastTimeoutMs,
    reconnectIntervalMs: config.reconnectIntervalMs,
    reconnectTimeoutMs: config.reconnectTimeoutMs,
    reconnectTimeoutByTag: config.reconnectTimeoutByTag,
    tombstoneTimeoutMs: config.tombstoneTimeoutMs,
    userEventBytesMax: config.userEventSizeLimit,
    queryBytesMax: config.querySizeLimit,
    responseBytesMax: config.queryResponseSizeLimit,
    resolveNameConflicts: !config.disableNameResolution,
    rejoinAfterLeave: config.rejoinAfterLeave,
    replayOnReturn: config.replayOnJoin,
  });
}

async function openSnapshot(config: AgentConfig, disk: DiskWatch): Promise<Storage | undefined> {
  if (config.snapshotPath === "") return undefined;
  return await orExplainAsync(
    "Failed to setup snapshot: failed to open snapshot",
    () => disk.open(config.snapshotPath, roleOfEveryUser(config) === undefined ? { mode: 0o600 } : {}),
  );
}

/**
 * Returns the bind address and the callbacks that the agent needs to launch Serf. The callbacks use the same log
 * messages and errors as HashiCorp's agent.
 */
function launchSteps(
  config: AgentConfig,
  files: MemberFiles,
  platform: Platform,
  logger: Logger,
): Pick<SerfLaunch, "bind" | "identify" | "explainBind" | "explainSnapshot"> {
  const warn = (text: string) => logger.log(LogLevel.warn, `agent: ${text}`);
  return {
    bind: config.bind,
    async identify(bound) {
      if (config.bind.port === 0) {
        logger.log(LogLevel.debug, `memberlist: Using dynamic bind port ${bound.port}`);
      }
      const chosen = await orExplainAsync(
        "Failed to create memberlist",
        () => chooseAdvertised(config, bound, platform, warn),
      );
      const earlier = () => files.earlierAddress(config.nodeName);
      const notice = (text: string) => logger.log(LogLevel.info, `agent: ${text}`);
      const address = keepEarlierAddress(config, chosen, earlier, platform, notice);
      const fault = await bridgeFault(config, address, platform);
      if (fault !== undefined) warn(`The advertised address ${fault}`);
      const { allowedNetworks } = config.live;
      if (allowedNetworks.length > 0 && !isInNetworks(allowedNetworks, address.ip)) {
        const advice = "Members with the same list refuse this agent";
        warn(`The advertised address ${address} is not in allowed_networks. ${advice}`);
      }
      return { name: config.nodeName, address };
    },
    explainBind(error, host) {
      const protocol = causeOf(error, ListenError)?.network === "udp" ? "UDP" : "TCP";
      return toConfigError(
        "Failed to create memberlist: Could not set up network transport: failed to obtain an address: " +
          `Failed to start ${protocol} listener on "${host}" port ${config.bind.port}`,
        error,
      );
    },
    explainSnapshot: (error) => toConfigError("Failed to setup snapshot", error),
  };
}
