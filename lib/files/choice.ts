/**
 * Chooses peers and pieces. A member asks a peer for any of several pieces, and the peer picks the one that it has sent
 * least often. So nobody has to track who has which piece, and the origin sends each piece once before it repeats one.
 */
import type { Random } from "../base/ports.ts";
import { shuffle } from "../base/sampling.ts";

/** The number of requests, and of replies with a piece, that a member has under way. More would only share its link. */
export const PARALLEL = 4;
/** After this time, a request or a reply no longer counts in {@linkcode PARALLEL}. Its peer may have stopped. */
export const PATIENCE_MS = 3_000;
/** The maximum, with those that no longer count. It bounds the memory of a transfer. */
const OPEN_MAX = 8;
const OPEN_PER_PEER_MAX = 3;
/** The origin does not repeat a piece for this time, in which its first receiver can pass it on. */
const REPEAT_MS = 2_000;

export interface Peer {
  readonly name: string;
  /** When it last had nothing to give; -Infinity if it has just given a piece. After a failure, the time is still to come. */
  readonly missedAtMs: number;
}

export interface OpenRequest {
  readonly peer: string;
  /** The peer can send any one of these pieces. Empty in a request for the list. */
  readonly wanted: readonly number[];
  readonly atMs: number;
}

export interface FetchState {
  readonly peers: readonly Peer[];
  readonly open: readonly OpenRequest[];
  /** Undefined while the list is missing. */
  readonly missing: readonly number[] | undefined;
  readonly nowMs: number;
}

/** How many more requests or replies may begin beside these. */
export function freePlaces(open: readonly { readonly atMs: number }[], nowMs: number): number {
  return Math.min(PARALLEL - withinPatience(open, nowMs).length, OPEN_MAX - open.length);
}

function withinPatience<T extends { readonly atMs: number }>(open: readonly T[], nowMs: number): T[] {
  return open.filter(({ atMs }) => nowMs - atMs < PATIENCE_MS);
}

/** Whom to ask for which pieces; undefined if no further request should begin now. */
export function nextRequest(state: FetchState, random: Random): OpenRequest | undefined {
  const { open, missing, nowMs } = state;
  const places = freePlaces(open, nowMs);
  const peer = places > 0 ? choosePeer(state, random) : undefined;
  if (peer === undefined) return undefined;
  const counted = withinPatience(open, nowMs);
  if (missing === undefined) return counted.length > 0 ? undefined : { peer, wanted: [], atMs: nowMs };
  // Requests at the same time name different pieces, so that no piece comes twice.
  const taken = new Set(counted.flatMap(({ wanted }) => wanted));
  const free = missing.filter((index) => !taken.has(index));
  shuffle(free, random);
  const wanted = free.slice(0, Math.ceil(free.length / places));
  return wanted.length === 0 ? undefined : { peer, wanted, atMs: nowMs };
}

/** Stays with a peer while it gives pieces. Otherwise, takes the one that has had the most time to get new ones. */
function choosePeer({ peers, open, nowMs }: FetchState, random: Random): string | undefined {
  const candidates = peers
    .map((peer) => ({ ...peer, load: open.filter((request) => request.peer === peer.name).length }))
    .filter(({ missedAtMs, load }) => missedAtMs <= nowMs && load < OPEN_PER_PEER_MAX);
  shuffle(candidates, random);
  // Two infinite times give NaN, which counts as equal.
  candidates.sort((a, b) => a.load - b.load || a.missedAtMs - b.missedAtMs || 0);
  return candidates[0]?.name;
}

/** What a member has sent of one piece. */
export interface Sending {
  readonly count: number;
  readonly atMs: number;
}

export interface ServeState {
  /** The pieces that the peer wants, and this member has. */
  readonly candidates: readonly number[];
  readonly sent: ReadonlyMap<number, Sending>;
  /** True for the member that has got the set from a command. All others would ask it first. */
  readonly isOrigin: boolean;
  readonly nowMs: number;
}

/** The piece to send; undefined for none. */
export function choosePiece(
  { candidates, sent, isOrigin, nowMs }: ServeState,
  random: Random,
): number | undefined {
  const isResting = (index: number) => isOrigin && nowMs - (sent.get(index)?.atMs ?? -Infinity) < REPEAT_MS;
  const countOf = (index: number) => sent.get(index)?.count ?? 0;
  const allowed = candidates.filter((index) => !isResting(index));
  const least = allowed.reduce((count, index) => Math.min(count, countOf(index)), Infinity);
  const rarest = allowed.filter((index) => countOf(index) === least);
  return rarest.length === 0 ? undefined : rarest[random.below(rarest.length)];
}
