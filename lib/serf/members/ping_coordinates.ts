/**
 * Exchanges network coordinates with peers through ping acks. The distance between two coordinates is an estimate of
 * the round-trip time. See protocol.md D.12.
 */
import { NO_BYTES } from "../../base/bytes.ts";
import { WireError } from "../../base/errors.ts";
import { type MetricsSink, NO_METRICS } from "../../base/metrics.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel, type Random } from "../../base/ports.ts";
import { CoordinateClient } from "../../coordinate/coordinate_client.ts";
import {
  COORDINATE_PAYLOAD_VERSION,
  decodeCoordinatePayload,
  encodeCoordinatePayloadInto,
} from "../../coordinate/coordinate_codec.ts";
import {
  type Coordinate,
  copyCoordinate,
  copyCoordinateInto,
  distanceSeconds,
  emptyCoordinate,
  freshCoordinate,
} from "../../coordinate/coordinate.ts";
import { resolveCoordinateOptions } from "../../coordinate/options.ts";
import { MsgpackReader } from "../../wire/msgpack_reader.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";

/** Rate limit for logging invalid coordinates. */
const LOG_BURST = 10;
const LOG_PER_SECOND = 1;

// Only one coordinate is encoded or decoded at a time, so all instances can share these objects.
const reader = new MsgpackReader();
const writer = new MsgpackWriter(160);
const received = emptyCoordinate();
const before = emptyCoordinate();

// These values are the same for all nodes, so all instances can share them.
const OPTIONS = resolveCoordinateOptions();
const ORIGIN = freshCoordinate(OPTIONS);

/**
 * Writes and reads the event log summary that follows the coordinate in a ping ack. Standard members ignore it.
 */
export interface AckTrailer {
  summary(): Uint8Array;
  onSummary(node: string, bytes: Uint8Array): void;
}

/** Tracks the network coordinates of the local node and its peers. */
export class PingCoordinates {
  trailer: AckTrailer = { summary: () => NO_BYTES, onSummary: () => {} };
  readonly #client: CoordinateClient;
  readonly #limiter: LogLimiter;
  readonly #localName: string;
  readonly #isMember: (name: string) => boolean;
  readonly #metrics: MetricsSink;
  #payload: Uint8Array = new Uint8Array(0);
  /** True if `#payload` holds the current coordinate. Avoids re-encoding a coordinate that has not changed. */
  #encoded = false;
  #trailerBytes = 0;

  /**
   * @param isMember returns true if a node is a member. Coordinates are stored only for members, so call
   *   {@linkcode forget} when a member is erased.
   */
  constructor(
    clock: Clock,
    random: Random,
    logger: Logger,
    localName: string,
    isMember: (name: string) => boolean,
    metrics: MetricsSink = NO_METRICS,
  ) {
    this.#metrics = metrics;
    this.#client = new CoordinateClient(OPTIONS, random, ORIGIN);
    this.#limiter = new LogLimiter(clock, logger, LOG_BURST, LOG_PER_SECOND);
    this.#localName = localName;
    this.#isMember = isMember;
  }

  /** Number of times the local coordinate became invalid and was reset. */
  get resets(): number {
    return this.#client.resets;
  }

  /** The payload for an ack. Valid until the next call. */
  payload(): Uint8Array {
    const trailer = this.trailer.summary();
    if (!this.#encoded || trailer.length !== this.#trailerBytes) {
      encodeCoordinatePayloadInto(writer.reset(), this.#client.coordinate);
      writer.raw(trailer);
      this.#trailerBytes = trailer.length;
      if (this.#payload.length === writer.length) this.#payload.set(writer.view());
      else this.#payload = writer.copy();
      this.#encoded = true;
    }
    this.#payload.set(trailer, this.#payload.length - trailer.length);
    return this.#payload;
  }

  /** Updates the coordinates when a node answers a ping. @param payload the ack payload, which may be empty. */
  onPing(node: string, rttMs: number, payload: Uint8Array): void {
    if (payload.length === 0) return;
    // Ignore nodes that are not members. Only members have a stored coordinate, so the membership check is skipped for
    // a node that has one.
    if (!this.#client.knows(node) && !this.#isMember(node)) return;
    const version = payload[0]!;
    if (version !== COORDINATE_PAYLOAD_VERSION) {
      this.#limiter.log(LogLevel.error, `serf: Unsupported ping version: ${version}`);
      return;
    }
    try {
      const other = decodeCoordinatePayload(reader, payload, received);
      this.trailer.onSummary(node, reader.rest());
      copyCoordinateInto(before, this.#client.coordinate);
      const fault = this.#client.update(node, rttMs / 1000, other);
      if (fault === undefined) this.#onMoved(rttMs);
      else this.#onRejected(node, fault);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#limiter.log(LogLevel.error, `serf: Failed to decode coordinate from ping: ${error.message}`);
    }
  }

  #onMoved(rttMs: number): void {
    this.#encoded = false;
    if (rttMs === 0) this.#metrics.counter("serf.coordinate.zero-rtt", 1);
    const movedMs = 1000 * distanceSeconds(before, this.#client.coordinate);
    this.#metrics.sample("serf.coordinate.adjustment-ms", movedMs);
  }

  #onRejected(node: string, fault: string): void {
    this.#metrics.counter("serf.coordinate.rejected", 1);
    this.#limiter.log(LogLevel.trace, `serf: Rejected coordinate from ${node}: ${fault}`);
  }

  /** Returns the last known coordinate of the local node or a peer, if any. */
  coordinateOf(node: string): Coordinate | undefined {
    return node === this.#localName
      ? copyCoordinate(this.#client.coordinate)
      : this.#client.coordinateOf(node);
  }

  /** Deletes the coordinate of a node. */
  forget(node: string): void {
    this.#client.forget(node);
  }
}
