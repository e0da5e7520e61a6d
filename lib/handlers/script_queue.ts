/** Tracks the queued and active runs of one handler script. */
import type { SerfEvent } from "../serf/events.ts";
import type { EventHandler } from "./event_handler.ts";
import type { SavedEvent } from "./saved_records.ts";
import type { ScriptStart } from "./script_stats.ts";

/** Approximate memory use of a queued event (excluding its name and payload), and of each member in a member event. */
const RUN_BYTES = 512;
const MEMBER_BYTES = 256;
/** Maximum number of UTF-8 bytes per UTF-16 code unit. */
const CHAR_BYTES = 3;

/** The failure of a run that the agent's shutdown kept from starting. */
export const STOPPED_TEXT = "the agent is shutting down";

export interface RunEnd {
  /** The error and the last line of output, such as `exit status 3: no room`. "" on success. */
  readonly failure: string;
  /** The last lines of the output. */
  lines(): string[];
  /** True if the handler sets `restarts`, succeeded, and did not ask to skip the restart. */
  readonly isRestarting?: boolean;
  /** True if the run ended before the handler's script started. */
  readonly hasNotBegun?: boolean;
  /** True if the version has no signature that this host accepts. */
  readonly isSignatureRejected?: boolean;
}

export type Admission = "start" | "wait" | "skip";

/** A handler's private copy of the files, for one run. */
export interface HandlerFiles {
  readonly path: string;
  /** The signers file against which this copy was verified. Only handler_run.ts sets it. */
  verifiedWith?: string;
}

/** Observes and controls one run. */
export interface RunWatcher {
  /** Aborting this signal kills the script. */
  readonly signal: AbortSignal;
  /**
   * Called when the run reaches the front of its queue. Returning `wait` blocks the whole queue until
   * `EventHandlers.startAll` is called. Any cursor backup saved here is written to disk before the script runs.
   */
  admit(): Admission;
  /** Extra environment variables for the script. Called after `admit` returns `start`. */
  env(): Readonly<Record<string, string>>;
  /** Called after `admit` returns `start`. Returns undefined if the handler takes no files. */
  files?(): HandlerFiles | undefined;
  /** @param chunk is valid only during the call. */
  onOutput(chunk: Uint8Array): void;
  /** Also called if the run is dropped. */
  onEnd(end: RunEnd): void;
}

/** An event, and the handler that runs for it. */
export interface ScriptRun {
  /** Not readonly, because a reload can replace the handler. */
  handler: EventHandler;
  readonly event: SerfEvent;
  /** Orders member event runs across all scripts, by delivery order and then config order. Unset for other runs. */
  readonly sequence?: number;
  /** Only user events are saved, and only with a snapshot. */
  readonly saved?: SavedEvent | undefined;
  readonly watcher?: RunWatcher | undefined;
  /** Identifies a `once` run for a user event to other members. See once_runs.ts. */
  readonly onceKey?: string | undefined;
  /** For a `once` run that another member may have taken. The run waits until it is known that none did. */
  readonly gate?: { isOpen: boolean };
  /** Tags that the script sees in addition to the node's current tags. */
  readonly tags?: ReadonlyMap<string, string>;
  /** True for a rollout or a catch-up, which may take minutes. */
  readonly isDeployment?: boolean;
  /** True to only verify the signature and run `prepare`, as a deployment does before its drain. */
  readonly isPreparation?: boolean;
}

export class ScriptQueue {
  /** The script's name in reports. Stored here because runs can continue after their handler is removed. */
  name: string;
  /** The runs in progress. After an edit of the command, they include the old command's runs. */
  readonly running = new Map<ScriptRun, ScriptStart>();
  /** Runs that are waiting for their start to be recorded on disk, oldest first. At most `parallel` entries. */
  readonly starting: { readonly run: ScriptRun; undo: () => void }[] = [];
  /** True while runs restored after a restart are waiting for the agent to serve RPC requests. */
  isPaused = false;
  // `RunQueues` limits the total size of all queues.
  readonly #waiting: ScriptRun[] = [];
  #bytes = 0;

  constructor(name: string) {
    this.name = name;
  }

  /** Oldest first. */
  get waiting(): readonly ScriptRun[] {
    return this.#waiting;
  }

  /** The runs that are in progress, starting or queued. */
  get all(): ScriptRun[] {
    return [...this.running.keys(), ...this.starting.map(({ run }) => run), ...this.#waiting];
  }

  get oldestStart(): ScriptStart | undefined {
    return [...this.running.values()].sort((a, b) => a.atMs - b.atMs)[0];
  }

  /** Approximate memory use of the queued runs. */
  get bytes(): number {
    return this.#bytes;
  }

  get canStart(): boolean {
    return !this.isPaused &&
      this.running.size + this.starting.length < (this.#waiting[0]?.handler.parallel ?? 0);
  }

  get isIdle(): boolean {
    return this.running.size + this.starting.length + this.#waiting.length === 0;
  }

  add(run: ScriptRun): void {
    this.#waiting.push(run);
    this.#bytes += bytesOf(run.event);
  }

  /** Removes the oldest queued run. The queue must not be empty. */
  take(): ScriptRun {
    const run = this.#waiting.shift()!;
    this.#bytes -= bytesOf(run.event);
    return run;
  }

  /** Removes the queued run that has this gate, if there is one. */
  takeGated(gate: NonNullable<ScriptRun["gate"]>): ScriptRun | undefined {
    const index = this.#waiting.findIndex((run) => run.gate === gate);
    if (index < 0) return undefined;
    const [run] = this.#waiting.splice(index, 1);
    this.#bytes -= bytesOf(run!.event);
    return run;
  }

  takeAll(): ScriptRun[] {
    this.#bytes = 0;
    return this.#waiting.splice(0);
  }

  /** Moves the `starting` runs back to the front of the queue. */
  undoStarts(): void {
    for (const { run, undo } of this.starting.splice(0).reverse()) {
      undo();
      this.#waiting.unshift(run);
      this.#bytes += bytesOf(run.event);
    }
  }
}

/**
 * True if the run is for a member event, and its handler was configured as a string. These runs execute one at a time,
 * as in HashiCorp's agent. Existing setups rely on this: their join and leave scripts edit the same file without a
 * lock.
 */
export function isSerial({ handler, sequence }: ScriptRun): boolean {
  return handler.isText === true && sequence !== undefined;
}

/**
 * Finds the queue with the oldest serial run that can start. Skips scripts that are busy with other events, so that
 * they don't delay the rest.
 */
export function nextSerialQueue(queues: Iterable<ScriptQueue>): ScriptQueue | undefined {
  const ready = [...queues].filter((queue) => queue.canStart && isSerial(queue.waiting[0]!));
  return ready.sort((a, b) => a.waiting[0]!.sequence! - b.waiting[0]!.sequence!)[0];
}

function bytesOf(event: SerfEvent): number {
  if (event.type !== "user" && event.type !== "query") return RUN_BYTES + event.members.length * MEMBER_BYTES;
  return RUN_BYTES + event.name.length * CHAR_BYTES + (event.payload?.length ?? 0);
}

/** If the event is a query, tells Serf that this script will not respond. Has no effect after a response. */
export function releaseQuery(event: SerfEvent): void {
  if (event.type === "query") event.release();
}
