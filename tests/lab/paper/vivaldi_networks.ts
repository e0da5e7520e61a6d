/** The networks of HashiCorp's Vivaldi tests, and a run on one of them. */
import type { Random } from "../../../lib/base/ports.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { distanceSeconds } from "../../../lib/coordinate/coordinate.ts";
import { CoordinateClient } from "../../../lib/coordinate/coordinate_client.ts";
import { type CoordinateOptions, resolveCoordinateOptions } from "../../../lib/coordinate/options.ts";

/** Number of rounds. In each round, every node measures the round-trip time to one random other node. */
const ROUNDS = 1000;

/** A network with known round-trip times. */
export interface Network {
  readonly nodes: number;
  /** The true round-trip time between two nodes, in seconds. */
  readonly rtt: (a: number, b: number) => number;
  readonly options?: Partial<CoordinateOptions>;
}

/** The errors of the estimates for all pairs, relative to the true round-trip times. */
export interface Errors {
  readonly mean: number;
  readonly max: number;
}

/**
 * Calculates the coordinates of all nodes, and compares the estimated round-trip times with the true ones.
 * @param partners chooses the node that each node measures.
 * @param directions random numbers of each node, for the direction between nodes at the same coordinates.
 */
export function relativeErrors(
  network: Network,
  partners: Random,
  directions: (node: number) => Random,
): Errors {
  const options = resolveCoordinateOptions(network.options);
  const clients = Array.from(
    { length: network.nodes },
    (_, index) => new CoordinateClient(options, directions(index)),
  );
  for (let round = 0; round < ROUNDS; round++) {
    clients.forEach((client, from) => {
      const to = partners.below(network.nodes);
      if (to !== from) client.update(`${to}`, network.rtt(from, to), clients[to]!.coordinate);
    });
  }
  let sum = 0;
  let max = 0;
  let count = 0;
  for (let a = 0; a < network.nodes; a++) {
    for (let b = a + 1; b < network.nodes; b++) {
      const rtt = network.rtt(a, b);
      const error = Math.abs(distanceSeconds(clients[a]!.coordinate, clients[b]!.coordinate) - rtt) / rtt;
      sum += error;
      count++;
      max = Math.max(max, error);
    }
  }
  return { mean: sum / count, max };
}

/** Like {@linkcode relativeErrors}, with this project's random numbers. */
export function seededErrors(network: Network, seed: number): Errors {
  const partners = new SeededRandom(seed, "measurements");
  return relativeErrors(network, partners, (node) => new SeededRandom(seed, `node ${node}`));
}

/** A line with 10 ms between neighbours. */
const LINE: Network = { nodes: 10, rtt: (a, b) => Math.abs(a - b) * 0.01 };

/** A grid of 5 by 5 with 10 ms between neighbours. */
const GRID: Network = {
  nodes: 25,
  rtt: (a, b) => 0.01 * Math.hypot(a % 5 - b % 5, Math.floor(a / 5) - Math.floor(b / 5)),
};

/** Two sites, 1 ms within a site and 10 ms between them. */
const SITES: Network = { nodes: 25, rtt: (a, b) => 0.001 + (a <= 12 === b <= 12 ? 0 : 0.01) };

/**
 * 24 nodes on a circle, and node 0 in the middle. The round-trip times to node 0 are twice the radius of the circle.
 * The coordinates have only two dimensions, so only the height of node 0 can express that.
 */
const CIRCLE: Network = {
  nodes: 25,
  options: { dimensions: 2 },
  rtt: (a, b) => a === 0 || b === 0 ? 0.2 : 0.2 * Math.sin(Math.PI * Math.abs(a - b) / 25),
};

/**
 * Random round-trip times of 100 ms with a standard deviation of 10 ms, different for each seed. No positions of the
 * nodes give exactly these times.
 */
function randomNetwork(seed: number): Network {
  const random = new SeededRandom(seed, "truth");
  const truth = new Map<number, number>();
  for (let a = 0; a < 25; a++) {
    for (let b = a + 1; b < 25; b++) truth.set(a * 25 + b, normal(random, 0.1, 0.01));
  }
  return { nodes: 25, rtt: (a, b) => truth.get(Math.min(a, b) * 25 + Math.max(a, b))! };
}

/** A network, and the limits of HashiCorp's tests for it. */
export interface Trial {
  readonly name: string;
  readonly network: (seed: number) => Network;
  readonly limit: Errors;
  /**
   * The errors of HashiCorp's clients with the random numbers of their test, measured with the source of June
   * 2026.
   */
  readonly theirs?: Errors;
}

export const TRIALS: readonly Trial[] = [
  {
    name: "a line of 10 nodes, 10 ms apart",
    network: () => LINE,
    limit: { mean: 0.0031, max: 0.0130 },
    theirs: { mean: 0.00303338, max: 0.0128873 },
  },
  {
    name: "a grid of 5 by 5, 10 ms apart",
    network: () => GRID,
    limit: { mean: 0.0016, max: 0.0230 },
    theirs: { mean: 0.00151575, max: 0.0229431 },
  },
  {
    name: "two sites, 1 ms within and 10 ms between",
    network: () => SITES,
    limit: { mean: 0.000060, max: 0.00048 },
    theirs: { mean: 0.0000563267, max: 0.000435 },
  },
  {
    name: "a circle of 100 ms with one node above its middle",
    network: () => CIRCLE,
    limit: { mean: 0.0028, max: 0.064 },
    theirs: { mean: 0.00270001, max: 0.0514517 },
  },
  {
    name: "random round trips of 100 ms, deviating by 10",
    network: randomNetwork,
    limit: { mean: 0.075, max: 0.33 },
  },
];

/** The Box-Muller transform. */
function normal(random: SeededRandom, mean: number, deviation: number): number {
  const radius = Math.sqrt(-2 * Math.log(1 - random.uniform()));
  return mean + deviation * radius * Math.cos(2 * Math.PI * random.uniform());
}
