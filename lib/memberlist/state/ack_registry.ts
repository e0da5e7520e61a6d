/** The pings that wait for an answer. */

/** Receives the answer to a ping. */
export interface AckSink {
  /** Called once, for the first ack. @param payload valid only during the call; empty if the ack has no payload. */
  onAck(payload: Uint8Array): void;
  /** Called for each nack: the message that another member has pinged the target, and has received no ack. */
  onNack?(): void;
}

/** The number of pending pings at which this node refuses requests for indirect pings. */
const PENDING_MAX = 1024;

/**
 * Passes each ack and nack to the object that has sent the ping. Only the first ack of a ping counts. A ping without an
 * ack stays pending until {@linkcode release}. See protocol.md C.10.
 */
export class AckRegistry {
  /** For each pending ping, the object that receives the answer. The key is the sequence number. */
  readonly #pending = new Map<number, AckSink>();
  #lastSeqNo: number;

  /**
   * @param lastSeqNo a random number from 0 to 2^32 - 1. The first ping has the next number. If another agent
   *   advertises this address by mistake, the acks for its pings arrive here. Because of the random number, they
   *   probably do not match a ping of this agent.
   */
  constructor(lastSeqNo: number) {
    this.#lastSeqNo = lastSeqNo;
  }

  /** The number of pending pings. */
  get size(): number {
    return this.#pending.size;
  }

  /** True if too many pings are pending, so that requests for indirect pings must be refused. */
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
   * Passes an ack to the object that has sent the ping, and removes the ping.
   * @returns false if no ping with this number is pending.
   */
  onAck(seqNo: number, payload: Uint8Array): boolean {
    const sink = this.#pending.get(seqNo);
    this.release(seqNo);
    sink?.onAck(payload);
    return sink !== undefined;
  }

  /** Passes a nack to the object that has sent the ping. @returns false if no ping with this number is pending. */
  onNack(seqNo: number): boolean {
    const sink = this.#pending.get(seqNo);
    sink?.onNack?.();
    return sink !== undefined;
  }
}
