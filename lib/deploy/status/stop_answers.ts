/** Answers the requests that stop rollouts. They come from `serf rollout -stop`, and from rollbacks. */
import { isCallable } from "../../peers/roster.ts";
import { SENDER_LENGTH_MAX } from "../../retained/entry.ts";
import type { Host } from "../host/host.ts";
import type { HostState } from "../host/host_state.ts";
import type { Run } from "../host/run.ts";
import type { Leader } from "../leader/leader.ts";
import type { Lease } from "../leases/lease.ts";
import { failureOf, FIXED_TEXTS } from "../model/failure.ts";
import { userOf } from "../model/labels.ts";
import { requesterText } from "../model/run_text.ts";
import { GET_TICKET, STOP, type StopReply, type StopRequest } from "../peers/calls.ts";

/** @param process tells this process's tickets from an earlier process's, whose clock had another origin. */
export function serveStops(host: Host, state: HostState, leader: Leader, process: number): void {
  const { calls, clock } = host.cluster;
  calls.serve(GET_TICKET, () => ({ process, atMs: clock.nowMs() }));
  calls.serve(STOP, (request): StopReply => {
    const { name, kill, by, from, sparesWaiting, spared, ticket } = request;
    const requester = requesterText({ by: userOf(by), from: from.slice(0, SENDER_LENGTH_MAX) });
    const beforeMs = ticket.process === process ? ticket.atMs : -Infinity;
    const stopped = leader.stop({ ...request, why: `It was stopped ${requester}`, beforeMs }, sparesWaiting);
    const { stamps, away } = revokeLeases(host, request, beforeMs);
    // A revoked rollout's run may have begun since the ticket was issued.
    const isMeant = ({ request: { trigger, revision }, openedMs }: Run) =>
      trigger === "rollout"
        ? !spared.includes(revision!.stamp) && (openedMs <= beforeMs || stamps.includes(revision!.stamp))
        : openedMs <= beforeMs;
    const runs = kill ? state.runs.all.filter((run) => run.request.name === name && isMeant(run)) : [];
    for (const run of runs) run.kill(failureOf(`${FIXED_TEXTS.killed} ${requester}`, "killed"));
    host.handlers.startAll();
    const hasSurvivor = kill && ticket.process === process && host.survivors.kill(name);
    return { ...stopped, hasKilled: runs.length > 0 || hasSurvivor, away };
  });
}

/**
 * Keeps a request to start a run, which may be on its way, from taking effect. Also frees the leases of an absent
 * leader, which may never return to release them.
 */
function revokeLeases(
  { cluster: { roster, self }, leases }: Host,
  { name, targets, kill, sparesWaiting, spared }: StopRequest,
  beforeMs: number,
): { stamps: number[]; away: string[] } {
  const running = leases.running;
  const orphans: Lease[] = [];
  const stamps = leases.revoke(name, beforeMs, (lease, stamp) => {
    const isTarget = lease.claims.length > 0;
    if (targets !== undefined && !(isTarget && targets.includes(self))) return false;
    const leader = roster.member(lease.from);
    if (leader !== undefined && isCallable(leader)) {
      return isTarget && (kill || !sparesWaiting) && !spared.includes(stamp);
    }
    if (running.includes(lease)) orphans.push(lease);
    return true;
  });
  for (const { ownerId } of orphans) leases.revokeBatch(ownerId);
  return { stamps, away: orphans.map(({ from }) => from) };
}
