/** Finds the directories in which `serf app` has kept files from deleted versions. */
import { RESCUED_DIRECTORY, SCRIPTS_PARENT, STATE_PARENT } from "../../app_contract/directories.ts";
import { attempt } from "../../base/attempt.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { Files } from "../../platform/platform.ts";

const SWITCH_SCRIPT = new RegExp(`${SCRIPTS_PARENT}/([a-z0-9-]+)/switch`);

/** @param handlers identify this agent's applications, because a host can have agents of several clusters. */
export function findRescuedFiles(handlers: readonly EventHandler[], files: Files): string[] {
  const apps = new Set(handlers.flatMap(({ script }) => SWITCH_SCRIPT.exec(script)?.[1] ?? []));
  return Array.from(apps, (app) => `${STATE_PARENT}/${app}/${RESCUED_DIRECTORY}`)
    .filter((path) => attempt(() => files.listDirectory(path).length));
}
