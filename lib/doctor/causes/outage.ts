/** Decides whether a service with no healthy instances should be reported as an error. */
import type { ReportIndex } from "../report_index.ts";
import type { Part, ServiceState } from "../../report/service_state.ts";
import { hasNeverPassed } from "./host_faults.ts";

/** Long enough for a service's only copy to restart. */
const OUTAGE_MS = 30_000;

/** True if a service that used to work has had no healthy copy for 30 s, and no rollout is deploying it. */
export function isOutageLasting(facts: ReportIndex, { name, parts }: ServiceState): boolean {
  if (parts.some(({ condition }) => condition === "deploying" || condition === "restarting")) return false;
  const losses = parts.flatMap((part) => lossesOf(facts, name, part));
  return losses.some(({ hasServed }) => hasServed) && losses.every(({ ageMs }) => ageMs >= OUTAGE_MS);
}

/** How long a copy has been unavailable. Returns nothing for a live member whose report we don't have. */
function lossesOf(facts: ReportIndex, service: string, part: Part): { ageMs: number; hasServed: boolean }[] {
  const { member, condition } = part;
  if (condition === "down" || condition === "left") {
    return [{ ageMs: facts.self.writtenAtMs - facts.member(member)!.statusAtMs, hasServed: true }];
  }
  const report = facts.reportOf(member);
  if (report === undefined) return [];
  const { writtenAtMs, drainedAtMs, drains = [], serviceChecks = [], installations = [], lastReload } =
    report;
  if (condition === "drained") {
    const own = drains.filter(({ target }) => target.split("=")[0] === service);
    const sinceMs = Math.min(drainedAtMs ?? Infinity, ...own.map(({ sinceMs }) => sinceMs));
    return [{ ageMs: writtenAtMs - sinceMs, hasServed: true }];
  }
  // Restarting the agent resets a check's counters. A past deployment is better evidence that the service once worked,
  // unless a reload added the check.
  const wasDeployed = !lastReload?.keys.includes("checks") &&
    installations.some(({ services, succeededAtMs, hasWayBack }) =>
      services.includes(service) && (succeededAtMs !== undefined || hasWayBack)
    );
  return serviceChecks.filter(({ tags, status }) => Object.hasOwn(tags, service) && status === "failing")
    .map((check) => ({
      ageMs: writtenAtMs - check.sinceMs,
      hasServed: wasDeployed || !hasNeverPassed(check),
    }));
}
