/** The sentences that go with the map: the measured round-trip times, and why nothing is drawn yet. */
import type { MemberCoordinate } from "../http/cluster_source.ts";
import type { MemberReport } from "../report/report.ts";
import { countText, roundTripText } from "./format.ts";

/**
 * Summarizes the pings, which are known long before the positions settle.
 * @param peers the live members other than this agent.
 * @returns "" if no time is known.
 */
export function measuredText(peers: readonly MemberReport[]): string {
  const times = peers.flatMap(({ roundTripMs }) => roundTripMs ?? []).sort((a, b) => a - b);
  if (times.length === 0) return "";
  const [shortest, longest] = [times[0], times.at(-1)].map(roundTripText);
  const range = shortest === longest ? shortest : `${shortest} to ${longest}`;
  return `Pings from this agent to ${countText(times.length, "member")} took ${range}.`;
}

/** Explains why the map is empty. @param peers the live members other than this agent. */
export function emptyMapText(
  peers: readonly MemberReport[],
  coordinates: readonly MemberCoordinate[],
): string {
  if (peers.length === 0) return "The map needs at least two live members.";
  if (coordinates.length === 0) return "The map needs network coordinates, and this agent reports none.";
  return "The map appears once the members' estimated positions have settled. " +
    "That can take a few minutes, or longer if round-trip times vary a lot.";
}
