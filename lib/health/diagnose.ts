/** Finds the problems of a cluster in the reports of its agents. */
import { ReportIndex } from "./report_index.ts";
import { wrongKeys } from "./checks/keys.ts";
import { blockedTcp, blockedUdp, unreachable } from "./checks/links.ts";
import { nameConflicts, wrongAddresses } from "./checks/names.ts";
import { otherTimings, wrongClocks } from "./checks/differences.ts";
import { localFaults } from "./checks/local_faults.ts";
import { heavyLoss } from "./checks/heavy_loss.ts";
import { lostPackets } from "./checks/loss.ts";
import { limitedUdp } from "./checks/udp_limit.ts";
import { droppedPackets } from "./checks/packet_size.ts";
import { openEncryption } from "./checks/open_encryption.ts";
import { mergedClusters } from "./checks/merged_clusters.ts";
import { restarts } from "./checks/restarts.ts";
import { slowDisks } from "./checks/slow_disks.ts";
import { slowNetwork } from "./checks/round_trips.ts";
import { pauses } from "./checks/pauses.ts";
import { handlers, joins, queues, reloads, snapshots } from "./checks/processes.ts";
import type { Facts, Finding } from "./finding.ts";

/**
 * All checks, in the order in which they run. A check can add a member to {@linkcode ReportIndex.skippedMembers}. Some
 * later checks then skip this member.
 */
const CHECKS: readonly ((facts: ReportIndex) => Finding[])[] = [
  localFaults,
  wrongKeys,
  nameConflicts,
  wrongAddresses,
  pauses,
  restarts,
  unreachable,
  heavyLoss,
  limitedUdp,
  blockedUdp,
  lostPackets,
  droppedPackets,
  blockedTcp,
  slowNetwork,
  openEncryption,
  joins,
  snapshots,
  reloads,
  slowDisks,
  handlers,
  queues,
  wrongClocks,
  otherTimings,
  mergedClusters,
];

/**
 * Finds problems in reports of agents.
 * @returns the errors first, then the warnings; an empty list for a healthy cluster.
 */
export function diagnose(facts: Facts): Finding[] {
  const all = new ReportIndex(facts);
  const findings = CHECKS.flatMap((check) => check(all));
  return [
    ...findings.filter(({ severity }) => severity === "error"),
    ...findings.filter(({ severity }) => severity === "warning"),
  ];
}
