/**
 * Projects the members' network coordinates onto a two-dimensional map. Each coordinate is an 8-dimensional vector, and
 * the distance between two vectors approximates the round-trip time. Principal component analysis finds the plane in
 * which the members are most spread out.
 */

/** A position on the map, in seconds of round-trip time. */
export interface Point {
  readonly x: number;
  readonly y: number;
}

/** The number of power iterations in {@linkcode principalAxis}. Each one makes the result more accurate. */
const ROUNDS = 50;

/**
 * Projects vectors onto the plane in which they differ most.
 *
 * @param vectors must all have the same number of dimensions.
 * @returns one point for each vector. The mean of the points is the origin.
 */
export function project(vectors: readonly (readonly number[])[]): Point[] {
  const mean = meanOf(vectors);
  const centred = vectors.map((vector) => vector.map((value, i) => value - mean[i]!));
  const covariance = covarianceOf(centred, mean.length);
  const first = principalAxis(covariance);
  const second = principalAxis(without(covariance, first));
  return centred.map((vector) => ({ x: dot(vector, first), y: dot(vector, second) }));
}

/** The mean of the vectors. Without vectors, the result is an empty array. */
export function meanOf(vectors: readonly (readonly number[])[]): number[] {
  const sum = new Array<number>(vectors[0]?.length ?? 0).fill(0);
  for (const vector of vectors) vector.forEach((value, i) => sum[i]! += value);
  return sum.map((value) => value / vectors.length);
}

/** The Euclidean distance between two vectors. */
export function distance(a: readonly number[], b: readonly number[]): number {
  return Math.sqrt(a.reduce((sum, value, i) => sum + (value - b[i]!) ** 2, 0));
}

function covarianceOf(centred: readonly (readonly number[])[], size: number): number[][] {
  const matrix = Array.from({ length: size }, () => new Array<number>(size).fill(0));
  for (const vector of centred) {
    for (let i = 0; i < size; i++) {
      for (let j = 0; j < size; j++) matrix[i]![j]! += vector[i]! * vector[j]!;
    }
  }
  return matrix;
}

/**
 * Returns the direction in which the vectors differ most, as a unit vector. The opposite direction is equally correct,
 * but would mirror the map. To avoid this, the component with the largest absolute value is always positive.
 */
function principalAxis(matrix: readonly (readonly number[])[]): number[] {
  // Each row of the matrix is a vector. Start with the longest vector, because it usually has almost the right
  // direction.
  let axis = unit(matrix.reduce<readonly number[]>((a, b) => dot(a, a) > dot(b, b) ? a : b, []));
  for (let round = 0; round < ROUNDS; round++) axis = unit(matrix.map((row) => dot(row, axis)));
  const largest = axis.reduce((a, b) => Math.abs(a) >= Math.abs(b) ? a : b, 0);
  return largest < 0 ? axis.map((value) => -value) : axis;
}

/** Removes the variance along `axis` from a covariance matrix. */
function without(matrix: readonly (readonly number[])[], axis: readonly number[]): number[][] {
  const variance = dot(axis, matrix.map((row) => dot(row, axis)));
  return matrix.map((row, i) => row.map((value, j) => value - variance * axis[i]! * axis[j]!));
}

function unit(vector: readonly number[]): number[] {
  const length = Math.sqrt(dot(vector, vector));
  return vector.map((value) => length === 0 ? 0 : value / length);
}

function dot(a: readonly number[], b: readonly number[]): number {
  return a.reduce((sum, value, i) => sum + value * b[i]!, 0);
}
