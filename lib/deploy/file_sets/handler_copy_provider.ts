/** Gives each handler its own copy of a deployment's files. Nothing is downloaded until a handler needs the files. */
import type { HandlerFiles } from "../../handlers/script_queue.ts";
import type { RecordedFiles } from "../records/record.ts";
import type { RunRequest } from "../model/run_request.ts";
import type { FetchAndCopyTask } from "./fetch_and_copy_task.ts";
import type { LocalSetManager } from "./local_set_manager.ts";

type FileSource = Pick<LocalSetManager, "forRun" | "onRunEnded">;

export class HandlerCopyProvider {
  /** Why a handler could not get its files when it reached the front of its queue, or "" if nothing failed. */
  failure = "";
  readonly #source: FileSource;
  readonly #wakeQueues: () => void;
  readonly #request: RunRequest;
  #files: FetchAndCopyTask | undefined = undefined;
  #isPreparing = false;

  /** @param wakeQueues makes the handler queues check again whether their next handler can start. */
  constructor(source: FileSource, request: RunRequest, wakeQueues: () => void) {
    this.#source = source;
    this.#wakeQueues = wakeQueues;
    this.#request = request;
  }

  /** See {@linkcode FetchAndCopyTask.recorded}. */
  get recorded(): RecordedFiles {
    return this.#files?.recorded ?? {};
  }

  /** Why the files are not arriving, or "" if nothing is wrong. */
  get fault(): string {
    return this.#files?.fault ?? "";
  }

  /** True if this host refuses the files. */
  get isRefused(): boolean {
    return this.#files?.isRefused ?? false;
  }

  /** Makes `count` copies in advance. @returns the failure, or "". */
  prepare(count: number): Promise<string> {
    this.#files ??= this.#source.forRun(this.#request);
    return this.#files.prepare(count);
  }

  /**
   * Returns a copy for a handler at the front of its queue. If the result is `wait`, the queue is woken once copying
   * has finished or failed.
   */
  take(): HandlerFiles | { readonly failure: string } | "wait" {
    if (this.#files?.hasCopy) return { path: this.#files.take() };
    if (this.failure !== "") return { failure: this.failure };
    if (!this.#isPreparing) void this.#prepareOne();
    return "wait";
  }

  /** Call this when the run has its result. */
  close(): void {
    if (this.#files !== undefined) this.#source.onRunEnded(this.#files);
  }

  async #prepareOne(): Promise<void> {
    this.#isPreparing = true;
    this.failure = await this.prepare(1);
    this.#isPreparing = false;
    this.#wakeQueues();
  }
}
