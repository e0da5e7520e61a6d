/** A configured event handler. See handlers.md. */
import type { SerfEvent } from "../serf/events.ts";
import { acceptsEvent, type EventFilter } from "./event_filter.ts";
import type { TaggedNode } from "./script_input.ts";

/** With this exit code, a handler with `restarts` says that no restart is needed, and `only_if` that no run is needed. */
export const NOT_NEEDED_CODE = 99;

export interface EventHandler {
  readonly script: string;
  /** The script runs once for each filter that matches an event. */
  readonly filters: readonly EventFilter[];
  /** True if it is written as text, which is HashiCorp's form, and not as an object. */
  readonly isText?: boolean;
  /** The script runs only while the local node has all these tags. */
  readonly tags: ReadonlyMap<string, string>;
  /** The time limit of the script, in milliseconds; 0 for no limit. */
  readonly timeoutMs: number;
  /** How many processes of this script can run at the same time. */
  readonly parallel: number;
  /** True if only one of the members with the handler's tags runs the script for an event (chosen_member.ts). */
  readonly once: boolean;
  /** True if the script also runs for a retained event that this host has missed. */
  readonly retained: boolean;
  /** In a roll-out or a catch-up: how long the services are drained before the script starts. Missing for no drain. */
  readonly drainMs?: number;
  /** The services that are drained and checked then. Missing for all. */
  readonly services?: readonly string[];
  /** How often a failed catch-up is repeated. Missing for never. */
  readonly retries?: number;
  /** What must start anew before a roll-out or a catch-up counts as a success. */
  readonly restarts?: "agent" | "host";
  /** True if the script gets the files of the version in the directory `SERF_FILES`. */
  readonly files?: boolean;
  /** The time that the checks have to pass, unless a roll-out names one. Missing for the default. */
  readonly checkMs?: number;
  /** A command that runs before the script, and before any drain. It says whether the script is needed. */
  readonly onlyIf?: string;
  /** A command that runs after the condition and before any drain. It gets the same files as the script. */
  readonly prepare?: string;
  /** The path of an allowed-signers file. No command runs unless one of its keys has signed the version. */
  readonly signers?: string;
}

/** True if the handler has the filter `user:NAME`. */
export function namesEvent({ filters }: EventHandler, name: string): boolean {
  return name !== "" && filters.some((filter) => filter.kind === "user" && filter.name === name);
}

/**
 * Returns the handlers with a filter that matches the event. If several filters of a handler match, the result contains
 * the handler several times.
 */
export function handlersFor(event: SerfEvent, handlers: readonly EventHandler[]): EventHandler[] {
  const accepting: EventHandler[] = [];
  for (const handler of handlers) {
    for (const filter of handler.filters) if (acceptsEvent(filter, event)) accepting.push(handler);
  }
  return accepting;
}

/** True if the node has all tags in `wanted`, with the same values. */
export function hasTags(node: Pick<TaggedNode, "tags">, wanted: ReadonlyMap<string, string>): boolean {
  // Read `node.tags` only inside the loop. Each access decodes all tags, and `wanted` is often empty.
  for (const [key, value] of wanted) if (node.tags.get(key) !== value) return false;
  return true;
}
