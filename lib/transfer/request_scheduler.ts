/**
 * Plans the next request of a download: which peer to ask, and for which pieces. Each request lists several pieces, and
 * the peer picks one to send (see piece_picker.ts). This avoids tracking which peer has which piece.
 *
 * The first request to a peer is a _probe_, which tests the connection without asking for any pieces. That way, no
 * piece is held up if a firewall stalls the connection for several seconds.
 */
import type { Random } from "../base/ports.ts";
import { shuffle } from "../base/sampling.ts";
import type { Peer } from "./peer.ts";
import { PEERS_MAX } from "./peer_table.ts";
import { freeSlots } from "./stream_slots.ts";

/** Keeps a single peer from using every stream, so that one is left for trying other peers. */
const OPEN_PER_PEER_MAX = 3;

export interface PlannedRequest {
  readonly kind: "probe" | "list" | "piece";
  readonly peer: Peer;
  /** The indexes of the pieces that the peer may choose from. Empty for probes and list requests. */
  readonly wanted: readonly number[];
}

export interface OpenRequest extends PlannedRequest {
  /** True if the download has stopped waiting for the reply, and may request the same data from another peer. */
  readonly isOverdue: boolean;
}

export interface DownloadState {
  /** The peers that may be asked now. */
  readonly peers: readonly Peer[];
  readonly open: readonly OpenRequest[];
  /** Returns some of the missing pieces; undefined while the list is missing. */
  firstMissing(): readonly number[] | undefined;
  /** How many streams the measured throughput supports. */
  readonly streamLimit: number;
  /** A peer whose last piece was slow. It is chosen only as a last resort, because another peer may be faster. */
  readonly slowPeer: Peer | undefined;
}

/** @returns undefined if no more requests should start now. */
export function nextRequest(state: DownloadState, random: Random): PlannedRequest | undefined {
  const { open, streamLimit } = state;
  const streams = open.filter(({ kind, isOverdue }) => kind !== "probe" || !isOverdue);
  const awaited = open.filter(({ isOverdue }) => !isOverdue);
  const slots = freeSlots(streamLimit, streams.length, streams.length - awaited.length);
  if (slots <= 0) return undefined;
  const missing = state.firstMissing();
  if (missing === undefined && awaited.length > 0) return undefined;
  // Concurrent requests ask for different pieces, so that no piece is downloaded twice.
  const requested = new Set(awaited.flatMap(({ wanted }) => wanted));
  const free = missing?.filter((index) => !requested.has(index));
  const peer = free?.length === 0 ? undefined : choosePeer(state, random);
  if (peer === undefined) return undefined;
  if (!peer.isResponsive) return { kind: "probe", peer, wanted: [] };
  if (free === undefined) return { kind: "list", peer, wanted: [] };
  shuffle(free, random);
  return { kind: "piece", peer, wanted: free.slice(0, Math.ceil(free.length / slots)) };
}

function choosePeer({ peers, open, slowPeer }: DownloadState, random: Random): Peer | undefined {
  const mayProbe = open.filter(({ kind }) => kind === "probe").length < PEERS_MAX;
  const requestsTo = (peer: Peer) => open.filter((request) => request.peer === peer);
  const isAvailable = (peer: Peer) => {
    const requests = requestsTo(peer);
    if (!peer.isResponsive) return requests.length === 0 && (mayProbe || peer.isHolder);
    return requests.length < OPEN_PER_PEER_MAX && !requests.some(({ isOverdue }) => isOverdue);
  };
  const candidates = peers.filter(isAvailable).map((peer) => ({ peer, load: requestsTo(peer).length }));
  shuffle(candidates, random);
  candidates.sort((a, b) => a.load - b.load || comparePeers(a.peer, b.peer));
  return (candidates.find(({ peer }) => peer !== slowPeer) ?? candidates[0])?.peer;
}

/**
 * Sorts peers that are delivering pieces first, by speed. The rest follow, starting with the peer that has had the most
 * time to get new pieces.
 */
function comparePeers(a: Peer, b: Peer): number {
  // The difference of two infinite times is NaN, which counts as equal.
  return (a.pieceMs ?? Infinity) - (b.pieceMs ?? Infinity) || a.emptyAtMs - b.emptyAtMs || 0;
}
