/** Gives each handler its own copy of a deployment's files. Nothing is downloaded until a handler needs the files. */
import type { FileSet } from "../../transfer/file_set.ts";
import type { HandlerFiles } from "../../handlers/script_queue.ts";
import type { RunRequest } from "../model/run_request.ts";
import type { FetchAndCopyTask } from "./fetch_and_copy_task.ts";

export interface FileSource {
  /** Nothing is fetched before the run asks for copies. */
  forRun(request: RunRequest): FetchAndCopyTask;
  onRunEnded(files: FetchAndCopyTask): void;
}

export class HandlerCopyProvider {
  /** Why a handler has not got its files when it was next in its queue; "" if that has not happened. */
  failure = "";
  readonly #source: FileSource;
  readonly #wakeQueues: () => void;
  readonly #request: RunRequest;
  #files: FetchAndCopyTask | undefined = undefined;
  #isPreparing = false;

  /** @param wakeQueues lets the queues of the handlers ask again whether they may start. */
  constructor(source: FileSource, request: RunRequest, wakeQueues: () => void) {
    this.#source = source;
    this.#wakeQueues = wakeQueues;
    this.#request = request;
  }

  /** The set of the run; undefined until it is found. */
  get set(): FileSet | undefined {
    return this.#files?.set;
  }

  /** Why the files do not come; "" while they do. */
  get fault(): string {
    return this.#files?.fault ?? "";
  }

  /** Makes this number of copies in advance. @returns the failure, or "". */
  prepare(count: number): Promise<string> {
    this.#files ??= this.#source.forRun(this.#request);
    return this.#files.prepare(count);
  }

  /**
   * Gives a copy to a handler that is next in its queue. After `wait`, it wakes the queue when the copy is made or has
   * failed.
   */
  take(): HandlerFiles | { readonly failure: string } | "wait" {
    if (this.#files?.hasCopy) return { path: this.#files.take() };
    if (this.failure !== "") return { failure: this.failure };
    if (!this.#isPreparing) void this.#prepareOne();
    return "wait";
  }

  /** Call it when the run has its result. */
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
