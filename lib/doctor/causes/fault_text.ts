/**
 * Describes a failed deployment or health check on one host. Produces the `code`, message and details for the problem
 * that `serf doctor` reports.
 */
import type { FindingCode } from "../finding.ts";
import { flapText, isFlapping, STEADY_MS } from "../../report/service_checks.ts";
import { durationText } from "../../base/human_text.ts";
import type { BrokenRun, HostFault } from "./host_faults.ts";

export function codeOf(fault: HostFault): FindingCode {
  const run = headlineRun(fault);
  if (run !== undefined) return run.retained ? "retained-failed" : "rollout-failed";
  return flaps(fault) ? "check-flapping" : "check-failing";
}

export function flaps(fault: HostFault): boolean {
  return headlineRun(fault) === undefined && isFlapping(fault.checks[0]!);
}

export function faultText(fault: HostFault, hosts: string): string {
  const { report, checks: [check] } = fault;
  const run = headlineRun(fault);
  if (flaps(fault)) return `The check \`${check!.name}\` is flapping on ${hosts}.`;
  if (run === undefined) {
    const duration = durationText(Math.max(0, report.writtenAtMs - check!.sinceMs));
    return `The check \`${check!.name}\` has been failing on ${hosts} for ${duration}: ${reasonOf(fault)}.`;
  }
  const subject = run.retained
    ? `The last run of the event \`${run.name}\``
    : `The last rollout of \`${run.name}\``;
  return run.details?.passedAtMs === undefined
    ? `${subject} has failed on ${hosts}: ${reasonOf(fault)}.`
    : `${subject} failed on ${hosts} because its checks did not pass in time. They are passing now.`;
}

/** The run that a finding is about. If the event is not retained, a failing check takes precedence. */
export function headlineRun({ run, checks }: HostFault): BrokenRun | undefined {
  return run?.retained || checks.length === 0 ? run : undefined;
}

export function reasonOf(fault: HostFault): string {
  return withoutStop(headlineRun(fault)?.failure ?? fault.checks[0]!.reason);
}

/** Equal for two hosts that fail in the same way. */
export function symptomOf(fault: HostFault): string {
  const run = headlineRun(fault);
  const subject = run === undefined ? fault.checks[0]!.name : run.details?.passedAtMs === undefined;
  return JSON.stringify([codeOf(fault), subject, reasonOf(fault)]);
}

export function detailsOf(fault: HostFault): string[] {
  const { report, run, checks } = fault;
  if (flaps(fault)) {
    const { falls, sinceMs } = checks[0]!;
    const duration = durationText(Math.max(0, report.writtenAtMs - sinceMs));
    return [
      `It went from passing to failing at least ${falls} times within ten minutes, and has now been passing for ${duration}. ` +
      `This warning clears after ${durationText(STEADY_MS)}.`,
    ];
  }
  if (run === undefined) return checks[0]!.delayMs === 0 ? [] : [`${flapText(checks[0]!.delayMs)}.`];
  const age = durationText(Math.max(0, report.writtenAtMs - run.atMs));
  const told = reasonOf(fault);
  return [
    ...run.failure.includes(told) ? [] : [`The run failed: ${withoutStop(run.failure)}.`],
    ...run.retained?.isKeptOut ? ["The host is kept out of DNS because it has never been in service."] : [],
    ...checks.filter(({ reason }) => !told.includes(withoutStop(reason)))
      .map(({ name, reason }) => `The check \`${name}\` is failing: ${withoutStop(reason)}.`),
    `The run of \`${run.name}\` started ${age} ago and will ${
      run.retained?.isRepeated ? "" : "not "
    }be retried automatically.`,
  ];
}

export function withoutStop(text: string): string {
  return text.replace(/\.$/, "");
}
