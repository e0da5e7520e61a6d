/** Manages the handlers that an application registers to answer queries and requests. */
import { errorText } from "../base/error_text.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";
import { REASON_LENGTH_MAX, RequestFault } from "../serf/queries/request_faults.ts";
import { codeOf } from "./error_codes.ts";
import type { Cluster, Question, Reply } from "./cluster.ts";
import { encodePayload } from "./payload.ts";
import { checkQueryName } from "./query_options.ts";

type Answering = Parameters<Cluster["answer"]>[1];

/** The maximum number of concurrent handler calls. Queries beyond this limit go unanswered. */
const RUNNING_MAX = 1_024;
/**
 * The rate limit for log messages (burst size and average rate). Without it, any member could flood the log by sending
 * queries.
 */
const LINES_BURST = 20;
const LINES_PER_SECOND = 1;

/** The methods for replying to an incoming query or request. */
export interface Asker {
  respond(reply: Uint8Array): void | Promise<void>;
  /**
   * Finishes without sending an answer, either because there is none or because `respond` failed.
   * @param reason the error message for a sender that called `request()`. Ignored if the sender called `query()`. If
   *   `respond` failed, pass "", because Serf already knows the reason.
   */
  decline(reason: string): void;
}

export class Answers {
  readonly counts = { answersSent: 0, answersFailed: 0 };
  readonly #log: LogLimiter;
  // The handlers that the application registered, keyed by query name.
  readonly #functions = new Map<string, { readonly answer: Answering }>();
  #running = 0;

  constructor(clock: Clock, logger: Logger) {
    this.#log = new LogLimiter(clock, logger, LINES_BURST, LINES_PER_SECOND);
  }

  has(name: string): boolean {
    return this.#functions.has(name);
  }

  /**
   * Registers a handler.
   * @returns a function that unregisters the handler. Calling that function a second time returns false.
   * @throws {Error} if the name is reserved or already has a handler.
   */
  add(name: string, answer: Answering): () => boolean {
    checkQueryName(name);
    if (typeof answer !== "function") throw new TypeError("An answer must be a function");
    if (this.#functions.has(name)) {
      throw new Error(`The query "${name}" already has an answer: remove that one first`);
    }
    const entry = { answer };
    this.#functions.set(name, entry);
    return () => this.#functions.get(name) === entry && this.#functions.delete(name);
  }

  /** Calls the application's handler, then sends its answer or declines the query. Never rejects. */
  async handle(question: Question, asker: Asker): Promise<void> {
    const { name } = question;
    const entry = this.#functions.get(name);
    if (entry === undefined) return asker.decline(RequestFault.noHandler);
    if (this.#running >= RUNNING_MAX) {
      this.#onFailure(LogLevel.error, name, `${RUNNING_MAX} other answers are still being prepared`);
      return asker.decline(RequestFault.busy);
    }
    this.#running++;
    const reason = await this.#prepare(entry.answer, question, asker);
    this.#running--;
    if (reason === undefined) this.counts.answersSent++;
    else asker.decline(reason.slice(0, REASON_LENGTH_MAX));
  }

  /** Runs the handler and sends its answer. Returns undefined on success, or else the reason why nothing was sent. */
  async #prepare(answer: Answering, question: Question, asker: Asker): Promise<string | undefined> {
    const { name } = question;
    let reply: Reply;
    let bytes: Uint8Array | undefined;
    try {
      reply = await answer(question);
      if (reply === undefined) return RequestFault.declined;
      bytes = encodePayload(reply);
      await asker.respond(bytes);
      return undefined;
    } catch (error) {
      // Sending can fail because the query expired, or because another client of the same agent answered first. Neither
      // is a bug in the application, so these cases are only logged as warnings.
      const text = errorText(error);
      const isMistake = bytes === undefined || codeOf(text) === "SERF_TOO_LARGE";
      this.#onFailure(isMistake ? LogLevel.error : LogLevel.warn, name, text);
      if (bytes !== undefined) return "";
      return reply !== undefined && error instanceof RangeError ? text : `${RequestFault.failed}: ${text}`;
    }
  }

  #onFailure(level: LogLevel, name: string, why: string): void {
    this.counts.answersFailed++;
    this.#log.log(level, `library: No answer to the query "${name}": ${why}`);
  }
}
