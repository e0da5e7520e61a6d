/**
 * Builds the notes shown to the user when a host switches to another application version. Notes never include the
 * values of environment variables.
 */
import { attempt } from "../base/attempt.ts";
import { ONE_OFF_COMMANDS, type Process } from "./app.ts";
import { isSecretFragment } from "./env_doubts.ts";
import { ENV_SCRIPT, variablesIn } from "./variables.ts";
import type { Version, Versions } from "./versions.ts";

const LISTED_MAX = 5;
/** The start of the note that comes last in a host's result, even after the notes about restarts. */
export const CHANGED_NOTE = "Changed in .env: ";

/** Call this before the switch. The most serious notes come first, because a host's result may be truncated. */
export function notesOnSwitch(version: Version, versions: Versions, processes: readonly Process[]): string[] {
  const lines = linesOf(version);
  const own = processes.map(({ name }) => name);
  const dropped = droppedVariables(version, versions);
  // Hosts may run different processes on purpose, so report each new Procfile entry only once. Nothing counts as new in
  // the first version.
  const known = new Set([...own, ...ONE_OFF_COMMANDS, ...versions.used.flatMap(linesOf)]);
  const added = versions.used.length === 0 ? [] : lines.filter((name) => !known.has(name));
  return [
    ...dropped.length === 0 ? [] : [`Dropped from .env: ${shortList(dropped)}`],
    ...own.filter((name) => !lines.includes(name)).map((name) =>
      `The Procfile has no ${name}, so that service does nothing`
    ),
    ...added.length === 0
      ? []
      : [`New in the Procfile, but not run here (see 'serf app add'): ${shortList(added)}`],
    ...version.notes,
  ];
}

/**
 * Call this before the switch. Added variables count too, because an outdated `.env` can bring back one that was
 * removed. They are listed last, because the list may be shortened.
 */
export function notesOnChangedVariables(version: Version, { running }: Versions): string[] {
  if (running === undefined) return [];
  const [before, after] = [variablesOf(running), variablesOf(version)];
  const changed = [...new Set([...before.keys(), ...after.keys()])]
    .filter((name) => after.has(name) && after.get(name) !== before.get(name));
  return changed.length === 0 ? [] : [CHANGED_NOTE + shortList(changed)];
}

/** Lists all dropped variables in the deployment log, if they don't fit in the note. */
export function linesOnDroppedVariables(version: Version, versions: Versions): string[] {
  const dropped = droppedVariables(version, versions);
  return dropped.length > LISTED_MAX
    ? [`This version drops these variables from .env: ${dropped.join(", ")}`]
    : [];
}

function droppedVariables(version: Version, { running }: Versions): string[] {
  const kept = variablesOf(version);
  return [...variablesOf(running).keys()].filter((name) => !kept.has(name));
}

function shortList(names: readonly string[]): string {
  const rest = names.length - LISTED_MAX;
  return names.slice(0, LISTED_MAX).join(", ") + (rest > 0 ? ` and ${rest} more` : "");
}

/** Returns the names of the version's Procfile entries. */
function linesOf({ path }: Version): string[] {
  const names = attempt(() => Array.from(Deno.readDirSync(`${path}/run`), ({ name }) => name)) ?? [];
  return names.filter((name) => !name.startsWith(".")).sort();
}

function variablesOf(version: Version | undefined): Map<string, string> {
  const script = version && attempt(() => Deno.readTextFileSync(`${version.path}/${ENV_SCRIPT}`));
  return new Map([...variablesIn(script ?? "")].filter(([name, value]) => !isSecretFragment(name, value)));
}
