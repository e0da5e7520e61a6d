/** Changes and lists the encryption keys of the whole cluster. See protocol.md D.7. */
import { StateError, WireError } from "../../base/errors.ts";
import { goBytes } from "../../base/go_text.ts";
import { type Logger, LogLevel } from "../../base/ports.ts";
import { NOT_STRICT_TEXT } from "../../memberlist/network/keyring.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { SerfEngine } from "../engine.ts";
import { decodeKeyResponse, encodeKeyRequest } from "./key_messages.ts";
import { type ListedMember, MemberStatus } from "../members/member.ts";
import { SerfMessageType } from "../gossip/message_type.ts";
import { defaultQueryTimeoutMs, type QuerySender } from "../queries/query_sender.ts";
import { RepeatedQuery } from "../queries/repeated_query.ts";
import { errorText } from "../../base/error_text.ts";
import { encodeBase64 } from "../../base/go_base64.ts";

/** The responses of all members to one request about keys. */
export interface KeyResult {
  /** Messages by node name: an error, a warning, or a note that the node did not respond. */
  readonly messages: Map<string, string>;
  /** The number of nodes that have each key, by key in base64. Only a list request fills this map. */
  readonly keys: Map<string, number>;
  /** Number of nodes that should respond. */
  readonly nodeCount: number;
  /** Number of nodes that reported an error. */
  readonly errorCount: number;
  /** Number of nodes that responded. This includes nodes that reported an error. */
  readonly responseCount: number;
  /**
   * - Empty if all nodes reported success.
   * - `n/m nodes reported failure` if a node reported an error.
   * - `n/m nodes reported success` if there was no error, but some nodes did not respond.
   */
  readonly error: string;
}

/** The text that the user sees for a member that did not respond. The user can safely repeat every key request. */
const MISSING_TEXT = "no answer; run the command again";
const LACKING_TEXT =
  "lacks the key, and would be cut off, so nothing was changed; run 'serf keys -install' again";

/** Receives the complete list of a node's keys, in base64. */
type ListListener = (from: string, keys: readonly string[]) => void;

/** Maximum number of different keys that are counted, because a hostile member can report invented keys. */
const DISTINCT_KEYS_MAX = 4096;

/**
 * Sends requests about keys to all members, the local node included. A request ends when all members have responded, or
 * at the default timeout of a query. Before the timeout, it is sent again to members that have not responded. A member
 * that never responds can still have applied the request.
 *
 * A request that waits at an isolated member can reach the others after they have completed the next steps of a
 * rotation, and revert them. So keys should be replaced only while all members are reachable.
 *
 * All methods throw the errors of {@linkcode QuerySender.send}, and a StateError if messages without encryption are
 * allowed ({@linkcode Keyring.isStrict}). In these cases, `done` is not called.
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
   * Makes an installed key the primary key of all nodes. Changes nothing if another node says that it lacks the key: that
   * node could not even read the request, and no later one.
   */
  use(key: Uint8Array, done: (result: KeyResult) => void): void {
    const { keyring, memberlist } = this.#engine;
    const change = () => this.#request("_serf_use-key", key, done);
    if (keyring?.has(key) !== true || memberlist.aliveCount === 1) return change();
    const text = encodeBase64(key);
    const lacking = new Map<string, string>();
    const onList = (from: string, keys: readonly string[]) => {
      if (!keys.includes(text)) lacking.set(from, LACKING_TEXT);
    };
    this.#request("_serf_list-keys", new Uint8Array(0), (listed) => {
      const fail = (error: string) =>
        done({ ...listed, keys: new Map(), messages: lacking, errorCount: lacking.size, error });
      if (lacking.size > 0) return fail(`${lacking.size}/${listed.nodeCount} nodes reported failure`);
      try {
        change();
      } catch (error) {
        // The caller has returned, and the node can have left since.
        fail(errorText(error));
      }
    }, onList);
  }

  /**
   * @param ask called when this node has removed a key, which is valid only during the call. The response waits for its
   *   warning, which is "" if there is nothing to say.
   */
  set warningOnRemoval(ask: NonNullable<SerfEngine["warningOnRemoval"]>) {
    this.#engine.warningOnRemoval = ask;
  }

  /** Removes a key from all keyrings. The primary key cannot be removed. */
  remove(key: Uint8Array, done: (result: KeyResult) => void): void {
    this.#request("_serf_remove-key", key, done);
  }

  /** Counts the nodes on which each key is installed. */
  list(done: (result: KeyResult) => void): void {
    this.#request("_serf_list-keys", new Uint8Array(0), done);
  }

  #request(name: string, key: Uint8Array, done: (result: KeyResult) => void, onList?: ListListener): void {
    const { clock, keyring, logger, memberlist, options, table } = this.#engine;
    if (keyring?.isStrict === false) throw new StateError(NOT_STRICT_TEXT);
    encodeKeyRequest(this.#writer.reset(), key);
    const members = table.all.filter(isLive).map((member) => member.name);
    const tally = new Tally(members.length, logger);
    const query = new RepeatedQuery(clock, this.#sender, {
      name,
      payload: this.#writer.copy(),
      members,
      timeoutMs: defaultQueryTimeoutMs(options.memberlist.gossipIntervalMs, memberlist.aliveCount),
      onResponse: (from, payload) => tally.add(from, payload, onList),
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

  add(from: string, payload: Uint8Array, onList?: ListListener): void {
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
      } else onList?.(from, keys ?? []);
      for (const key of keys ?? []) this.#count(key);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#fail(from, `Failed to decode key query response: ${goBytes(payload)}`);
    }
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
