/** Identifies the members responsible for failed network links. */

/** Whether the member `from` can reach the member `to`. */
export interface LinkState {
  readonly from: string;
  readonly to: string;
  readonly isOk: boolean;
}

/** Maps each member that is responsible for failed links to the peers at the other ends of those links. */
export type Culprits = ReadonlyMap<string, readonly string[]>;

/** A member counts as the cause of its failed links only if it has at most this many good links for each failed one. */
const GOOD_PER_FAILED_MAX = 0.25;

/** A member's peers, split by whether the link to them works. */
interface Peers {
  readonly good: Set<string>;
  readonly failed: Set<string>;
}

/**
 * Repeatedly picks the member with the most failed links and almost no good ones, and removes all of its links.
 *
 * @returns the picked members as `culprits`, and the remaining failed links as `rest`.
 */
export function findCulprits(
  links: readonly LinkState[],
): { culprits: Culprits; rest: readonly LinkState[] } {
  const culprits = new Map<string, readonly string[]>();
  let left = links;
  for (;;) {
    const peers = peersOf(left);
    const worst = [...peers].filter(([, own]) => isCulprit(own, peers))
      .sort(([, a], [, b]) => b.failed.size - a.failed.size)[0];
    if (worst === undefined) return { culprits, rest: left.filter(({ isOk }) => !isOk) };
    const [name, { failed }] = worst;
    culprits.set(name, [...failed]);
    left = left.filter(({ from, to }) => from !== name && to !== name);
  }
}

/** The members that cause failed links, separately for each direction. */
export interface OneWayCulprits {
  /** Members that do not receive what others send. */
  readonly inbound: Culprits;
  /** Members whose outgoing packets do not arrive. */
  readonly outbound: Culprits;
  readonly rest: readonly LinkState[];
}

/** Like {@linkcode findCulprits}, but separates members that cannot send from members that cannot receive. */
export function findOneWayCulprits(links: readonly LinkState[]): OneWayCulprits {
  const { culprits, rest } = findCulprits(
    links.map(({ from, to, isOk }) => ({ from: `>${from}`, to: `<${to}`, isOk })),
  );
  const only = (prefix: string): Culprits =>
    new Map(
      [...culprits].filter(([name]) => name.startsWith(prefix))
        .map(([name, peers]) => [name.slice(1), peers.map((peer) => peer.slice(1))]),
    );
  return {
    inbound: only("<"),
    outbound: only(">"),
    rest: rest.map(({ from, to, isOk }) => ({ from: from.slice(1), to: to.slice(1), isOk })),
  };
}

function peersOf(links: readonly LinkState[]): ReadonlyMap<string, Peers> {
  const all = new Map<string, Peers>();
  const add = (name: string, peer: string, isOk: boolean) => {
    const peers = all.get(name) ?? { good: new Set(), failed: new Set() };
    all.set(name, peers);
    (isOk ? peers.good : peers.failed).add(peer);
  };
  for (const { from, to, isOk } of links) {
    add(from, to, isOk);
    add(to, from, isOk);
  }
  return all;
}

/**
 * True if a member is the likely cause of its failed links. A single failed link could be the fault of either end, so
 * it counts only if the peer has a good link, which shows that the peer works.
 */
function isCulprit({ good, failed }: Peers, all: ReadonlyMap<string, Peers>): boolean {
  if (failed.size === 0 || good.size > failed.size * GOOD_PER_FAILED_MAX) return false;
  return failed.size > 1 || [...failed].some((peer) => all.get(peer)!.good.size > 0);
}
