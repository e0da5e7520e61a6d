/** Says what to do when a state file cannot be opened. */
import { causeOf, StorageError } from "../base/errors.ts";
import { errorText } from "../base/error_text.ts";
import { FOREIGN_FILE_TEXT } from "../base/recognized_texts.ts";
import { FOREIGN_FILE_ADVICE } from "./file_signature.ts";

/** @returns undefined unless the file belongs to another user, as it does after the agent was run once as root. */
export function ownerAdvice(error: unknown): string | undefined {
  const uid = causeOf(error, StorageError)?.ownerUid;
  if (uid === undefined) return undefined;
  return `The file belongs to ${
    uid === 0 ? "root" : `user ${uid}`
  }. Make the agent's user the owner of all state files, and ` +
    "restart the agent. For the packaged service, 'sudo serf validate -config-dir=DIR' prints the command";
}

/** Advice for one of the files next to the snapshot. */
export function stateFileAdvice(error: unknown): string {
  if (errorText(error).endsWith(FOREIGN_FILE_TEXT)) return FOREIGN_FILE_ADVICE;
  return ownerAdvice(error) ?? "Make the snapshot's directory writable";
}
