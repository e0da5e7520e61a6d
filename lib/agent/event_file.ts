/** Opens the file beside the snapshot that has the positions of user events. */
import { errorText } from "../base/error_text.ts";
import { type Logger, LogLevel, type Storage } from "../base/ports.ts";
import type { DiskWatch } from "./disk_watch.ts";

/**
 * @returns undefined without a snapshot, or if the file cannot be opened. That does not prevent the start, because
 *   earlier versions need only the snapshot itself.
 */
export async function openEventFile(
  snapshot: Storage | undefined,
  disk: DiskWatch,
  logger: Logger,
): Promise<Storage | undefined> {
  if (snapshot === undefined) return undefined;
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
