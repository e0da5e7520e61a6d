/** Diagnoses cluster problems by analyzing the agents' reports. */
import { type Conclusion, membersOf } from "./conclusion.ts";
import { ReportIndex } from "./report_index.ts";
import { differentKeyrings, wrongKeys } from "./rules/keys.ts";
import { blockedTcp, blockedUdp } from "./rules/links.ts";
import { brokenLinks } from "./rules/broken_links.ts";
import { failedElsewhere, failedMembers, unreachable } from "./rules/unreachable.ts";
import { unprovenLoss } from "./rules/unproven_loss.ts";
import { nameConflicts, wrongAddresses } from "./rules/names.ts";
import { otherTimings, unsupportedVersions, wrongClocks } from "./rules/differences.ts";
import { localFaults } from "./rules/local_faults.ts";
import { ownFirewalls } from "./rules/own_firewall.ts";
import { heavyLoss } from "./rules/heavy_loss.ts";
import { lostPackets } from "./rules/loss.ts";
import { lateEvents, lostEvents } from "./rules/lost_events.ts";
import { limitedUdp } from "./rules/udp_limit.ts";
import { droppedPackets } from "./rules/packet_size.ts";
import { openEncryption, readableKeys } from "./rules/open_encryption.ts";
import { mergedClusters } from "./rules/merged_clusters.ts";
import { brokenServices } from "./rules/broken_services.ts";
import { restarts } from "./rules/restarts.ts";
import { closedCopies } from "./rules/closed_copies.ts";
import {
  drains,
  reducedServices,
  startingServices,
  undeployedServices,
  unservedServices,
} from "./rules/services.ts";
import { slowDisks } from "./rules/slow_disks.ts";
import { slowNetwork } from "./rules/round_trips.ts";
import { pauses } from "./rules/pauses.ts";
import { handlers, recoveredHandlers, refusedRollouts } from "./rules/handlers.ts";
import { joins, reloads, snapshots } from "./rules/processes.ts";
import { rejoins } from "./rules/rejoins.ts";
import { queues, quietStorms } from "./rules/queues.ts";
import type { Facts, Finding, Remark } from "./finding.ts";
import type { AgentReport } from "../report/report.ts";
import { failedWrites, fullDisks } from "./rules/failed_writes.ts";
import { missingServers, nextStarts, pendingEdits } from "./rules/next_starts.ts";
import { ExpectedRestarts } from "./rules/expected_restarts.ts";
import { excludedMembers, loopbackMembers, refusedStrangers, wrongLabels } from "./rules/refused_members.ts";
import { longRuns, misspeltHandlers, removedHandlers } from "./rules/deployments.ts";
import { endedMeanwhile, failingReports } from "./rules/failed_requests.ts";
import {
  advertisedBridge,
  configWarnings,
  removedServices,
  rescuedFiles,
  silentNames,
  unboundCopies,
  unknownNames,
  vanishedServices,
} from "./rules/setup_mistakes.ts";
import { rejections } from "./rules/rejections.ts";
import { unremovedFiles } from "./rules/unremoved_files.ts";
import { lostFiles, lostWaysBack, missingFiles } from "./rules/missing_files.ts";
import { awaitedSecrets, missedSecrets, unfinishedSecrets, unlistedSecrets } from "./rules/secrets.ts";

/**
 * The rules that can explain unanswered pings, in the order they run. Each rule sees what earlier rules have explained,
 * so rules with direct evidence of a cause come before rules that infer it from pings.
 */
const LINK_RULES: readonly ((facts: ReportIndex) => Conclusion)[] = [
  localFaults,
  wrongKeys,
  wrongLabels,
  excludedMembers,
  loopbackMembers,
  nameConflicts,
  wrongAddresses,
  ownFirewalls,
  pauses,
  restarts,
  endedMeanwhile,
  rejections,
  unreachable,
  heavyLoss,
  limitedUdp,
  blockedUdp,
  lostPackets,
  droppedPackets,
  blockedTcp,
  brokenLinks,
  slowNetwork,
  failingReports,
];

/** These rules run after {@linkcode LINK_RULES}. */
const OTHER_RULES: readonly ((facts: ReportIndex) => Finding[])[] = [
  openEncryption,
  differentKeyrings,
  joins,
  rejoins,
  snapshots,
  failedWrites,
  fullDisks,
  reloads,
  nextStarts,
  missingServers,
  slowDisks,
  brokenServices,
  closedCopies,
  missingFiles,
  lostFiles,
  awaitedSecrets,
  missedSecrets,
  unfinishedSecrets,
  unlistedSecrets,
  unremovedFiles,
  misspeltHandlers,
  handlers,
  lostEvents,
  queues,
  wrongClocks,
  otherTimings,
  unsupportedVersions,
  mergedClusters,
];

/** Rules for facts that are worth knowing but are not problems. */
const REMARK_RULES: readonly ((facts: ReportIndex) => Remark[])[] = [
  reducedServices,
  startingServices,
  undeployedServices,
  longRuns,
  removedServices,
  vanishedServices,
  removedHandlers,
  unboundCopies,
  unknownNames,
  silentNames,
  lostWaysBack,
  rescuedFiles,
  recoveredHandlers,
  refusedRollouts,
  refusedStrangers,
  pendingEdits,
  advertisedBridge,
  configWarnings,
  readableKeys,
];

/**
 * Finds problems in the agents' reports.
 * @returns errors first, then warnings. Empty for a healthy cluster.
 */
export function diagnose(facts: Facts): Finding[] {
  return examine(facts).findings;
}

/** Like {@linkcode diagnose}, but also returns notes and remarks: observations that don't prove a problem. */
export function examine(
  facts: Facts,
): { findings: Finding[]; notes: string[]; drained: string[]; remarks: Remark[] } {
  const expected = new ExpectedRestarts(facts);
  const { all, aboutLinks } = examineLinks(new ReportIndex(expected.withoutTheirLinks(facts)));
  const drained = drains(all);
  const findings = [
    ...expected.unexplained([...aboutLinks, ...failedElsewhere(facts.self)]),
    ...OTHER_RULES.flatMap((rule) => rule(all)),
  ];
  return {
    findings: [
      ...findings.filter(({ severity }) => severity === "error"),
      ...findings.filter(({ severity }) => severity === "warning"),
    ],
    notes: [
      ...unprovenLoss(all, new Set([...expected.members, ...membersOf(aboutLinks)])),
      ...quietStorms(all),
      ...lateEvents(all),
      ...unservedServices(all),
      ...drained.map(({ note }) => note),
    ],
    drained: drained.map(({ member }) => member),
    remarks: [...expected.remarks, ...REMARK_RULES.flatMap((rule) => rule(all))],
  };
}

/** Runs the link rules. Returns their findings, and an index that includes everything they explained. */
function examineLinks(index: ReportIndex): { all: ReportIndex; aboutLinks: Finding[] } {
  const aboutLinks: Finding[] = [];
  let all = index;
  for (const rule of LINK_RULES) {
    const { findings, explains = {} } = rule(all);
    aboutLinks.push(...findings);
    all = all.after(explains);
  }
  return { all, aboutLinks };
}

/**
 * Like {@linkcode diagnose}, for when the links between members could not be tested. Ignores the link tests in the
 * reports, and reports each failed member without a cause.
 */
export function diagnoseWithoutLinks(self: AgentReport, others: readonly AgentReport[] = []): Finding[] {
  const withoutTests = (report: AgentReport) => ({ ...report, checks: [] });
  const facts = { self: withoutTests(self), others: others.map(withoutTests), answeredBy: {} };
  return [...new ExpectedRestarts(facts).unexplained(failedMembers(self)), ...diagnose(facts)];
}
