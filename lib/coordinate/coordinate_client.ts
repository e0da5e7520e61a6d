/** Tracks the local node's network coordinate and the last known coordinates of other nodes. See protocol.md D.12. */
import type { Random } from "../base/ports.ts";
import {
  type Coordinate,
  freshCoordinate,
  isFiniteCoordinate,
  type MutableCoordinate,
  rawDistanceSeconds,
} from "./coordinate.ts";
import type { CoordinateOptions } from "./options.ts";
import { PeerTable } from "./peer_table.ts";
import { moveBySample, pullToOrigin } from "./vivaldi.ts";

/** Measured round-trip times above this limit are not used. */
const RTT_SECONDS_MAX = 10;

/**
 * Updates the local coordinate after an answered ping, from the round-trip time and the coordinate of the other node.
 * Also keeps the last coordinate of each other node. Resets the local coordinate if it becomes infinite or NaN.
 */
export class CoordinateClient {
  readonly #options: CoordinateOptions;
  readonly #random: Random;
  readonly #origin: Coordinate;
  #own: MutableCoordinate;
  #resets = 0;
  readonly #peers: PeerTable;
  /**
   * For each of the latest `adjustmentWindow` updates: the median of the node's latest round-trip times, minus the
   * estimated time. Unused entries are 0.
   */
  readonly #adjustments: number[];
  #adjustmentIndex = 0;

  /** @param origin each update moves the local coordinate a little towards this point. */
  constructor(options: CoordinateOptions, random: Random, origin: Coordinate = freshCoordinate(options)) {
    this.#options = options;
    this.#random = random;
    this.#origin = origin;
    this.#own = freshCoordinate(options);
    this.#peers = new PeerTable(options);
    this.#adjustments = new Array<number>(options.adjustmentWindow).fill(0);
  }

  /** The local node's coordinate. Updates change this object, so copy it to keep the values. */
  get coordinate(): Coordinate {
    return this.#own;
  }

  /** How often the local coordinate was reset because it had become infinite or NaN. */
  get resets(): number {
    return this.#resets;
  }

  /**
   * Updates the local coordinate after an answered ping.
   * @param node the node that answered.
   * @param rttSeconds the measured round-trip time: 0 to 10.
   * @param other the coordinate of `node`. It is copied.
   * @returns undefined after the update. If an argument is invalid, returns the reason, and changes nothing.
   */
  update(node: string, rttSeconds: number, other: Coordinate): string | undefined {
    const fault = this.#faultOf(rttSeconds, other);
    if (fault !== undefined) return fault;
    const row = this.#peers.rowOf(node);
    const rtt = this.#peers.addRoundTrip(row, rttSeconds);
    moveBySample(this.#own, other, rtt, this.#options, this.#random);
    this.#adjust(other, rtt);
    pullToOrigin(this.#own, this.#origin, this.#options, this.#random);
    if (!isFiniteCoordinate(this.#own)) {
      this.#resets++;
      this.#own = freshCoordinate(this.#options);
      // Delete the old adjustments too, because they can also be infinite or NaN.
      this.#adjustments.fill(0);
    }
    this.#peers.keep(row, other);
    return undefined;
  }

  /** Returns a copy of the last known coordinate of a node, or undefined if there is none. */
  coordinateOf(node: string): Coordinate | undefined {
    return this.#peers.get(node);
  }

  /** True if a coordinate of the node is known. */
  knows(node: string): boolean {
    return this.#peers.has(node);
  }

  /** Deletes the coordinate and the round-trip times of a node. */
  forget(node: string): void {
    this.#peers.forget(node);
  }

  /** The number of nodes with a known coordinate. */
  get size(): number {
    return this.#peers.size;
  }

  #faultOf(rttSeconds: number, other: Coordinate): string | undefined {
    if (other.vec.length !== this.#own.vec.length) return "dimensions aren't compatible";
    if (!isFiniteCoordinate(other)) return "coordinate is invalid";
    if (rttSeconds >= 0 && rttSeconds <= RTT_SECONDS_MAX) return undefined;
    return `round trip time of ${rttSeconds}s is not between 0s and ${RTT_SECONDS_MAX}s`;
  }

  #adjust(other: Coordinate, rttSeconds: number): void {
    const ring = this.#adjustments;
    if (ring.length === 0) return;
    ring[this.#adjustmentIndex] = rttSeconds - rawDistanceSeconds(this.#own, other);
    this.#adjustmentIndex = (this.#adjustmentIndex + 1) % ring.length;
    let sum = 0;
    for (const difference of ring) sum += difference;
    this.#own.adjustment = sum / (2 * ring.length);
  }
}
