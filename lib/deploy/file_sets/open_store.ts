/** Opens the file store (lib/transfer) and connects it to the agent's I/O interfaces and member list. */
import type { MetricsSink } from "../../base/metrics.ts";
import type { Logger } from "../../base/ports.ts";
import type { SurvivingScripts } from "../../handlers/surviving_scripts.ts";
import { isCallable } from "../../peers/roster.ts";
import type { FileSet } from "../../transfer/file_set.ts";
import type { FileSets, KeptSets } from "../../transfer/file_sets.ts";
import type { SharedPort } from "../../transfer/shared_port.ts";
import type { GossipTransport, Platform } from "../../platform/platform.ts";
import type { Serf } from "../../serf/serf.ts";
import type { Records } from "../records/records.ts";
import type { SendLog } from "../secrets/send_log.ts";
import { backupOfSets, restoreSets } from "./run_sets_backup.ts";

/** The dependencies and settings that the agent provides for file transfers. */
export interface FileSupport {
  readonly platform: Pick<Platform, "clock" | "random" | "filePorts" | "files" | "removeAbandonedFiles">;
  readonly transport: GossipTransport;
  readonly port: SharedPort;
  readonly metrics: MetricsSink;
  readonly label: string;
  /** Undefined without a snapshot. */
  readonly directory: string | undefined;
  readonly setBytesMax: number;
  /** How many earlier versions to keep files for, per event name. */
  readonly versionsKept: number;
  /** True if this agent may send new files to a cluster that any host can join. */
  readonly allowsUnencrypted: boolean;
}

interface StoreOwner {
  readonly serf: Serf;
  readonly logger: Logger;
  readonly records: Records;
  readonly log: SendLog;
  readonly survivors: SurvivingScripts;
}

/**
 * Loads lib/transfer and opens the store.
 * @param kept returns the sets that the store must not delete. Called after the runs' file sets have been restored.
 */
export async function openSets(
  support: FileSupport,
  { serf, logger, records, log, survivors }: StoreOwner,
  findHolders: (set: FileSet) => Promise<readonly string[]>,
  kept: () => KeptSets,
): Promise<FileSets> {
  const { platform, transport, port, metrics, label, directory, setBytesMax } = support;
  const [{ FileSets }, ports] = await Promise.all([
    import("../../transfer/file_sets.ts"),
    platform.filePorts(),
  ]);
  const self = serf.localMember().name;
  const addressOf = (name: string) => {
    const member = name === self ? undefined : serf.member(name);
    return member !== undefined && isCallable(member) ? member.address : undefined;
  };
  const disk = ports.openDisk(directory);
  restoreSets(records, log, await disk.readMarker());
  return await FileSets.open({
    transport,
    port,
    metrics,
    label,
    setBytesMax,
    logger,
    findHolders,
    clock: platform.clock,
    random: platform.random,
    crypto: ports.crypto,
    disk,
    keyring: serf.memberlist.keyring,
    self,
    addressOf,
    marker: () => backupOfSets(records, log),
    untilUnused: (copy) => survivors.untilUnused(copy),
  }, kept());
}
