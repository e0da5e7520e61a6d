/** Finds service instances that pass their health check even though clients cannot connect to them. */
import { advise } from "../advice.ts";
import { deployerOf, installationOn } from "../causes/host_faults.ts";
import { releaseTexts } from "../causes/last_change.ts";
import { FRESH_RELEASE_MS } from "../causes/spread.ts";
import { runsOn, type SurveyedDeployment } from "../causes/surveyed.ts";
import { rollbackCommand } from "../../report/deployments.ts";
import type { Finding } from "../finding.ts";
import type { AgentReport } from "../../report/report.ts";
import type { ReportIndex } from "../report_index.ts";
import type { ClosedCopy } from "../../report/service_checks.ts";
import { hostOf, listNames } from "../../base/human_text.ts";
import { unreachableCopyText } from "./services.ts";

type Copy = ClosedCopy & { readonly report: AgentReport };

/** A service gets one finding. */
export function closedCopies(facts: ReportIndex): Finding[] {
  const copies = facts.reports.flatMap((report) =>
    (report.closedCopies ?? []).map((copy) => ({ ...copy, report }))
  );
  return Array.from(Map.groupBy(copies, ({ service }) => service).values(), (same) => findingOf(facts, same));
}

function findingOf(facts: ReportIndex, copies: readonly Copy[]): Finding {
  const { service, address, report } = copies[0]!;
  const members = [...new Set(copies.map(({ report }) => report.name))].sort();
  const deployment = deployerOf(facts, report, [service]);
  const isRelease = deployment !== undefined && isReleaseAtFault(facts, deployment, service, members);
  const isSingle = members.length === 1;
  const place = isSingle ? hostOf(address) : "the address of its member";
  return {
    code: "service-unreachable",
    severity: "warning",
    text: isSingle
      ? unreachableCopyText(service, report.name, address)
      : `The service \`${service}\` is published on ${listNames(members)}, but connections to it fail.`,
    evidence: [
      ...releaseTexts(deployment),
      `${
        isSingle ? report.name : "Each host"
      } itself is refused there. Its check passes, because it asks at another address.`,
    ],
    advice: isRelease
      ? advise`Take the release back: \`${rollbackCommand(deployment.name)}\`. ` +
        "If the release has not changed where the service listens, let it listen on all addresses, and open its port."
      : advise`Let the service listen on ${place}, or on all addresses. If it does, a firewall rejects the port.`,
    members,
    ...isRelease && { deployment: deployment.name },
  };
}

/** True if a fresh release is closed on all asked hosts on which it passes, and no other version is. */
function isReleaseAtFault(
  facts: ReportIndex,
  deployment: SurveyedDeployment,
  service: string,
  closed: readonly string[],
): boolean {
  const { name, release } = deployment;
  if (release === undefined || release.isTakenBack || release.ageMs > FRESH_RELEASE_MS) return false;
  const passing = facts.reports.filter((report) =>
    facts.member(report.name)?.copies?.some((copy) => copy.service === service && copy.state === "passing")
  );
  const hasRelease = (member: string) => runsOn(deployment, member)?.isLastRelease === true;
  return passing.every((report) => hasRelease(report.name) === closed.includes(report.name)) &&
    passing.some((report) => installationOn(report, name)?.hasWayBack);
}
