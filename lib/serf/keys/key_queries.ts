/** Answers the internal queries that change or list this node's keys. See protocol.md D.7 and interfaces.md 6.2. */
import { encodeBase64 } from "../../base/base64.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import { KeyringError, WireError } from "../../base/errors.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { type Keyring, NOT_STRICT_TEXT } from "../../memberlist/network/keyring.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { SerfEngine } from "../engine.ts";
import type { IncomingQuery } from "../queries/incoming_query.ts";
import { INTERNAL_PREFIX } from "../queries/internal_queries.ts";
import { decodeKeyRequest, encodeKeyResponse, type KeyResponseMessage } from "./key_messages.ts";
import type { ResponseSender } from "../queries/response_sender.ts";

/** A keyring operation. `action` describes it in error messages. */
interface Change {
  readonly apply: (keyring: Keyring, key: Uint8Array) => void;
  readonly action: string;
}

const CHANGES: ReadonlyMap<string, Change> = new Map([
  ["install-key", { apply: (ring: Keyring, key: Uint8Array) => ring.install(key), action: "install key" }],
  ["use-key", { apply: (ring: Keyring, key: Uint8Array) => ring.use(key), action: "change primary key" }],
  ["remove-key", { apply: (ring: Keyring, key: Uint8Array) => ring.remove(key), action: "remove key" }],
]);

const LIST = "list-keys";
/** Rate limit for logging key queries. */
const LOG_BURST = 20;
const LOG_PER_SECOND = 2;
/** The time between a failed write of the keys and the next attempt. */
const RETRY_MS = 30_000;

/**
 * Answers key queries. Changes take effect before the response is sent, so the response to `use-key` is encrypted with
 * the new primary key.
 */
export class KeyQueries {
  readonly #engine: SerfEngine;
  readonly #limiter: LogLimiter;
  readonly #responses: ResponseSender;
  readonly #writer = new MsgpackWriter(1024);
  /** Armed while the keys on disk are out of date. */
  readonly #retry = new Timer(() => this.#saveAgain());
  #isStopped = false;

  constructor(engine: SerfEngine, responses: ResponseSender) {
    this.#engine = engine;
    this.#limiter = new LogLimiter(engine.clock, engine.logger, LOG_BURST, LOG_PER_SECOND);
    this.#responses = responses;
  }

  /**
   * Executes a key request.
   * @param respond receives the response payload, either synchronously or after the keyring file is written.
   * @returns false if the query is not a key request.
   */
  answer(query: IncomingQuery, respond: (payload: Uint8Array) => void): boolean {
    const verb = query.name.slice(INTERNAL_PREFIX.length);
    const change = CHANGES.get(verb);
    if (change === undefined && verb !== LIST) return false;
    if (this.#engine.keyring?.isStrict === false) respond(this.#refuse(this.#report(NOT_STRICT_TEXT)));
    else if (change === undefined) respond(this.#list(query));
    else {
      const { warningOnChange } = this.#engine;
      const result = this.#change(verb, change, query.payload ?? NO_BYTES);
      if ("fault" in result) respond(this.#refuse(result.fault));
      else if (verb === "install-key" || warningOnChange === undefined) this.#save("", respond);
      else warningOnChange(result.key, (warning) => this.#save(warning, respond));
    }
    return true;
  }

  /** Makes a last attempt to write keys that could not be saved. */
  stop(): void {
    this.#isStopped = true;
    if (this.#retry.armed) this.#saveAgain();
  }

  /**
   * Changes the keyring.
   * @returns the key on success, or an error message on failure. The message is empty if the request was malformed.
   */
  #change(
    verb: string,
    { apply, action }: Change,
    payload: Uint8Array,
  ): { key: Uint8Array } | { fault: string } {
    const { keyring } = this.#engine;
    let what = "decode key request";
    try {
      const key = decodeKeyRequest(payload, Math.min(1, payload.length), payload.length);
      if (keyring === undefined) {
        return { fault: this.#report("No keyring to modify (encryption not enabled)") };
      }
      this.#logReceived(verb);
      what = action;
      apply(keyring, key);
      return { key };
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      this.#report(`Failed to ${what}: ${error.message}`);
      if (error instanceof WireError) return { fault: "" };
      if (error instanceof KeyringError) return { fault: error.message };
      throw error;
    }
  }

  #save(warning: string, respond: (payload: Uint8Array) => void): void {
    this.#write(false, (error) => {
      if (error !== undefined) this.#report(`Failed to write keyring file: ${error.message}`);
      respond(
        this.#encode({ result: !error, message: error?.message ?? warning, keys: null, primaryKey: "" }),
      );
    });
  }

  #saveAgain(): void {
    this.#write(true, (error) => {
      if (error === undefined) {
        this.#limiter.log(LogLevel.info, "serf: Saved the changed keys after an earlier failure");
      }
    });
  }

  /** The change has already taken effect, so after a failure the disk must catch up, or a restart locks this node out. */
  #write(isRetry: boolean, done: (error?: Error) => void): void {
    const { clock, keyring, saveKeys } = this.#engine;
    if (saveKeys === undefined) return done();
    clock.disarm(this.#retry);
    saveKeys(keyring!.list(), (error) => {
      if (error === undefined) clock.disarm(this.#retry);
      else if (!this.#isStopped) clock.arm(this.#retry, RETRY_MS);
      done(error);
    }, isRetry);
  }

  #list(query: IncomingQuery): Uint8Array {
    const { keyring } = this.#engine;
    if (keyring === undefined) {
      return this.#refuse(this.#report("Keyring is empty (encryption not enabled)"));
    }
    this.#logReceived(LIST);
    const installed = keyring.list();
    const bytesMax = this.#responses.bytesMaxFor(query);
    const primaryKey = encodeBase64(installed[0]!);
    for (let count = installed.length;;) {
      const keys = installed.slice(0, count).map(encodeBase64);
      const message = count === installed.length
        ? ""
        : `truncated key list response, showing first ${count} of ${installed.length} keys`;
      const answer = this.#encode({ result: true, message, keys, primaryKey });
      const bytes = this.#responses.lengthOf(query, answer);
      if (count === 0 || bytes <= bytesMax) {
        if (message !== "") this.#limiter.log(LogLevel.warn, `serf: ${message}`);
        return answer;
      }
      // The response is too large, so shorten the list proportionally and retry. For example, if the response is twice
      // the limit, list half as many keys. With thousands of keys, trying every length in turn would block the agent.
      count = Math.max(0, Math.min(count - 1, Math.floor(count * bytesMax / bytes)));
    }
  }

  #refuse(message: string): Uint8Array {
    return this.#encode({ result: false, message, keys: null, primaryKey: "" });
  }

  #logReceived(verb: string): void {
    this.#limiter.log(LogLevel.info, `serf: Received ${verb} query`);
  }

  #report(text: string): string {
    this.#limiter.log(LogLevel.error, `serf: ${text}`);
    return text;
  }

  #encode(response: KeyResponseMessage): Uint8Array {
    encodeKeyResponse(this.#writer.reset(), response);
    return this.#writer.copy();
  }
}
