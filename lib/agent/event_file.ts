/** Opens the files beside the snapshot that have the positions of user events, and the retained values. */
import { NO_BYTES } from "../base/bytes.ts";
import { errorText } from "../base/error_text.ts";
import { type Logger, LogLevel, type Storage } from "../base/ports.ts";
import { isUsableSnapshot } from "../serf/snapshot/snapshot.ts";
import type { DiskWatch } from "../support/disk_watch.ts";

export interface SnapshotFiles {
  readonly storage: Storage | undefined;
  readonly eventStorage: Storage | undefined;
  readonly retainedStorage: Storage | undefined;
  readonly isUsable: boolean;
}

/**
 * Creates nothing beside a file that is not a snapshot, because its path is a mistake.
 * @returns the files for Serf. `storage` replaces `snapshot`, whose content can be read only once.
 */
export async function withEventFile(
  snapshot: Storage | undefined,
  disk: DiskWatch,
  logger: Logger,
): Promise<SnapshotFiles> {
  const unread = snapshot === undefined ? [] : [snapshot.read()];
  const isUsable = snapshot !== undefined && isUsableSnapshot(snapshot, unread[0]!);
  const open = (suffix: string, loss: string) =>
    isUsable ? openBeside(snapshot.path + suffix, loss, disk, logger) : undefined;
  return {
    storage: snapshot && { ...snapshot, read: () => unread.pop() ?? NO_BYTES },
    eventStorage: await open(".events", "The positions of user events"),
    retainedStorage: await open(".retained", "Retained values"),
    isUsable,
  };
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
