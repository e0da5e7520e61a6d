/**
 * Implements the Vivaldi algorithm, which computes network coordinates from round-trip times. Serf uses three
 * extensions: height vectors (section 5.4 of the paper below), an adjustment term and gravity. See protocol.md D.12.
 *
 * Dabek, Cox, Kaashoek, Morris: "Vivaldi: A Decentralized Network Coordinate System", SIGCOMM 2004.
 */
import type { Random } from "../base/ports.ts";
import { type Coordinate, distanceSeconds, type MutableCoordinate, vectorDistance } from "./coordinate.ts";
import type { CoordinateOptions } from "./options.ts";

/**
 * The minimum divisor. It replaces smaller divisors, to avoid a division by 0. It is also the maximum distance, in
 * seconds, between two positions that count as equal.
 */
const DIVISOR_MIN = 1e-6;

/**
 * Moves `own` away from `other` if the measured round-trip time is longer than the estimated one, and closer if it is
 * shorter. The move is proportional to `own.error / (own.error + other.error)`. Also updates `own.error`.
 *
 * @param rttSeconds the median of the latest measured round-trip times.
 */
export function moveBySample(
  own: MutableCoordinate,
  other: Coordinate,
  rttSeconds: number,
  options: CoordinateOptions,
  random: Random,
): void {
  const estimate = distanceSeconds(own, other);
  const rtt = Math.max(rttSeconds, DIVISOR_MIN);
  const wrongness = Math.abs(estimate - rtt) / rtt;
  const weight = own.error / Math.max(own.error + other.error, DIVISOR_MIN);
  const gain = options.errorGain * weight;
  own.error = Math.min(options.errorMax, gain * wrongness + own.error * (1 - gain));
  applyForce(own, other, options.moveGain * weight * (rtt - estimate), options, random);
}

/** Moves `own` a little towards the origin. Without this, all coordinates would slowly drift away together. */
export function pullToOrigin(
  own: MutableCoordinate,
  origin: Coordinate,
  options: CoordinateOptions,
  random: Random,
): void {
  const pull = distanceSeconds(origin, own) / options.gravityRho;
  applyForce(own, origin, -pull * pull, options, random);
}

/**
 * Moves the position of `own` away from `other` by `force` seconds, or closer if `force` is negative. Also changes the
 * height of `own`: the sum of both heights grows by the same factor as the distance between the positions.
 */
function applyForce(
  own: MutableCoordinate,
  other: Coordinate,
  force: number,
  options: CoordinateOptions,
  random: Random,
): void {
  const vec = own.vec;
  const magnitude = vectorDistance(vec, other.vec);
  if (!(magnitude > DIVISOR_MIN)) {
    // Both nodes have the same position. So move `own` in a random direction, and keep its height.
    const unit = randomUnit(vec.length, random);
    for (let i = 0; i < vec.length; i++) vec[i] = vec[i]! + unit[i]! * force;
    return;
  }
  for (let i = 0; i < vec.length; i++) vec[i] = vec[i]! + (vec[i]! - other.vec[i]!) / magnitude * force;
  own.height = Math.max((own.height + other.height) * force / magnitude + own.height, options.heightMin);
}

/** Returns a vector of length 1 in a random direction. */
function randomUnit(dimensions: number, random: Random): number[] {
  const unit = Array.from({ length: dimensions }, () => random.uniform() - 0.5);
  const magnitude = Math.hypot(...unit);
  if (magnitude > DIVISOR_MIN) return unit.map((component) => component / magnitude);
  return unit.map((_, index) => index === 0 ? 1 : 0);
}
