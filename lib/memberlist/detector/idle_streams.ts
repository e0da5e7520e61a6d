/**
 * Keeps idle TCP streams open between members in order to detect crashes. When a process exits, the operating system
 * closes its streams, and peers notice within milliseconds.
 *
 * A member sends a one-byte goodbye before closing a stream on purpose. A stream that closes without a goodbye is
 * "lost", which means that the peer may have exited. See protocol.md C.17, and C.15 for the message fields.
 *
 * Inputs: ticks, requests from other members, closed streams. Output: the members whose stream was lost.
 */
import type { ExchangeStream, IdleStream } from "../../base/ports.ts";
import type { Parts } from "../membership/parts.ts";
import type { MemberlistEngine } from "../engine.ts";
import { isGone, type NodeState, NodeStatus } from "../state/node_state.ts";
import { pingOverTcp } from "../ping/stream_ping.ts";

/** The maximum numbers of outbound and inbound streams. On average, a member has three inbound streams. */
const OPENED_MAX = 3;
const ACCEPTED_MAX = 29;
/**
 * How long a stream stays open. Streams must be replaced regularly, because firewalls silently drop idle connections.
 * - An outbound stream is replaced after RENEWAL_MIN_MS, plus a random delay of up to RENEWAL_SPREAD_MS.
 * - An inbound stream is closed after ACCEPTED_MS.
 */
const RENEWAL_MIN_MS = 120_000;
const RENEWAL_SPREAD_MS = 60_000;
const ACCEPTED_MS = 300_000;
/** The timeout for the ping that opens a stream. */
const OPEN_TIMEOUT_MS = 5_000;
/**
 * The backoff for opening streams: after FAILURES_MAX failed attempts, wait RETRY_MS before trying again. Repeated
 * failures are normal when the peers are HashiCorp's agents, which never keep a stream open.
 */
const FAILURES_MAX = 10;
const RETRY_MS = 600_000;

/** An open stream and its expiry time, in monotonic milliseconds. */
interface Entry {
  readonly stream: IdleStream;
  readonly untilMs: number;
}

/** Opens and accepts idle streams, and reports any that close unexpectedly. */
export class IdleStreams {
  readonly #parts: Parts;
  readonly #engine: MemberlistEngine;
  readonly #onStreamLost: (name: string) => void;
  /** Outbound streams (at most OPENED_MAX) and inbound streams (at most ACCEPTED_MAX), keyed by member name. */
  readonly #opened = new Map<string, Entry>();
  readonly #accepted = new Map<string, Entry>();
  readonly #isCandidate = (node: NodeState) =>
    node.status === NodeStatus.alive && node !== this.#engine.local && !this.#opened.has(node.name);
  #isRunning: boolean;
  #isOpening = false;
  /** The number of failed attempts to open a stream. Reset whenever any stream opens or closes. */
  #failures = 0;
  /** The time of the latest attempt, in monotonic milliseconds. */
  #triedMs = 0;
  /** The size of the node table when `onTick` last ran. Used to tell whether the cluster is growing. */
  #nodeCount = 0;

  /** @param onStreamLost called with the peer's name when a stream closes unexpectedly. */
  constructor(parts: Parts, onStreamLost: (name: string) => void) {
    this.#parts = parts;
    this.#engine = parts.engine;
    this.#onStreamLost = onStreamLost;
    this.#isRunning = parts.engine.options.deathWatch;
  }

  /** Closes all streams gracefully, and stops opening or accepting new ones. */
  stop(): void {
    this.#isRunning = false;
    this.#closeExpired(Infinity);
  }

  /**
   * Closes expired streams, and opens a new one if there are too few. Called once per probe interval.
   *
   * One stream is enough to detect a crash. Additional streams are postponed in two cases:
   * - This process is overloaded.
   * - The cluster is still growing. If all streams were opened now, most would connect to the first few members.
   */
  onTick(): void {
    const nowMs = this.#engine.clock.nowMs();
    this.#closeExpired(nowMs);
    const { lag, table } = this.#engine;
    const wanted = table.size > this.#nodeCount || lag.slackMs > 0 ? 1 : OPENED_MAX;
    this.#nodeCount = table.size;
    if (!this.#isRunning || this.#isOpening || this.#opened.size >= wanted) return;
    if (this.#failures >= FAILURES_MAX && nowMs < this.#triedMs + RETRY_MS) return;
    const [node] = table.sample(1, this.#isCandidate);
    if (node !== undefined) this.#open(node, nowMs);
  }

  /**
   * Keeps a stream open after a ping has arrived on it, unless too many streams are open already. Any earlier stream
   * from the same member is closed.
   * @param name the name of the member that sent the ping.
   * @returns true if the stream stays open.
   */
  accept(name: string, stream: ExchangeStream): boolean {
    const { table, local } = this.#engine;
    const node = table.get(name);
    const hasRoom = this.#accepted.size < ACCEPTED_MAX || this.#accepted.has(name);
    if (!this.#isRunning || !hasRoom || node === undefined || node === local || isGone(node)) return false;
    this.#keep(this.#accepted, name, stream, ACCEPTED_MS);
    return true;
  }

  #open(node: NodeState, nowMs: number): void {
    this.#isOpening = true;
    this.#triedMs = nowMs;
    this.#failures++;
    // Allow extra time under load. Giving up too early would cause two more connections: this member would retry, and
    // the peer would connect back to check whether this member had crashed.
    const timeoutMs = OPEN_TIMEOUT_MS + this.#engine.lag.replySlackMs;
    pingOverTcp(this.#parts, node, { timeoutMs, hold: true }, (_, stream) => {
      this.#isOpening = false;
      if (stream === undefined) return;
      const lastsMs = RENEWAL_MIN_MS + this.#engine.random.uniform() * RENEWAL_SPREAD_MS;
      this.#keep(this.#opened, node.name, stream, lastsMs);
      // If stop() was called during the ping, close the new stream.
      if (!this.#isRunning) this.#closeExpired(Infinity);
    });
  }

  #keep(streams: Map<string, Entry>, name: string, stream: ExchangeStream, lastsMs: number): void {
    const onEnd = (isGoodbye: boolean) => {
      streams.delete(name);
      this.#failures = 0;
      if (!isGoodbye) this.#onStreamLost(name);
    };
    streams.get(name)?.stream.close();
    streams.set(name, { stream: stream.keepOpen({ onEnd }), untilMs: this.#engine.clock.nowMs() + lastsMs });
    this.#failures = 0;
  }

  #closeExpired(nowMs: number): void {
    for (const streams of [this.#opened, this.#accepted]) {
      for (const [name, { stream, untilMs }] of streams) {
        if (nowMs < untilMs) continue;
        streams.delete(name);
        this.#failures = 0;
        stream.close();
      }
    }
  }
}
