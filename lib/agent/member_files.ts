/** Opens the files beside the snapshot with the positions of user events, the retained values and the deployments. */
import type { Address } from "../base/address.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { errorText } from "../base/error_text.ts";
import { type Logger, LogLevel, type Storage } from "../base/ports.ts";
import type { SerfPorts } from "../serf/serf_ports.ts";
import { isUsableSnapshot } from "../serf/snapshot/snapshot.ts";
import { addressIn } from "../serf/snapshot/snapshot_lines.ts";
import type { DiskWatch } from "../support/disk_watch.ts";
import type { RecordStorage } from "../deploy/records/records.ts";

/** The files that are not Serf's own. The owner of a started member closes them. */
export interface DeployFiles {
  readonly retainedStorage: Storage | undefined;
}

export interface MemberFiles {
  readonly forSerf: Pick<SerfPorts, "storage" | "eventStorage">;
  readonly forDeploy: DeployFiles;
  /** False if there is no snapshot, or if its path names another kind of file. */
  readonly isUsable: boolean;
  /** The address that the snapshot has for a member, even after a leave. Call this before Serf reads the snapshot. */
  earlierAddress(name: string): Address | undefined;
  /** Only an agent has handlers, and so a record of their runs. */
  openRecords(isFromImage: boolean): Promise<RecordStorage | undefined>;
  /** For an `ExtraFile`. */
  openExtras(): Promise<Storage | undefined>;
}

/**
 * Gives the files to `start`, and closes all of them if that fails. Creates nothing beside a file that is not a snapshot,
 * because its path is a mistake.
 */
export async function withMemberFiles<T>(
  snapshot: Storage | undefined,
  disk: DiskWatch,
  logger: Logger,
  start: (files: MemberFiles) => Promise<T>,
): Promise<T> {
  // The content of a storage can be read only once, and Serf needs it too.
  const unread = snapshot === undefined ? [] : [snapshot.read()];
  const isUsable = snapshot !== undefined && isUsableSnapshot(snapshot, unread[0]!);
  const open = (suffix: string, loss: string) =>
    isUsable ? openBeside(snapshot.path + suffix, loss, disk, logger) : undefined;
  const forSerf = {
    storage: snapshot && { ...snapshot, read: () => unread.pop() ?? NO_BYTES },
    eventStorage: await open(".events", "The positions of user events"),
  };
  const forDeploy = { retainedStorage: await open(".retained", "Retained values") };
  const opened = Object.values({ ...forSerf, ...forDeploy });
  const openLater = async (suffix: string, loss: string) => {
    const storage = await open(suffix, loss);
    opened.push(storage);
    return storage;
  };
  const openRecords = async (isFromImage: boolean) => {
    const storage = await openLater(".deployed", "The records of deployments");
    return storage && { storage, isNewHost: snapshot!.size === 0, isFromImage };
  };
  const openExtras = () => openLater(".extra", "The details of deployments and of this host");
  const earlierAddress = (name: string) => isUsable ? addressIn(unread[0]!, name) : undefined;
  try {
    return await start({ forSerf, forDeploy, isUsable, earlierAddress, openRecords, openExtras });
  } catch (error) {
    for (const file of opened) file?.close();
    throw error;
  }
}

/** A failure does not prevent the start, because earlier versions need only the snapshot itself. */
async function openBeside(
  path: string,
  loss: string,
  disk: DiskWatch,
  logger: Logger,
): Promise<Storage | undefined> {
  try {
    // The files have the payloads of events.
    return await disk.open(path, { mode: 0o600 });
  } catch (error) {
    const advice = "A restart can lose user events. Make the directory of the snapshot writable";
    logger.log(
      LogLevel.warn,
      `serf: ${loss} are not saved: ${errorText(error)}. ${advice}`,
    );
    return undefined;
  }
}
