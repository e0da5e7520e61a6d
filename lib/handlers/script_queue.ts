/** Tracks the queued and active runs of one handler script. */
import type { SerfEvent } from "../serf/events.ts";
import type { EventHandler } from "./event_handler.ts";
import type { SavedEvent } from "./saved_records.ts";

/** About the memory of a waiting event without its name and payload, and of each member in a member event. */
const RUN_BYTES = 512;
const MEMBER_BYTES = 256;
/** The most that UTF-8 needs for one UTF-16 unit. */
const CHAR_BYTES = 3;

export interface RunEnd {
  /** With the last line of the output, such as `exit status 3: no room`; "" for success. */
  readonly failure: string;
  /** The last lines of the output. */
  lines(): string[];
  /** True if the handler has `restarts`, has succeeded, and has not said that no restart is needed. */
  readonly isRestarting?: boolean;
  /** True if the run has ended before the script of the handler. */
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

/** Follows one run. */
export interface RunWatcher {
  /** Ends the script. */
  readonly signal: AbortSignal;
  /**
   * Asked when the run is the next one. After `wait`, the whole queue waits for `EventHandlers.startAll`. What it saves as
   * a note is on the disk before the script runs.
   */
  admit(): Admission;
  /** Further variables for the script. Asked after `admit` has said `start`. */
  env(): Readonly<Record<string, string>>;
  /** Asked after `admit` has said `start`. Undefined if the handler takes no files. */
  files?(): HandlerFiles | undefined;
  /** Called with the process ID of each command of the run. */
  onStart?(pid: number): void;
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
  /** Counts the runs for member events, of all scripts: by delivery, and then by configuration. Missing for other runs. */
  readonly sequence?: number;
  /** Only user events are saved, and only with a snapshot. */
  readonly saved?: SavedEvent | undefined;
  readonly watcher?: RunWatcher | undefined;
  /** Tags that the script gets in addition to the present ones. */
  readonly tags?: ReadonlyMap<string, string>;
  /** True for a roll-out or a catch-up, which may take minutes. */
  readonly isDeployment?: boolean;
  /** True to only verify the signature and run `prepare`, as a deployment does before its drain. */
  readonly isPreparation?: boolean;
}

export class ScriptQueue {
  /** The name of the script in reports. It outlasts the removal of the handler, as the last runs do. */
  name: string;
  /** The number of running processes. */
  running = 0;
  /** The runs that wait until their start is on the disk, oldest first. At most `parallel` entries. */
  readonly starting: { readonly run: ScriptRun; undo: () => void }[] = [];
  /** True while the runs from before a restart wait for the agent's services. */
  isPaused = false;
  // The owner bounds the bytes of all queues together.
  readonly #waiting: ScriptRun[] = [];
  #bytes = 0;

  constructor(name: string) {
    this.name = name;
  }

  /** Oldest first. */
  get waiting(): readonly ScriptRun[] {
    return this.#waiting;
  }

  /** About the memory of the waiting runs. */
  get bytes(): number {
    return this.#bytes;
  }

  get canStart(): boolean {
    return !this.isPaused && this.running + this.starting.length < (this.#waiting[0]?.handler.parallel ?? 0);
  }

  get isIdle(): boolean {
    return this.running + this.starting.length + this.#waiting.length === 0;
  }

  add(run: ScriptRun): void {
    this.#waiting.push(run);
    this.#bytes += bytesOf(run.event);
  }

  /** Removes the oldest waiting run. There must be one. */
  take(): ScriptRun {
    const run = this.#waiting.shift()!;
    this.#bytes -= bytesOf(run.event);
    return run;
  }

  takeAll(): ScriptRun[] {
    this.#bytes = 0;
    return this.#waiting.splice(0);
  }

  /** Lets the starting runs wait again. */
  undoStarts(): void {
    for (const { run, undo } of this.starting.splice(0).reverse()) {
      undo();
      this.#waiting.unshift(run);
      this.#bytes += bytesOf(run.event);
    }
  }
}

/**
 * True for the run of a text handler for a member event. Only one such run is active at a time, as in HashiCorp's agent,
 * because set-ups rely on that: their scripts for joins and for leaves edit the same file without a lock.
 */
export function isSerial({ handler, sequence }: ScriptRun): boolean {
  return handler.isText === true && sequence !== undefined;
}

/** Finds the queue with the oldest serial run that can start. So a script that is busy with other events delays no other. */
export function nextSerialQueue(queues: Iterable<ScriptQueue>): ScriptQueue | undefined {
  const ready = [...queues].filter((queue) => queue.canStart && isSerial(queue.waiting[0]!));
  return ready.sort((a, b) => a.waiting[0]!.sequence! - b.waiting[0]!.sequence!)[0];
}

function bytesOf(event: SerfEvent): number {
  if (event.type !== "user" && event.type !== "query") return RUN_BYTES + event.members.length * MEMBER_BYTES;
  return RUN_BYTES + event.name.length * CHAR_BYTES + (event.payload?.length ?? 0);
}
