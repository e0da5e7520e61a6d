/**
 * Serf's three broadcast queues: one for joins and leaves, one for user events and one for queries. In most packets,
 * memberlist's messages go first and these queues fill the remaining space. See protocol.md C.12.
 */
import { type Metric, type MetricsSink, NO_METRICS } from "../../base/metrics.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { BroadcastQueue } from "../../memberlist/state/broadcast_queue.ts";
import { BroadcastWaits } from "../../memberlist/gossip/broadcast_wait.ts";
import type { BroadcastSink, Urgency } from "../../memberlist/state/broadcast_queue.ts";
import { MessageType } from "../../memberlist/messages/message_type.ts";

/** Each kind of message has its own queue. */
export type BroadcastKind = "intent" | "query" | "event";

export interface BroadcastsOptions {
  readonly retransmitMult: number;
  /** Returns the total member count, regardless of status. The count determines how many times each message is sent. */
  readonly memberCount: () => number;
  /** Called after a message is queued. */
  readonly onBroadcastQueued: (urgency: Urgency) => void;
  /** Maximum number of messages per queue, enforced periodically. Between checks, a queue can reach twice this size. */
  readonly maxQueueDepth: number;
  /** Interval between queue depth checks, in milliseconds. */
  readonly queueCheckIntervalMs: number;
  /** Size of the largest message that fits in a packet, in bytes, including memberlist's type byte. */
  readonly messageBytesMax: number;
  /** Sends a user event or query that is too large for a packet. Takes the same parameters as `gossipLong`. */
  readonly sendLong: (message: Uint8Array, startsHere: boolean) => void;
  readonly metrics?: MetricsSink | undefined;
}

/** Rate limit for logging oversized messages. */
const LOG_BURST = 20;
const LOG_PER_SECOND = 2;

/** A warning is logged when a queue holds at least this many messages. */
const QUEUE_DEPTH_WARNING = 128;

interface NamedQueue {
  /** The name of the queue in log lines. */
  readonly name: string;
  readonly queue: BroadcastQueue;
}

/** Queues messages for gossip. The queues take turns going first in a packet, so that none of them is starved. */
export class Broadcasts {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #limiter: LogLimiter;
  readonly #options: BroadcastsOptions;
  readonly #queues: Readonly<Record<BroadcastKind, NamedQueue>>;
  /** The order in which the queues fill the next packet. */
  readonly #inOrder: NamedQueue[];
  readonly #waits: BroadcastWaits;
  readonly #checkTimer: Timer;
  readonly #measuring: MeasuringSink;
  /** True if any queue might contain a message. This flag avoids scanning empty queues for every packet. */
  #mayHaveMessages = false;

  constructor(clock: Clock, logger: Logger, options: BroadcastsOptions) {
    this.#clock = clock;
    this.#logger = logger;
    this.#waits = new BroadcastWaits(clock);
    this.#limiter = new LogLimiter(clock, logger, LOG_BURST, LOG_PER_SECOND);
    this.#options = options;
    const { retransmitMult, memberCount: nodeCount, onBroadcastQueued, metrics = NO_METRICS } = options;
    this.#measuring = new MeasuringSink(metrics.named("sample", "serf.msgs.sent"));
    const create = (name: string) => ({
      name,
      queue: new BroadcastQueue({ retransmitMult, nodeCount, onBroadcastQueued, first: "oldest" }),
    });
    this.#queues = { intent: create("Intent"), query: create("Query"), event: create("Event") };
    this.#inOrder = [this.#queues.intent, this.#queues.query, this.#queues.event];
    this.#checkTimer = new Timer(() => this.#checkDepths());
  }

  /** True if any message is queued. */
  get waiting(): boolean {
    if (!this.#mayHaveMessages) return false;
    for (const { queue } of this.#inOrder) if (queue.size > 0) return true;
    this.#mayHaveMessages = false;
    return false;
  }

  /** True while a {@linkcode queueAndWait} call is in progress. */
  get isAwaited(): boolean {
    return this.#waits.isActive;
  }

  /** Number of queued messages of one kind. */
  depth(kind: BroadcastKind): number {
    return this.#queues[kind].queue.size;
  }

  /** Fills a packet with as many queued messages as will fit. */
  fill(sink: BroadcastSink): void {
    if (!this.waiting) return;
    this.#measuring.sink = sink;
    this.#measuring.hasAdded = false;
    let served = -1;
    this.#inOrder.forEach(({ queue }, index) => {
      queue.fill(this.#measuring);
      if (served < 0 && this.#measuring.hasAdded) served = index;
    });
    this.#measuring.sink = undefined;
    // Rotate the queues: the first queue that added a message moves to the back. A queue does not lose its turn if its
    // messages did not fit.
    if (served >= 0) this.#inOrder.push(...this.#inOrder.splice(served, 1));
  }

  /**
   * Queues a message that originates from the local node.
   * @param message Serf's type byte and body. The bytes are copied. User events and queries that do not fit in a packet
   *   are sent over TCP. Join and leave messages that do not fit are dropped.
   * @param onFinished called once, when the message reaches its transmit limit or is dropped.
   */
  queue(kind: BroadcastKind, message: Uint8Array, onFinished?: () => void): void {
    this.#add(kind, message, "own", onFinished);
  }

  /** Queues a received message for rebroadcast. @param message see {@linkcode queue}. */
  passOn(kind: BroadcastKind, message: Uint8Array, urgency: Exclude<Urgency, "own"> = "relayed"): void {
    this.#add(kind, message, urgency);
  }

  /**
   * Queues a join or leave message from the local node, and waits up to `timeoutMs` for the broadcast to finish. A
   * broadcast finishes when the message reaches its transmit limit or is dropped.
   * @param done receives true if the broadcast finished, or false on timeout. Called once, asynchronously, but never
   *   after {@linkcode stop}.
   */
  queueAndWait(message: Uint8Array, timeoutMs: number, done: (sent: boolean) => void): void {
    this.queue(
      "intent",
      message,
      this.#waits.begin(timeoutMs, "timeout", (error) => done(error === undefined)),
    );
  }

  /** Drops the queued messages of one kind. */
  clear(kind: BroadcastKind): void {
    this.#queues[kind].queue.prune(0);
  }

  /** Cancels all pending {@linkcode queueAndWait} callbacks. Messages already queued may still be sent. */
  stop(): void {
    this.#clock.disarm(this.#checkTimer);
    this.#waits.stop();
  }

  /** True if a message is too large for a packet. `messageBytes` excludes memberlist's type byte. */
  isLong(messageBytes: number): boolean {
    return messageBytes + 1 > this.#options.messageBytesMax;
  }

  #add(kind: BroadcastKind, message: Uint8Array, urgency: Urgency, onFinished?: () => void): void {
    if (this.isLong(message.length)) {
      const text = `serf: An intent of ${message.length} bytes is too long for gossip`;
      if (kind === "intent") this.#limiter.log(LogLevel.debug, text);
      else this.#options.sendLong(message, urgency === "own");
      onFinished?.();
      return;
    }
    const { queue } = this.#queues[kind];
    this.#mayHaveMessages = true;
    queue.queue(message, undefined, onFinished, urgency, MessageType.user);
    this.#onDepth(queue);
  }

  #onDepth(queue: BroadcastQueue): void {
    if (!this.#isDeep(queue)) return;
    if (!this.#checkTimer.armed) this.#clock.arm(this.#checkTimer, this.#options.queueCheckIntervalMs);
    // A burst of messages can arrive before the next periodic check, so trim the queue here too. Waiting until the
    // queue reaches twice its limit avoids trimming after every message.
    if (queue.size > 2 * this.#options.maxQueueDepth) queue.prune(this.#options.maxQueueDepth);
  }

  /** True if the queue is deep enough to need a warning or trimming. */
  #isDeep(queue: BroadcastQueue): boolean {
    return queue.size >= QUEUE_DEPTH_WARNING || queue.size > this.#options.maxQueueDepth;
  }

  #checkDepths(): void {
    const limit = this.#options.maxQueueDepth;
    for (const { name, queue } of this.#inOrder) {
      if (!this.#isDeep(queue)) continue;
      if (queue.size >= QUEUE_DEPTH_WARNING) {
        this.#logger.log(LogLevel.warn, `serf: ${name} queue depth: ${queue.size}`);
      }
      if (queue.size > limit) {
        const text = `${name} queue depth (${queue.size}) exceeds limit (${limit}), dropping messages!`;
        this.#logger.log(LogLevel.warn, `serf: ${text}`);
        queue.prune(limit);
      }
      if (!this.#checkTimer.armed) this.#clock.arm(this.#checkTimer, this.#options.queueCheckIntervalMs);
    }
  }
}

/** Adds messages to a packet, and records their sizes in the metrics. */
class MeasuringSink implements BroadcastSink {
  /** The packet that is being filled. */
  sink: BroadcastSink | undefined = undefined;
  hasAdded = false;
  readonly #bytes: Metric;

  constructor(bytes: Metric) {
    this.#bytes = bytes;
  }

  reserve(messageBytes: number): boolean {
    return this.sink!.reserve(messageBytes);
  }

  add(message: Uint8Array): void {
    // Do not count memberlist's type byte.
    this.#bytes.record(message.length - 1);
    this.hasAdded = true;
    this.sink!.add(message);
  }
}
