/**
 * Serf's three queues of broadcasts. Memberlist puts its own messages into a packet first. Serf's messages use the
 * remaining space. But in some packets, Serf's messages come first. See protocol.md C.12.
 */
import { type Metric, type MetricsSink, NO_METRICS } from "../../base/metrics.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { BroadcastQueue } from "../../memberlist/state/broadcast_queue.ts";
import { BroadcastWaits } from "../../memberlist/gossip/broadcast_wait.ts";
import type { BroadcastSink, Urgency } from "../../memberlist/state/broadcast_queue.ts";
import { MessageType } from "../../memberlist/messages/message_type.ts";

/** The kinds of messages. Each has its own queue. */
export type BroadcastKind = "intent" | "query" | "event";

export interface BroadcastsOptions {
  readonly retransmitMult: number;
  /** Returns the number of members with any status. The transmit limit depends on it. */
  readonly memberCount: () => number;
  /** Called after a message was queued. */
  readonly onQueued: (urgency: Urgency) => void;
  /**
   * At regular checks, each queue is shortened to this number of messages. Between two checks, a queue can have up to
   * twice as many.
   */
  readonly maxQueueDepth: number;
  /** Time between two checks for queues that are too long, in milliseconds. */
  readonly queueCheckIntervalMs: number;
  /** Maximum length of a message that fits into a packet, in bytes. Memberlist's type byte is included. */
  readonly messageBytesMax: number;
  /** Sends a user event or a query that is too long for a packet. The parameters are those of `gossipLong`. */
  readonly sendLong: (message: Uint8Array, startsHere: boolean) => void;
  readonly metrics?: MetricsSink | undefined;
}

/** The maximum burst and rate of log lines about messages that are too long. */
const LOG_BURST = 20;
const LOG_PER_SECOND = 2;

/** The minimum number of messages in a queue that causes a warning in the log. */
const QUEUE_DEPTH_WARNING = 128;

interface NamedQueue {
  /** The name of the queue in log lines. */
  readonly name: string;
  readonly queue: BroadcastQueue;
}

/** Queues messages for gossip. The queues take turns in filling a packet first, so that none can starve another. */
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
  /** If false, all queues are empty, and need not be checked for each packet. */
  #mayHaveMessages = false;

  constructor(clock: Clock, logger: Logger, options: BroadcastsOptions) {
    this.#clock = clock;
    this.#logger = logger;
    this.#waits = new BroadcastWaits(clock);
    this.#limiter = new LogLimiter(clock, logger, LOG_BURST, LOG_PER_SECOND);
    this.#options = options;
    const { retransmitMult, memberCount: nodeCount, onQueued, metrics = NO_METRICS } = options;
    this.#measuring = new MeasuringSink(metrics.named("sample", "serf.msgs.sent"));
    const create = (name: string) => ({
      name,
      queue: new BroadcastQueue({ retransmitMult, nodeCount, onQueued, first: "oldest" }),
    });
    this.#queues = { intent: create("Intent"), query: create("Query"), event: create("Event") };
    this.#inOrder = [this.#queues.intent, this.#queues.query, this.#queues.event];
    this.#checkTimer = new Timer(() => this.#checkDepths());
  }

  /** True if a queue has messages. */
  get waiting(): boolean {
    if (!this.#mayHaveMessages) return false;
    for (const { queue } of this.#inOrder) if (queue.size > 0) return true;
    this.#mayHaveMessages = false;
    return false;
  }

  /** Number of queued messages of one kind. */
  depth(kind: BroadcastKind): number {
    return this.#queues[kind].queue.size;
  }

  /** Adds as many queued messages to a packet as fit. */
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
    // A queue whose messages did not fit keeps its place, until a packet has room for one.
    if (served >= 0) this.#inOrder.push(...this.#inOrder.splice(served, 1));
  }

  /**
   * Queues a message of the local node.
   *
   * @param message Serf's type byte and body. The bytes are copied. If the message is too long for a packet, a user event
   *   or a query is sent over TCP, and an intent is dropped.
   * @param onFinished called once: when the message has reached its transmit limit, or was dropped.
   */
  queue(kind: BroadcastKind, message: Uint8Array, onFinished?: () => void): void {
    this.#add(kind, message, "own", onFinished);
  }

  /** Queues a received message, to pass it on to other members. @param message as for {@linkcode queue}. */
  passOn(kind: BroadcastKind, message: Uint8Array, urgency: Exclude<Urgency, "own"> = "relayed"): void {
    this.#add(kind, message, urgency);
  }

  /**
   * Queues a join or leave message of the local node, and reports when it was sent.
   *
   * @param done called once, from a timer, but not after {@linkcode stop}. It receives true when the message has reached
   *   its transmit limit or was dropped, and false after `timeoutMs`.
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

  /** Ends all calls of {@linkcode queueAndWait} that still wait. Queued messages can still be sent. */
  stop(): void {
    this.#clock.disarm(this.#checkTimer);
    this.#waits.stop();
  }

  /** True if a message with `messageBytes` bytes, without memberlist's type byte, is too long for a packet. */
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
    // Many messages can arrive before the next check, so the queue is shortened here, too. Without the factor 2, each
    // new message would shorten a full queue.
    if (queue.size > 2 * this.#options.maxQueueDepth) queue.prune(this.#options.maxQueueDepth);
  }

  /** Returns true if the queue needs a warning or must be shortened. */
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
