/**
 * Idle TCP connections between members. They show within milliseconds that the process of a member has ended, because
 * the operating system closes the connections of a process that ends. A member that closes a stream on purpose first
 * sends one byte, the goodbye. A stream that ends without a goodbye is lost: the other process has perhaps ended. See
 * protocol.md C.17, and C.15 for the fields of the messages.
 *
 * Inputs: ticks, requests of other members, ended streams. Output: members that lost their stream without a goodbye.
 */
import type { ExchangeStream, IdleStream } from "../../base/ports.ts";
import type { Parts } from "../membership/parts.ts";
import type { MemberlistEngine } from "../engine.ts";
import { isGone, type NodeState, NodeStatus } from "../state/node_state.ts";
import { pingOverTcp } from "../ping/stream_ping.ts";

/**
 * The maximum numbers of streams that a member opens and accepts. On average, a member accepts three.
 */
const OPENED_MAX = 3;
const ACCEPTED_MAX = 29;
/**
 * The maximum ages of a stream. The member that opened a stream replaces it after RENEWAL_MIN_MS and a random part of
 * RENEWAL_SPREAD_MS, because firewalls drop idle connections silently. The other member closes the stream if it is
 * still open after ACCEPTED_MS.
 */
const RENEWAL_MIN_MS = 120_000;
const RENEWAL_SPREAD_MS = 60_000;
const ACCEPTED_MS = 300_000;
/** The timeout of the ping that opens a stream. */
const OPEN_TIMEOUT_MS = 5_000;
/**
 * After FAILURES_MAX failed attempts to open a stream, the next attempt follows RETRY_MS later. This happens if all
 * other agents are HashiCorp's, because they close every stream.
 */
const FAILURES_MAX = 10;
const RETRY_MS = 600_000;

/** An open stream. This member closes it at `untilMs`, in monotonic milliseconds. */
interface Entry {
  readonly stream: IdleStream;
  readonly untilMs: number;
}

/** Opens and accepts idle streams, and reports streams that the other member did not close on purpose. */
export class IdleStreams {
  readonly #parts: Parts;
  readonly #engine: MemberlistEngine;
  readonly #onLost: (name: string) => void;
  /**
   * The streams that this member has opened (at most OPENED_MAX) and accepted (at most ACCEPTED_MAX), by member name.
   */
  readonly #opened = new Map<string, Entry>();
  readonly #accepted = new Map<string, Entry>();
  readonly #isCandidate = (node: NodeState) =>
    node.status === NodeStatus.alive && node !== this.#engine.local && !this.#opened.has(node.name);
  #isRunning: boolean;
  #isOpening = false;
  /** The number of failed attempts to open a stream. It returns to 0 when any stream begins or ends. */
  #failures = 0;
  /** The time of the latest attempt, in monotonic milliseconds. */
  #triedMs = 0;
  /** The number of nodes at the previous tick. */
  #nodeCount = 0;

  /**
   * @param onLost called with the name of the other member, when a stream ends without a goodbye.
   */
  constructor(parts: Parts, onLost: (name: string) => void) {
    this.#parts = parts;
    this.#engine = parts.engine;
    this.#onLost = onLost;
    this.#isRunning = parts.engine.options.deathWatch;
  }

  /**
   * Closes all streams, and tells the other members that this is on purpose. No further stream is opened or accepted.
   */
  stop(): void {
    this.#isRunning = false;
    this.#closeExpired(Infinity);
  }

  /**
   * Closes streams that have expired, and opens one stream if there are too few. Called once per probe interval.
   *
   * One stream is enough to notice a crash. So the others wait while this process lags, and while the cluster grows,
   * which also spreads them over all members instead of the first few.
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
   * Keeps the stream of a received ping open, if there are not too many streams. If there is already a stream from the
   * same member, the new stream replaces it.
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
    // Giving up too early costs two more connections: the next attempt, and the other member's check for a crash.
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
      if (!isGoodbye) this.#onLost(name);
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
