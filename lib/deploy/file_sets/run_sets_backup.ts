/**
 * Backs up the list of files that each deployment used. The backup is stored alongside the files.
 *
 * The original list is in the agent's `<snapshot path>.extra` file, and can be lost if the disk is full or corrupted.
 * Without a backup, the agent would then delete files that are still needed.
 */
import { parseJson } from "../../base/json.ts";
import { listOf, NUMBER, objectOf, readStored, TEXT, toStored } from "../../base/schema.ts";
import { FILE_SET, isValidSet } from "../../transfer/file_set.ts";
import type { Records } from "../records/records.ts";

/** `id` and `atMs` identify the run. */
const RUN_SETS = listOf(objectOf({ name: TEXT, id: NUMBER, atMs: NUMBER, files: FILE_SET }));

export function backupOfSets(records: Records): string {
  const sets = records.all.flatMap(({ name, runs }) =>
    runs.flatMap(({ id, atMs, files }) => files ? { name, id, atMs, files } : [])
  );
  return JSON.stringify(toStored(RUN_SETS, sets));
}

/** Restores missing file sets to the recorded runs from the backup. */
export function restoreSets(records: Records, backup: string): void {
  for (const { name, id, atMs, files } of readStored(RUN_SETS, parseJson(backup)) ?? []) {
    const record = records.of(name);
    const run = record.runs.find((run) => run.id === id && run.atMs === atMs);
    if (run !== undefined && run.files === undefined && isValidSet(files)) {
      records.put(record, { ...run, files });
    }
  }
}
