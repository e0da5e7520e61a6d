/** The functions with which a program answers queries. */
import { errorText } from "../base/error_text.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";
import type { Cluster, Question, Reply } from "./cluster.ts";
import { encodePayload } from "./payload.ts";
import { checkQueryName } from "./query_options.ts";

type Answering = Parameters<Cluster["answer"]>[1];

/** The maximum number of answers that a program prepares at the same time. Further queries get none. */
const RUNNING_MAX = 1_024;
/** The maximum burst and average rate of log lines. Any member can send queries. */
const LINES_BURST = 20;
const LINES_PER_SECOND = 1;

export class Answers {
  readonly #log: LogLimiter;
  // One function for each name that the program has chosen.
  readonly #functions = new Map<string, { readonly answer: Answering }>();
  #running = 0;

  constructor(clock: Clock, logger: Logger) {
    this.#log = new LogLimiter(clock, logger, LINES_BURST, LINES_PER_SECOND);
  }

  /** True if {@linkcode prepare} can be called for a query with this name. */
  accepts(name: string): boolean {
    if (!this.#functions.has(name)) return false;
    if (this.#running < RUNNING_MAX) return true;
    this.#logFailure(LogLevel.error, name, `${RUNNING_MAX} other answers are still being prepared`);
    return false;
  }

  /** @returns a function that removes the answer, and returns false if that has already happened. @throws {Error} if the name has an answer, or is reserved. */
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

  /**
   * Asks the program for an answer, and passes it to `respond`. Never rejects.
   * @returns false if there was no answer, or if `respond` has thrown an error.
   */
  async prepare(
    question: Question,
    respond: (reply: Uint8Array) => void | Promise<void>,
  ): Promise<boolean> {
    const { name } = question;
    this.#running++;
    let bytes: Uint8Array | undefined;
    try {
      const reply: Reply = await this.#functions.get(name)?.answer(question);
      if (reply === undefined) return false;
      bytes = encodePayload(reply);
      await respond(bytes);
      return true;
    } catch (error) {
      // An answer that comes late, or after that of another client of the agent, is no mistake of the program.
      const text = errorText(error), isMistake = bytes === undefined || text.includes("exceeds limit");
      this.#logFailure(isMistake ? LogLevel.error : LogLevel.warn, name, text);
      return false;
    } finally {
      this.#running--;
    }
  }

  #logFailure(level: LogLevel, name: string, why: string): void {
    this.#log.log(level, `library: No answer to the query "${name}": ${why}`);
  }
}
