/**
 * Opens the state files that are stored next to the snapshot. These files record:
 * - Which user events this host received.
 * - The event payloads that this host keeps for other hosts.
 * - Past deployments.
 */
import type { Address } from "../base/address.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { errorText } from "../base/error_text.ts";
import { type Logger, LogLevel, type Storage } from "../base/ports.ts";
import type { SerfPorts } from "../serf/serf_ports.ts";
import { isUsableSnapshot } from "../serf/snapshot/snapshot.ts";
import { addressIn } from "../serf/snapshot/snapshot_lines.ts";
import type { DiskWatch } from "../support/disk_watch.ts";
import { stateFileAdvice } from "../support/storage_advice.ts";
import type { RecordStorage } from "../deploy/records/records.ts";

/** The files that store deployment state. After a successful startup, the caller is responsible for closing them. */
export interface DeployFiles {
  readonly retainedStorage: Storage | undefined;
}

export interface MemberFiles {
  readonly forSerf: Pick<SerfPorts, "storage" | "eventStorage">;
  readonly forDeploy: DeployFiles;
  /** True if a snapshot path is configured and the file there can be used as a snapshot. */
  readonly isUsable: boolean;
  /**
   * Returns the address that the snapshot recorded for a member, even if that member later left the cluster. Call this
   * before Serf reads the snapshot.
   */
  earlierAddress(name: string): Address | undefined;
  /**
   * Opens the file that records which deployments ran on this host. Deployments are run by event handlers. Programs
   * that embed Serf as a library have no event handlers, so they don't need this file.
   */
  openRecords(isFromImage: boolean): Promise<RecordStorage | undefined>;
  /** Opens the `.extra` file, which stores details about deployments and about this host. See `ExtraFile`. */
  openExtras(): Promise<Storage | undefined>;
}

/**
 * Opens the member's state files and passes them to `start`. Closes the files if `start` fails.
 *
 * No state files are created if the snapshot path points to an unrelated file, because the path is probably wrong.
 */
export async function withMemberFiles<T>(
  snapshot: Storage | undefined,
  disk: DiskWatch,
  logger: Logger,
  start: (files: MemberFiles) => Promise<T>,
): Promise<T> {
  // Cache the snapshot's contents. Serf needs them later, and a Storage can be read only once.
  const unread = snapshot === undefined ? [] : [snapshot.read()];
  const isUsable = snapshot !== undefined && isUsableSnapshot(snapshot, unread[0]!);
  const open = (suffix: string, loss: string) =>
    isUsable ? openBeside(snapshot.path, suffix, loss, disk, logger) : undefined;
  const forSerf = {
    storage: snapshot && { ...snapshot, read: () => unread.pop() ?? NO_BYTES },
    eventStorage: await open(".events", "User event positions"),
  };
  const forDeploy = { retainedStorage: await open(".retained", "Retained values") };
  const opened = Object.values({ ...forSerf, ...forDeploy });
  const openLater = async (suffix: string, loss: string) => {
    const storage = await open(suffix, loss);
    opened.push(storage);
    return storage;
  };
  const openRecords = async (isFromImage: boolean) => {
    const storage = await openLater(".deployed", "Deployment records");
    return storage && { storage, isNewHost: snapshot!.size === 0, isFromImage };
  };
  const openExtras = () => openLater(".extra", "Deployment and host details");
  const earlierAddress = (name: string) => isUsable ? addressIn(unread[0]!, name) : undefined;
  try {
    return await start({ forSerf, forDeploy, isUsable, earlierAddress, openRecords, openExtras });
  } catch (error) {
    for (const file of opened) file?.close();
    throw error;
  }
}

/**
 * Opens a file in the snapshot's directory, or logs a warning if that fails. The failure is not fatal, because a setup
 * for HashiCorp's agent may grant write access to the snapshot alone.
 */
async function openBeside(
  snapshotPath: string,
  suffix: string,
  loss: string,
  disk: DiskWatch,
  logger: Logger,
): Promise<Storage | undefined> {
  try {
    // Restrict access, because these files contain event payloads. Each begins with a line such as `serf-events 1`.
    return await disk.open(snapshotPath + suffix, { mode: 0o600, signature: `serf-${suffix.slice(1)} ` });
  } catch (error) {
    const advice = `User events may be lost on restart. ${stateFileAdvice(error)}`;
    logger.log(
      LogLevel.warn,
      `serf: ${loss} cannot be saved: ${errorText(error)}. ${advice}`,
    );
    return undefined;
  }
}
