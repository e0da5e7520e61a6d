/** Tells the agent's state files from other files that happen to have their names, and must not be overwritten. */
import { NO_BYTES } from "../base/bytes.ts";
import { StorageError } from "../base/errors.ts";
import type { Storage } from "../base/ports.ts";
import { FOREIGN_FILE_TEXT } from "../base/recognized_texts.ts";

/** How `SNAPSHOT.checks` begins. Unlike the other files, it has no header. */
export const CHECKS_SIGNATURE = '{"serviceChecks":';

export const FOREIGN_FILE_ADVICE = "Rename that file or change snapshot_path, and restart the agent";

/**
 * True if the content begins with `signature`, or is what a crash left of such a file: it may end early, or have zeros
 * in place of its bytes. One damaged byte doesn't make a file foreign either.
 * @param signature ASCII text.
 */
export function hasSignature(content: Uint8Array, signature: string): boolean {
  const wrong = content.subarray(0, signature.length).filter((byte, at) =>
    byte !== 0 && byte !== signature.charCodeAt(at)
  );
  return wrong.length <= (content.length > signature.length ? 1 : 0);
}

/**
 * Checks a file's signature, if one is given. That uses up the file's only `read`, so the result replaces that method.
 * @throws {StorageError} if the file holds something else. The file is then closed.
 */
export function readerOf(storage: Storage, path: string, signature: string | undefined): Storage["read"] {
  if (signature === undefined) return () => storage.read();
  const unread = [storage.read()];
  // A file that is too long to read comes back empty.
  const isRead = unread[0]!.length > 0 || storage.size === 0;
  if (isRead && hasSignature(unread[0]!, signature)) return () => unread.pop() ?? NO_BYTES;
  storage.close();
  throw new StorageError(`open ${path}: ${FOREIGN_FILE_TEXT}`);
}
