/** Tracks pings that are waiting for an ack. */

/** Receives the answer to a ping. */
export interface AckSink {
  /** Called once, for the first ack. @param payload valid only during the call; empty if the ack has no payload. */
  onAck(payload: Uint8Array): void;
  /** Called for each nack, which means that another member pinged the target and got no answer. */
  onNack?(): void;
}

/** Once this many pings are pending, this node refuses to send pings on behalf of other members. */
const PENDING_MAX = 1024;

/**
 * Routes acks and nacks to the sink registered for each ping. Only the first ack counts. An unanswered ping stays
 * pending until {@linkcode release} is called. See protocol.md C.10.
 */
export class AckRegistry {
  /** The sink for each pending ping, keyed by sequence number. */
  readonly #pending = new Map<number, AckSink>();
  #lastSeqNo: number;

  /**
   * @param lastSeqNo the starting point for sequence numbers, from 0 to 2^32 - 1. Use a random value, so that stray
   *   acks are unlikely to match a pending ping. Stray acks occur when another agent mistakenly advertises this agent's
   *   address.
   */
  constructor(lastSeqNo: number) {
    this.#lastSeqNo = lastSeqNo;
  }

  /** The number of pending pings. */
  get size(): number {
    return this.#pending.size;
  }

  /** True if so many pings are pending that this node should not send any more on behalf of other members. */
  get isFull(): boolean {
    return this.size >= PENDING_MAX;
  }

  /**
   * Adds a pending ping.
   * @returns the sequence number for the ping. No other pending ping has this number.
   */
  register(sink: AckSink): number {
    do this.#lastSeqNo = (this.#lastSeqNo + 1) >>> 0; while (this.#pending.has(this.#lastSeqNo));
    this.#pending.set(this.#lastSeqNo, sink);
    return this.#lastSeqNo;
  }

  /** Removes a ping. Has no effect if the ping is not pending. */
  release(seqNo: number): void {
    this.#pending.delete(seqNo);
  }

  /**
   * Delivers an ack to the ping's sink and unregisters the ping.
   * @returns false if no ping with this number is pending.
   */
  onAck(seqNo: number, payload: Uint8Array): boolean {
    const sink = this.#pending.get(seqNo);
    this.release(seqNo);
    sink?.onAck(payload);
    return sink !== undefined;
  }

  /** Delivers a nack to the ping's sink. @returns false if no ping with this number is pending. */
  onNack(seqNo: number): boolean {
    const sink = this.#pending.get(seqNo);
    sink?.onNack?.();
    return sink !== undefined;
  }
}
