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

/** Returns one finding per service. */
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
  const place = isSingle ? hostOf(address) : "each host's advertised address";
  return {
    code: "service-unreachable",
    severity: "warning",
    text: isSingle
      ? unreachableCopyText(service, report.name, address)
      : `The service \`${service}\` is published on ${listNames(members)}, but connections to it fail.`,
    evidence: [
      ...releaseTexts(deployment),
      `Even connections from ${
        isSingle ? report.name : "the host"
      } itself are refused. The check passes because it uses a different address.`,
    ],
    advice: isRelease
      ? advise`Roll back the new version: \`${rollbackCommand(deployment.name)}\`. ` +
        "If the new version did not change the listen address, make the service listen on all addresses and open its port."
      : advise`Make the service listen on ${place}, or on all addresses. If it already does, open the port in the firewall.`,
    members,
    ...isRelease && { deployment: deployment.name },
  };
}

/** True if a recent release refuses connections on every queried host where it passes, and no other version does. */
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
