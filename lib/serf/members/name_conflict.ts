/**
 * Resolves conflicts between two agents with the same name. The members vote, and the loser shuts down. See
 * protocol.md D.10 and interfaces.md 2.15.
 */
import { Address, sameIp } from "../../base/address.ts";
import { SizeLimitError, StateError, WireError } from "../../base/errors.ts";
import { goBytes } from "../../base/go_text.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { NO_NAME_VOTES } from "../../base/recognized_texts.ts";
import type { NodeState } from "../../memberlist/state/node_state.ts";
import { encodeText } from "../../wire/text.ts";
import { decodeConflictResponse } from "./conflict_message.ts";
import type { SerfEngine } from "../engine.ts";
import { MemberStatus } from "./member.ts";
import { SerfMessageType } from "../gossip/message_type.ts";
import { CONFLICT_QUERY } from "../queries/internal_queries.ts";
import { QUERY_DEFAULTS, type QuerySender } from "../queries/query_sender.ts";

/** Rate limit for logging conflicts. Without it, every message from the conflicting node would produce a log line. */
const LOG_BURST = 3;
const LOG_PER_SECOND = 0.1;
/**
 * Minimum time from the end of one vote to the start of the next. Each vote queries all members, so forged conflicts
 * could otherwise trigger a constant stream of queries.
 */
const VOTE_PAUSE_MS = 30_000;

/**
 * Holds a vote when another node uses the local node's name:
 * ```
 * quiet --conflict about the local name--> waiting --VOTE_PAUSE_MS after the previous vote--> voting
 *
 * voting --no response, or a majority for the local address--> quiet
 *   +------no majority--> asking the other node --no answer----> quiet
 *                               +-----------------answer-------> onVoteLost
 * ```
 * A response counts only if it comes from another live member and contains an address.
 *
 * This node keeps running without a majority in two cases:
 * - No member responds. Shutting down would let an attacker stop this node by forging a conflict.
 * - The other node is no longer running. It was probably this same node, before a restart changed its address.
 */
export class NameConflicts {
  readonly #engine: SerfEngine;
  readonly #querySender: QuerySender;
  readonly #onVoteLost: () => void;
  readonly #limiter: LogLimiter;
  /** Defers the vote, because {@linkcode onConflict} is called while memberlist is still handling a message. */
  readonly #timer = new Timer(() => this.#vote());
  /** True from when a conflict is reported until the vote ends. */
  #isPending = false;
  #nextVoteMs = 0;
  /** The address of the node that has the same name as this node. */
  #other: Address | undefined;
  /** True if this node has a majority of the responses received so far in the latest vote. */
  #hasMajority = false;

  /** @param onVoteLost called if this node loses the vote and must shut down. */
  constructor(engine: SerfEngine, querySender: QuerySender, onVoteLost: () => void) {
    this.#engine = engine;
    this.#querySender = querySender;
    this.#onVoteLost = onVoteLost;
    this.#limiter = new LogLimiter(engine.clock, engine.logger, LOG_BURST, LOG_PER_SECOND);
  }

  /** Handles a node that claims the same name as `existing`. `otherIp` is the claimant's IP address (4 or 16 bytes). */
  onConflict(existing: NodeState, otherIp: Uint8Array, otherPort: number): void {
    const { localName, clock, state, options: { resolveNameConflicts } } = this.#engine;
    const other = Address.fromBytes(otherIp, otherPort)!;
    if (existing.name !== localName) {
      const text = `Name conflict for '${existing.name}' both ${existing.address} and ${other} are claiming`;
      return this.#limiter.log(LogLevel.warn, `serf: ${text}`);
    }
    const text = `Node name conflicts with another node at ${other}. Names must be unique!`;
    this.#limiter.log(LogLevel.error, `serf: ${text} (Resolution enabled: ${resolveNameConflicts})`);
    this.#other = other;
    if (!resolveNameConflicts || this.#isPending || state !== "alive") return;
    this.#isPending = true;
    clock.arm(this.#timer, Math.max(0, this.#nextVoteMs - clock.nowMs()));
  }

  /**
   * Checks whether another running node might be the rightful owner of this node's name.
   * @param done called once, but never after shutdown. Called immediately if there has been no conflict.
   */
  findRival(done: (rival: Address | undefined) => void): void {
    const other = this.#other;
    if (other === undefined || this.#hasMajority) return done(undefined);
    this.#engine.memberlist.checkNamesake(other, (isRunning) => {
      if (this.#engine.state !== "shutdown") done(isRunning && !this.#hasMajority ? other : undefined);
    });
  }

  /** Cancels any scheduled vote. */
  stop(): void {
    this.#engine.clock.disarm(this.#timer);
  }

  #vote(): void {
    const { localName, state, table } = this.#engine;
    if (state !== "alive") return;
    let answers = 0;
    let matching = 0;
    try {
      this.#querySender.send(CONFLICT_QUERY, encodeText(localName), QUERY_DEFAULTS, {
        onAck: () => {},
        onResponse: (from, payload) => {
          if (from === localName || table.get(from)?.status !== MemberStatus.alive) return;
          const isAboutUs = this.#readAnswer(payload);
          if (isAboutUs !== undefined) answers++;
          if (isAboutUs) matching++;
          this.#hasMajority = matching > answers / 2;
        },
        onDone: () => this.#onVoted(answers, matching),
      });
    } catch (error) {
      this.#onNoVote(error);
    }
  }

  /** Abandons a vote whose query could not be sent. Rethrows unexpected errors. */
  #onNoVote(error: unknown): void {
    if (!(error instanceof SizeLimitError || error instanceof StateError)) throw error;
    this.#endVote();
    this.#limiter.log(LogLevel.error, `serf: Failed to start name resolution query: ${error.message}`);
  }

  #onVoted(answers: number, matching: number): void {
    const { logger, localName, memberlist, state } = this.#engine;
    this.#endVote();
    if (state !== "alive") return;
    if (answers === 0) {
      const claims = `this one at ${memberlist.local.address}, or the one at ${this.#other}`;
      const text = `${NO_NAME_VOTES} '${localName}': ${claims}`;
      logger.log(LogLevel.warn, `serf: ${text}. This agent will keep running. Rename one of the two agents`);
      return;
    }
    const result = `[${matching} / ${answers}]`;
    if (matching >= Math.floor(answers / 2) + 1) {
      logger.log(LogLevel.info, `serf: majority in name conflict resolution ${result}`);
      return;
    }
    memberlist.checkNamesake(this.#other!, (isRunning) => {
      if (this.#engine.state !== "alive") return;
      if (!isRunning) {
        logger.log(
          LogLevel.info,
          `serf: The other node ${localName} at ${this.#other} has stopped. This agent will keep running`,
        );
        return;
      }
      logger.log(LogLevel.warn, `serf: minority in name conflict resolution, quiting ${result}`);
      this.#onVoteLost();
    });
  }

  #endVote(): void {
    this.#isPending = false;
    this.#nextVoteMs = this.#engine.clock.nowMs() + VOTE_PAUSE_MS;
  }

  /**
   * Reads one member's vote in a name conflict.
   * @returns true for a vote for this node, false for a vote for another node, or undefined if the response is
   *   malformed or contains no address.
   */
  #readAnswer(payload: Uint8Array): boolean | undefined {
    if (payload[0] !== SerfMessageType.conflictResponse) {
      return this.#refuse(`Invalid conflict query response type: ${goBytes(payload)}`);
    }
    try {
      const member = decodeConflictResponse(payload, 1, payload.length);
      if (member === null) return undefined;
      const { local } = this.#engine.memberlist;
      return member.port === local.port && sameIp(member.ip, local.ip);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      return this.#refuse(`Failed to decode conflict query response: ${error.message}`);
    }
  }

  #refuse(text: string): undefined {
    this.#limiter.log(LogLevel.error, `serf: ${text}`);
  }
}
