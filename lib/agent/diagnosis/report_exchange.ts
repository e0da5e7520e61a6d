/**
 * JSON encoding of the reports and report requests that agents exchange. See protocol.md C.15 for the messages that
 * carry them.
 */
import { repair } from "../../base/schema.ts";
import { type AgentReport, REPORT } from "../../report/report.ts";
import { hasJustPassed, type ServiceCheck } from "../../report/service_checks.ts";
import { ANSWER_BYTES_MAX, ASK_BYTES_MAX } from "../../memberlist/messages/messages.ts";
import { decodeJson } from "../../wire/json.ts";
import { encodeText } from "../../wire/text.ts";

/**
 * Maximum number of health checks in an encoded report. Even in the worst case, the checks take up less than half the
 * maximum message size.
 */
const FAILING_MAX = 16;
/** This many failed members take up less than half a message, even if their tags need escaping. */
const FAILED_KEPT = 8;
/** Failed members beyond this many matter less than the explanations of health check failures. */
const FAILED_PREFERRED = 64;

/**
 * Encodes a report request.
 * @param check the members that the receiver should test. The list is truncated if it doesn't fit.
 */
export function encodeRequest(check: readonly string[]): Uint8Array {
  const bytes = encodeText(JSON.stringify({ check }));
  return bytes.length <= ASK_BYTES_MAX ? bytes : encodeRequest(check.slice(0, check.length >> 1));
}

/**
 * Encodes a report for another agent. To save space, the encoding omits:
 *
 * - Each member's tags and service instances.
 * - Health checks that pass consistently or are allowed to fail.
 */
export function encodeReport(report: AgentReport): Uint8Array {
  const members = report.members.map(({ copies: _, failedRuns: _runs, ...member }) => ({
    ...member,
    tags: {},
  }));
  const serviceChecks = report.serviceChecks && toldChecks(report.serviceChecks, report.writtenAtMs);
  return encodeWithin({ ...report, members, ...(serviceChecks !== undefined && { serviceChecks }) });
}

/**
 * Selects the health checks to report. Failing and flapping checks come first.
 *
 * Recently recovered checks are included too, because `serf doctor` uses the checks to judge whether a deployment broke
 * a service. A service that was failing moments ago should not count as healthy.
 */
function toldChecks(checks: readonly ServiceCheck[], nowMs: number): ServiceCheck[] {
  const counted = checks.filter(({ isExcused, isStarting }) => !isExcused || isStarting);
  const isBad = ({ status, falls = 0 }: ServiceCheck) => status === "failing" || falls > 0;
  const recovered = counted.filter((check) => !isBad(check) && hasJustPassed(check, nowMs));
  return [...counted.filter(isBad), ...recovered].slice(0, FAILING_MAX);
}

/**
 * Encodes a report. If the result is too large for a message, shrinks the report in three steps:
 *
 * 1. Shorten a long list of failed members, and count the omitted ones.
 * 2. Drop the explanations of health check failures, and then all but the earliest failed members.
 * 3. Drop the first half of each long list, and repeat until the report fits. This keeps the newest link tests.
 *
 * @returns an empty array if the report still doesn't fit.
 */
function encodeWithin(report: AgentReport): Uint8Array {
  const bytes = encodeText(JSON.stringify(report));
  if (bytes.length <= ANSWER_BYTES_MAX) return bytes;
  const { failedMembers = [], failedOmitted = 0 } = report;
  const isExplained = report.serviceChecks?.some(({ explanation }) => explanation !== undefined);
  if (failedMembers.length > (isExplained ? FAILED_PREFERRED : FAILED_KEPT)) {
    const kept = failedMembers.slice(0, failedMembers.length >> 1);
    return encodeWithin({
      ...report,
      failedMembers: kept,
      failedOmitted: failedOmitted + failedMembers.length - kept.length,
    });
  }
  if (isExplained) {
    const serviceChecks = report.serviceChecks!.map(({ explanation: _, ...check }) => check);
    return encodeWithin({ ...report, serviceChecks });
  }
  const { members, checks, handlers, pings = [] } = report;
  const half = <T>(list: readonly T[]) => list.slice(Math.ceil(list.length / 2));
  if (members.length + checks.length + handlers.length + pings.length === 0) return new Uint8Array(0);
  return encodeWithin({
    ...report,
    members: half(members),
    checks: half(checks),
    handlers: half(handlers),
    pings: half(pings),
  });
}

/**
 * Decodes another agent's report.
 * @returns undefined if the bytes are not JSON.
 */
export function decodeReport(bytes: Uint8Array): AgentReport | undefined {
  const value = decodeJson(bytes);
  return value === undefined ? undefined : repair(REPORT, value);
}
