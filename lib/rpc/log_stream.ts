/** Implements the `monitor` RPC command, which streams the agent's log to a client. */
import type { LogLevel } from "../base/ports.ts";
import type { Seq } from "./headers.ts";
import type { RecordSink, RecordSource } from "./record_queue.ts";
import type { LogSource } from "./rpc_backend.ts";

/**
 * The prefix for log warnings about dropped events, log lines and query results. The server also uses this prefix when
 * it disconnects a client to free memory.
 */
export const DROP_NOTICE = "agent.ipc: Dropping ";

/** A log subscription, created by a client's `monitor` request. */
export class LogStream implements RecordSource {
  queued = 0;
  isStopped = false;
  readonly #sink: RecordSink;
  #unsubscribe: (() => void) | undefined;

  constructor(readonly seq: Seq, sink: RecordSink) {
    this.#sink = sink;
  }

  /** Sends recent log lines, followed by new ones. Call this after replying to the `monitor` request. */
  start(logs: LogSource, level: LogLevel): void {
    this.#unsubscribe = logs.subscribe(level, (line) => this.#onLine(line));
  }

  /** Stops sending log lines, including any that are already queued. */
  stop(): void {
    this.isStopped = true;
    this.#unsubscribe?.();
  }

  #onLine(line: string): void {
    if (this.#sink.offer(this, line)) return;
    // Don't warn about dropping a line that is itself a "Dropping ..." warning. Doing so would flood the log.
    if (!line.includes(DROP_NOTICE)) this.#sink.reportDrop("logs");
  }
}
