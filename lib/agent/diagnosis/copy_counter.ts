/**
 * Counts the copies of a service when one of its hosts leaves. `serf doctor` uses this number to tell whether the host has
 * been replaced.
 */
import type { Clock } from "../../base/ports.ts";
import type { CopyCounter } from "../../report/member_history.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { Serf } from "../../serf/serf.ts";

/** Counting scans all members, so hosts that leave within this time share the same count. */
const SHARED_MS = 1_000;

export function copyCounter(serf: Serf, clock: Clock): CopyCounter {
  let counts = new Map<string, number>();
  let countedMs = -Infinity;
  return (leaver) => {
    const copies = serf.member(leaver)?.news?.copies ?? [];
    if (copies.length === 0) return undefined;
    if (clock.nowMs() - countedMs > SHARED_MS) {
      [counts, countedMs] = [countCopies(serf, leaver), clock.nowMs()];
    }
    return Object.fromEntries(copies.map(({ service }) => [service, counts.get(service) ?? 1]));
  };
}

function countCopies(serf: Serf, leaver: string): Map<string, number> {
  const counts = new Map<string, number>();
  for (const member of serf.members()) {
    if (member.status === MemberStatus.left && member.name !== leaver) continue;
    for (const { service } of member.news?.copies ?? []) counts.set(service, 1 + (counts.get(service) ?? 0));
  }
  return counts;
}
