/** Uses TCP to spread user events and queries that are too long for a UDP packet. See protocol.md C.12. */
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import type { MemberlistEngine } from "../engine.ts";
import { transmitLimit } from "../formulas.ts";
import { isGone, type NodeState } from "../state/node_state.ts";
import type { StreamFrames } from "../network/stream_frames.ts";
import { encodeUserFrame, sendUserRequest } from "../network/user_stream.ts";

/** The maximum number of concurrent connections for sending long messages. */
const PARALLEL_MAX = 64;
/** The maximum number of queued messages across all recipients. Together they use at most 16 MiB. */
const WAITING_MAX = 256;
/** Rate limit for outgoing bytes. The burst is large enough to send 18 events of 9 KiB each to 100 members. */
const BYTES_BURST = 16 * 1024 * 1024;
const BYTES_PER_SECOND = 4 * 1024 * 1024;
/** The retry delay after hitting the rate limit or running out of connections. */
const PAUSE_MS = 10;

/** The send queue for one member. It exists only while a message is queued or in flight. */
interface Link {
  readonly name: string;
  /** The IDs of the queued messages, in delivery order. At most {@linkcode WAITING_MAX} entries. */
  readonly waiting: number[];
}

/**
 * Spreads long messages over TCP, in two steps:
 * 1. The original sender immediately sends the message to every live member. This is necessary because HashiCorp's
 *    agents accept long messages but do not relay them.
 * 2. Within one gossip interval, each recipient relays the message to random members, up to the transmit limit. This
 *    covers members that the original sender cannot reach.
 *
 * At most one message per member is in flight at a time. This keeps the messages in order, and stops an unresponsive
 * member from tying up more than one connection.
 */
export class LongGossiper {
  readonly #engine: MemberlistEngine;
  readonly #frames: StreamFrames;
  readonly #bytes: TokenBucket;
  readonly #isTarget = (node: NodeState) => node !== this.#engine.local && !isGone(node);
  /** Up to {@linkcode WAITING_MAX} encoded messages, keyed by ID, oldest first. Cleared once all have been sent. */
  readonly #messages = new Map<number, Uint8Array>();
  #nextNumber = 0;
  /** Send queues, keyed by member name. */
  readonly #links = new Map<string, Link>();
  /** The per-member send queues that are waiting for a connection, in FIFO order. */
  readonly #ready: Link[] = [];
  #open = 0;
  readonly #pause = new Timer(() => this.#sendNext());
  /** The IDs of received messages that have yet to be relayed. At most {@linkcode WAITING_MAX} entries. */
  #received: number[] = [];
  readonly #passOn = new Timer(() => this.#passAllOn());

  constructor(engine: MemberlistEngine, frames: StreamFrames) {
    this.#engine = engine;
    this.#frames = frames;
    this.#bytes = new TokenBucket(BYTES_BURST, BYTES_PER_SECOND, engine.clock.nowMs());
  }

  /**
   * Gossips a Serf message.
   * @param message the message without its leading type byte (8). The bytes are copied.
   * @param startsHere true if the message originated on this member, false if it is being relayed.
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

  /** Sends the messages to randomly chosen members. `nodes` is the maximum number of recipients. */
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

  /** Sends the oldest message in a member's queue. */
  #sendFirst(link: Link): void {
    const { name, waiting } = link;
    const node = this.#engine.table.get(name);
    // Drop the queue if the member has since failed or left, because its address may now belong to another cluster.
    if (node === undefined || isGone(node)) return void this.#links.delete(name);
    const number = waiting.shift()!;
    const request = this.#messages.get(number);
    const onSent = (error?: Error) => {
      // Give up on an unreachable member. It will get the messages from other members or through a push/pull.
      if (error !== undefined) waiting.length = 0;
      if (waiting.length > 0) this.#ready.push(link);
      else this.#links.delete(name);
    };
    // Skip the message if it was dropped to make room for newer ones.
    if (request === undefined) return onSent();
    this.#open++;
    this.#bytes.take(request.length);
    sendUserRequest(this.#engine, node.address, request, (error) => {
      this.#open--;
      if (error?.remote === false && this.#open > 0) {
        // This host has run out of connections, so retry after some of them have closed.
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
    peerLog.log(LogLevel.warn, "memberlist: Too many large user events and queries, dropping the oldest");
  }
}

/**
 * Appends message IDs to a queue, keeping only the newest WAITING_MAX. Any older IDs refer to messages that have
 * already been dropped.
 */
function add(waiting: number[], messages: readonly number[]): void {
  waiting.push(...messages);
  if (waiting.length > WAITING_MAX) waiting.splice(0, waiting.length - WAITING_MAX);
}
