/** Manages encryption keys across the cluster. See protocol.md D.7. */
import { StateError, WireError } from "../../base/errors.ts";
import { goBytes } from "../../base/go_text.ts";
import { type Logger, LogLevel } from "../../base/ports.ts";
import { NOT_INSTALLED_TEXT, NOT_STRICT_TEXT } from "../../memberlist/network/keyring.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { SerfEngine } from "../engine.ts";
import { decodeKeyResponse, encodeKeyRequest } from "./key_messages.ts";
import { type ListedMember, MemberStatus } from "../members/member.ts";
import { SerfMessageType } from "../gossip/message_type.ts";
import { defaultQueryTimeoutMs, type QuerySender } from "../queries/query_sender.ts";
import { RepeatedQuery } from "../queries/repeated_query.ts";
import { errorText } from "../../base/error_text.ts";

/** The combined responses of all members to a key request. */
export interface KeyResult {
  /** Messages by node name: an error, a warning, or a note that the node did not respond. */
  readonly messages: Map<string, string>;
  /** Maps each base64-encoded key to the number of nodes that have it. Populated only for list requests. */
  readonly keys: Map<string, number>;
  /** Number of nodes that should respond. */
  readonly nodeCount: number;
  /** Number of nodes that reported an error. */
  readonly errorCount: number;
  /** Number of nodes that responded. This includes nodes that reported an error. */
  readonly responseCount: number;
  /**
   * The overall error message:
   * - Empty if all nodes reported success.
   * - `n/m nodes reported failure` if a node reported an error.
   * - `n/m nodes reported success` if there was no error, but some nodes did not respond.
   */
  readonly error: string;
}

/** The message for a member that did not respond. It suggests a retry, which is safe for all key requests. */
const MISSING_TEXT = "no answer; run the command again";
/** A member that fails with this text has the key in memory, so a switch doesn't cut it off. */
const UNSAVED_TEXT = "Failed to write keyring file";
const NOT_CHANGED_TEXT = "the primary key was not changed";

/** Maximum number of distinct keys to count, since a malicious member could report any number of fake keys. */
const DISTINCT_KEYS_MAX = 4096;

/**
 * Sends key requests to all members, including the local node. A request is retried until every member responds or the
 * default query timeout expires. A member that never responds may still have applied the request.
 *
 * Rotate keys only while all members are reachable. Otherwise, a request from an isolated member could arrive late and
 * undo later steps of the rotation.
 *
 * All methods throw the same errors as {@linkcode QuerySender.send}. They also throw a StateError if unencrypted
 * messages are allowed ({@linkcode Keyring.isStrict}). If a method throws, `done` is not called.
 */
export class KeyManager {
  readonly #engine: SerfEngine;
  readonly #sender: QuerySender;
  readonly #writer = new MsgpackWriter(64);

  constructor(engine: SerfEngine, sender: QuerySender) {
    this.#engine = engine;
    this.#sender = sender;
  }

  /** Adds a key to all keyrings. @param key the raw key: 16, 24 or 32 bytes. Each node checks the length. */
  install(key: Uint8Array, done: (result: KeyResult) => void): void {
    this.#request("_serf_install-key", key, done);
  }

  /**
   * Makes an installed key the primary key on all nodes. A node without the key could not decrypt messages after the
   * switch. This method therefore installs the key again, and switches only if every live member confirms that. Listing
   * the keys would not do: a long list is truncated, and crashes HashiCorp's 0.9.4.
   */
  use(key: Uint8Array, done: (result: KeyResult) => void): void {
    const { keyring, localName, logger } = this.#engine;
    const change = () => this.#request("_serf_use-key", key, done);
    // Without strict encryption, the request fails in the usual way.
    if (keyring?.isStrict !== true) return change();
    const asked = new Set(this.#liveNames());
    if (!keyring.has(key)) {
      // Installing a key that no member has seen would make a typo the cluster's key.
      const tally = new Tally(asked.size, logger);
      tally.refuse(localName, NOT_INSTALLED_TEXT);
      return done(tally.result());
    }
    this.install(key, (installed) => {
      const abort = (error: string) => done({ ...installed, error: `${error}; ${NOT_CHANGED_TEXT}` });
      const isHeld = [...installed.messages.values()].every((text) => text.startsWith(UNSAVED_TEXT));
      if (installed.error !== "" && !isHeld) return abort(installed.error);
      const newcomers = this.#liveNames().filter((name) => !asked.has(name));
      for (const name of newcomers) installed.messages.set(name, MISSING_TEXT);
      if (newcomers.length > 0) return abort("members joined in the meantime");
      try {
        change();
      } catch (error) {
        // change() can throw, for example if this node has left in the meantime. use() has already returned, so report
        // the error through `done`.
        abort(errorText(error));
      }
    });
  }

  /**
   * Sets a hook that can add a warning to this node's response after a key is made primary or removed.
   * @param ask receives that key, which is valid only during the call. The keys are saved, and the response is sent,
   *   once the hook supplies a warning or an empty string.
   */
  set warningOnChange(ask: NonNullable<SerfEngine["warningOnChange"]>) {
    this.#engine.warningOnChange = ask;
  }

  /** Removes a key from all keyrings. The primary key cannot be removed. */
  remove(key: Uint8Array, done: (result: KeyResult) => void): void {
    this.#request("_serf_remove-key", key, done);
  }

  /** Counts the nodes on which each key is installed. */
  list(done: (result: KeyResult) => void): void {
    this.#request("_serf_list-keys", new Uint8Array(0), done);
  }

  #liveNames(): string[] {
    return this.#engine.table.all.filter(isLive).map(({ name }) => name);
  }

  #request(name: string, key: Uint8Array, done: (result: KeyResult) => void): void {
    const { clock, keyring, logger, memberlist, options } = this.#engine;
    if (keyring?.isStrict === false) throw new StateError(NOT_STRICT_TEXT);
    encodeKeyRequest(this.#writer.reset(), key);
    const members = this.#liveNames();
    const tally = new Tally(members.length, logger);
    const query = new RepeatedQuery(clock, this.#sender, {
      name,
      payload: this.#writer.copy(),
      members,
      timeoutMs: defaultQueryTimeoutMs(options.memberlist.gossipIntervalMs, memberlist.aliveCount),
      onResponse: (from, payload) => tally.add(from, payload),
      onDone: (missing) => {
        for (const member of missing) tally.miss(member);
        done(tally.result());
      },
    });
    query.start();
  }
}

function isLive({ status }: ListedMember): boolean {
  return status === MemberStatus.alive || status === MemberStatus.leaving;
}

/** Collects the responses to one request. */
class Tally {
  readonly #nodeCount: number;
  readonly #logger: Logger;
  // At most one entry for each member.
  readonly #messages = new Map<string, string>();
  // At most DISTINCT_KEYS_MAX entries.
  readonly #keys = new Map<string, number>();
  #errorCount = 0;
  #responseCount = 0;

  constructor(nodeCount: number, logger: Logger) {
    this.#nodeCount = nodeCount;
    this.#logger = logger;
  }

  add(from: string, payload: Uint8Array): void {
    this.#responseCount++;
    if (payload[0] !== SerfMessageType.keyResponse) {
      return this.#fail(from, `Invalid key query response type: ${goBytes(payload)}`);
    }
    try {
      const { result, message, keys } = decodeKeyResponse(payload, 1, payload.length);
      if (!result) this.#fail(from, message);
      else if (message !== "") {
        this.#messages.set(from, message);
        this.#logger.log(LogLevel.warn, `serf: ${message}`);
      }
      for (const key of keys ?? []) this.#count(key);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#fail(from, `Failed to decode key query response: ${goBytes(payload)}`);
    }
  }

  /** Counts a failure that is known without asking the member. */
  refuse(name: string, message: string): void {
    this.#responseCount++;
    this.#fail(name, message);
  }

  /** Reports a member that did not respond. As in HashiCorp's agents, this does not count as an error. */
  miss(name: string): void {
    this.#messages.set(name, MISSING_TEXT);
  }

  result(): KeyResult {
    return {
      messages: this.#messages,
      keys: this.#keys,
      nodeCount: this.#nodeCount,
      errorCount: this.#errorCount,
      responseCount: this.#responseCount,
      error: this.#errorText(),
    };
  }

  #fail(from: string, message: string): void {
    this.#errorCount++;
    this.#messages.set(from, message);
  }

  #count(key: string): void {
    const count = this.#keys.get(key) ?? 0;
    if (count > 0 || this.#keys.size < DISTINCT_KEYS_MAX) this.#keys.set(key, count + 1);
  }

  #errorText(): string {
    const of = `/${this.#nodeCount} nodes reported`;
    if (this.#errorCount > 0) return `${this.#errorCount}${of} failure`;
    return this.#responseCount === this.#nodeCount ? "" : `${this.#responseCount}${of} success`;
  }
}
