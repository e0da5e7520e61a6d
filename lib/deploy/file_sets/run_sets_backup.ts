/**
 * Backs up the lists of the files and secrets that each deployment used. The backup is stored alongside the files.
 *
 * The original list is in the agent's `<snapshot path>.extra` file, and can be lost if the disk is full or corrupted.
 * Without a backup, the agent would then delete files that are still needed, and deploy without its secrets.
 */
import { parseJson } from "../../base/json.ts";
import { listOf, NUMBER, objectOf, readStored, TEXT, toStored } from "../../base/schema.ts";
import { FILE_SET, isValidSet } from "../../transfer/file_set.ts";
import { SECRET_USE, SEND } from "../model/sends.ts";
import type { Records } from "../records/records.ts";
import type { SendLog } from "../secrets/send_log.ts";

/** `id` and `atMs` identify the run. */
const RUN_SETS = listOf(objectOf(
  { name: TEXT, id: NUMBER, atMs: NUMBER, files: FILE_SET, secrets: listOf(SECRET_USE), sends: listOf(SEND) },
  ["files", "secrets", "sends"],
));

export function backupOfSets(records: Records, log: SendLog): string {
  const sets = records.all.flatMap(({ name, runs }) => {
    const used = new Set(runs.flatMap(({ secrets = [] }) => secrets.map(({ send }) => send)));
    const sends = used.size === 0 ? undefined : log.of(name).filter(({ id }) => used.has(id));
    return runs.filter(({ files, secrets }) => files || secrets?.length).map((run, index) =>
      index === 0 && sends ? { ...run, name, sends } : { ...run, name }
    );
  });
  return JSON.stringify(toStored(RUN_SETS, sets));
}

/** Restores what the recorded runs and the log have lost. */
export function restoreSets(records: Records, log: SendLog, backup: string): void {
  for (const { name, id, atMs, files, secrets, sends } of readStored(RUN_SETS, parseJson(backup)) ?? []) {
    const record = records.of(name);
    const run = record.runs.find((run) => run.id === id && run.atMs === atMs);
    const sets = [files, ...secrets?.map(({ set }) => set) ?? []];
    log.add(name, sends ?? []);
    if (run && !run.files && !run.secrets && sets.every((set) => !set || isValidSet(set))) {
      records.put(record, { ...run, ...files && { files }, ...secrets && { secrets } });
    }
  }
}
