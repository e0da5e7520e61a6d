/** Gossip of long messages: user events and queries that do not fit into a packet. See protocol.md C.12. */
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import type { MemberlistEngine } from "../engine.ts";
import { transmitLimit } from "../formulas.ts";
import { isGone, type NodeState } from "../state/node_state.ts";
import type { StreamFrames } from "../network/stream_frames.ts";
import { encodeUserFrame, sendUserRequest } from "../network/user_stream.ts";

/** The maximum number of open connections with long messages. */
const PARALLEL_MAX = 64;
/** The maximum number of messages that wait for any members. Together, they take at most 16 MiB. */
const WAITING_MAX = 256;
/** The maximum burst and rate of all sent bytes. The burst is enough for 18 events of 9 KiB to 100 members. */
const BYTES_BURST = 16 * 1024 * 1024;
const BYTES_PER_SECOND = 4 * 1024 * 1024;
/** The time until the next attempt when the rate is too high, or when too many connections are open. */
const PAUSE_MS = 10;

/** A member to which a message is being sent, or for which one waits. */
interface Link {
  readonly name: string;
  /** The numbers of the messages that wait, in the order in which they must arrive. At most {@linkcode WAITING_MAX}. */
  readonly waiting: number[];
}

/**
 * Sends long messages over TCP:
 * ```
 * the member that creates the message    to all live members, at once
 * each member that receives it           to random members, as many as the transmit limit, within a gossip interval
 * ```
 * So the members that the creator cannot reach get the message from others, as with short messages. HashiCorp's agents
 * accept long messages, but do not pass them on. So only the creator reaches all of them.
 *
 * Each member gets one message after the other. This keeps their order, and a member that does not answer takes only one
 * of the connections.
 */
export class LongGossiper {
  readonly #engine: MemberlistEngine;
  readonly #frames: StreamFrames;
  readonly #bytes: TokenBucket;
  readonly #isTarget = (node: NodeState) => node !== this.#engine.local && !isGone(node);
  /** The encoded messages by number, the oldest first. At most {@linkcode WAITING_MAX}. Empty when nothing waits. */
  readonly #messages = new Map<number, Uint8Array>();
  #nextNumber = 0;
  /** The links by the member's name. */
  readonly #links = new Map<string, Link>();
  /** The links without an open connection. The link that has waited longest comes first. */
  readonly #ready: Link[] = [];
  #open = 0;
  readonly #pause = new Timer(() => this.#sendNext());
  /** The numbers of the received messages that wait to be passed on. At most {@linkcode WAITING_MAX}. */
  #received: number[] = [];
  readonly #passOn = new Timer(() => this.#passAllOn());

  constructor(engine: MemberlistEngine, frames: StreamFrames) {
    this.#engine = engine;
    this.#frames = frames;
    this.#bytes = new TokenBucket(BYTES_BURST, BYTES_PER_SECOND, engine.clock.nowMs());
  }

  /**
   * Sends a message of Serf.
   * @param message without type byte 8; copied.
   * @param startsHere true if this member created the message, and false if the message came from another member.
   */
  send(message: Uint8Array, startsHere: boolean): void {
    const { clock, random, options } = this.#engine;
    const number = this.#nextNumber++;
    this.#messages.set(number, encodeUserFrame(this.#frames, message, "request", true));
    if (this.#messages.size > WAITING_MAX) this.#dropOldest();
    if (startsHere) return this.#sendTo(Infinity, [number]);
    add(this.#received, [number]);
    if (!this.#passOn.armed) clock.arm(this.#passOn, random.uniform() * options.gossipIntervalMs);
  }

  stop(): void {
    const { clock } = this.#engine;
    clock.disarm(this.#pause);
    clock.disarm(this.#passOn);
    this.#ready.length = 0;
    this.#messages.clear();
  }

  #passAllOn(): void {
    const { options, table } = this.#engine;
    const received = this.#received;
    this.#received = [];
    this.#sendTo(transmitLimit(options.retransmitMult, table.clusterSize), received);
  }

  /** Sends messages to `nodes` random members. */
  #sendTo(nodes: number, messages: readonly number[]): void {
    for (const { name } of this.#engine.table.sample(nodes, this.#isTarget)) {
      let link = this.#links.get(name);
      if (link === undefined) {
        link = { name, waiting: [] };
        this.#links.set(name, link);
        this.#ready.push(link);
      }
      add(link.waiting, messages);
    }
    this.#sendNext();
  }

  #sendNext(): void {
    const { clock } = this.#engine;
    while (this.#open < PARALLEL_MAX && this.#ready.length > 0) {
      if (!this.#bytes.has(clock.nowMs())) return clock.arm(this.#pause, PAUSE_MS);
      this.#sendFirst(this.#ready.shift()!);
    }
    if (this.#links.size === 0 && this.#received.length === 0) this.#messages.clear();
  }

  /** Sends the oldest message that waits for a member. */
  #sendFirst(link: Link): void {
    const { name, waiting } = link;
    const node = this.#engine.table.get(name);
    // The member has failed or left since the messages were added. Another cluster may have its address.
    if (node === undefined || isGone(node)) return void this.#links.delete(name);
    const number = waiting.shift()!;
    const request = this.#messages.get(number);
    const onSent = (error?: Error) => {
      // A member that cannot be reached gets the messages from others, or by a push/pull.
      if (error !== undefined) waiting.length = 0;
      if (waiting.length > 0) this.#ready.push(link);
      else this.#links.delete(name);
    };
    // The message was dropped.
    if (request === undefined) return onSent();
    this.#open++;
    this.#bytes.take(request.length);
    sendUserRequest(this.#engine, node.address, request, (error) => {
      this.#open--;
      if (error?.remote === false && this.#open > 0) {
        // This host can open no more connections until others have ended.
        this.#bytes.take(-request.length);
        waiting.unshift(number);
        this.#ready.push(link);
        return this.#engine.clock.arm(this.#pause, PAUSE_MS);
      }
      onSent(error);
      this.#sendNext();
    });
  }

  #dropOldest(): void {
    const { counters, peerLog } = this.#engine;
    const [oldest] = this.#messages.keys();
    this.#messages.delete(oldest!);
    counters.overLimit++;
    peerLog.log(LogLevel.warn, "memberlist: Too many long user events and queries, dropping the oldest");
  }
}

/** Adds messages to a list. Removes the oldest ones of a list that is too long, because they were dropped. */
function add(waiting: number[], messages: readonly number[]): void {
  waiting.push(...messages);
  if (waiting.length > WAITING_MAX) waiting.splice(0, waiting.length - WAITING_MAX);
}
