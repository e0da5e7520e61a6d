/** Defines an event handler's configuration, and matches handlers to events. See handlers.md. */
import type { SerfEvent } from "../serf/events.ts";
import { acceptsEvent, type EventFilter } from "./event_filter.ts";
import type { TaggedNode } from "./script_input.ts";

/**
 * The exit code for "not needed". An `only_if` command uses it to skip the run, and a handler that sets `restarts` uses
 * it to skip the restart.
 */
export const NOT_NEEDED_CODE = 99;

export interface EventHandler {
  readonly script: string;
  /** The script runs once for each filter that matches an event. */
  readonly filters: readonly EventFilter[];
  /** True if the handler was configured as a string (HashiCorp's format) rather than an object. */
  readonly isText?: boolean;
  /** The script runs only while the local node has all these tags. */
  readonly tags: ReadonlyMap<string, string>;
  /** The script's timeout in milliseconds, or 0 for no timeout. */
  readonly timeoutMs: number;
  /** How many instances of the script can run concurrently. */
  readonly parallel: number;
  /** True if each event is handled by only one of the members with matching tags. See chosen_member.ts. */
  readonly once: boolean;
  /** True if the script also runs for retained events that this host missed. */
  readonly retained: boolean;
  /** How long to drain services before the script starts in a rollout or catch-up. Default: no drain. */
  readonly drainMs?: number;
  /** The services to drain and health-check in a rollout or catch-up. Default: all. */
  readonly services?: readonly string[];
  /** How many times to retry a failed catch-up. Default: no retries. */
  readonly retries?: number;
  /** What must restart before a rollout or catch-up counts as successful. */
  readonly restarts?: "agent" | "host";
  /** True if the script receives the version's files in the `SERF_FILES` directory. */
  readonly files?: boolean;
  /** The names of the files that belong to a host and not to a version, besides `.env`. */
  readonly secrets?: readonly string[];
  /** How long to wait for health checks to pass, unless the rollout overrides it. If unset, the default applies. */
  readonly checkMs?: number;
  /** A command that decides whether the script needs to run. It runs before any services are drained. */
  readonly onlyIf?: string;
  /** A command that runs after `only_if` and before any services are drained. It gets the same files as the script. */
  readonly prepare?: string;
  /** The path of an allowed-signers file. A version must be signed by a key in this file before any command runs. */
  readonly signers?: string;
}

/** True if the handler has a `user:NAME` filter for this event name. */
export function namesEvent({ filters }: EventHandler, name: string): boolean {
  return name !== "" && filters.some((filter) => filter.kind === "user" && filter.name === name);
}

/** Returns the handlers that match the event. A handler appears once for each matching filter. */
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
