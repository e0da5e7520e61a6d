/** Opens the file beside the snapshot that has the positions of user events. */
import { NO_BYTES } from "../base/bytes.ts";
import { errorText } from "../base/error_text.ts";
import { type Logger, LogLevel, type Storage } from "../base/ports.ts";
import { isUsableSnapshot } from "../serf/snapshot/snapshot.ts";
import type { DiskWatch } from "./disk_watch.ts";

/**
 * Creates nothing beside a file that is not a snapshot, because its path is a mistake.
 * @returns the files for Serf. `storage` replaces `snapshot`, whose content can be read only once.
 */
export async function withEventFile(
  snapshot: Storage | undefined,
  disk: DiskWatch,
  logger: Logger,
): Promise<{ storage: Storage | undefined; eventStorage: Storage | undefined; isUsable: boolean }> {
  if (snapshot === undefined) return { storage: undefined, eventStorage: undefined, isUsable: false };
  const unread = [snapshot.read()];
  const isUsable = isUsableSnapshot(snapshot, unread[0]!);
  return {
    storage: { ...snapshot, read: () => unread.pop() ?? NO_BYTES },
    eventStorage: isUsable ? await openEventFile(snapshot, disk, logger) : undefined,
    isUsable,
  };
}

/** A failure does not prevent the start, because earlier versions need only the snapshot itself. */
async function openEventFile(
  snapshot: Storage,
  disk: DiskWatch,
  logger: Logger,
): Promise<Storage | undefined> {
  try {
    // The file can have the payloads of events that wait for a handler.
    return await disk.open(`${snapshot.path}.events`, { mode: 0o600 });
  } catch (error) {
    const advice = "A restart can lose user events. Make the directory of the snapshot writable";
    logger.log(
      LogLevel.warn,
      `serf: The positions of user events are not saved: ${errorText(error)}. ${advice}`,
    );
    return undefined;
  }
}
