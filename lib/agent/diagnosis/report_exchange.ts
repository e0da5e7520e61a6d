/**
 * Encodes requests and reports between agents as JSON. protocol.md C.15 describes the messages that contain the JSON.
 */
import { repair } from "../../base/schema.ts";
import { type AgentReport, REPORT } from "../../report/report.ts";
import { hasJustPassed, type ServiceCheck } from "../../report/service_checks.ts";
import { ANSWER_BYTES_MAX, ASK_BYTES_MAX } from "../../memberlist/messages/messages.ts";
import { decodeText, encodeText } from "../../wire/text.ts";

/** So many failing checks need less than half of a message, even with the longest names, tags and reasons. */
const FAILING_MAX = 16;

/**
 * Encodes a request for a report.
 * @param check the receiver of the request tests its links to these members. The end of a long list is left out.
 */
export function encodeRequest(check: readonly string[]): Uint8Array {
  const bytes = encodeText(JSON.stringify({ check }));
  return bytes.length <= ASK_BYTES_MAX ? bytes : encodeRequest(check.slice(0, check.length >> 1));
}

/** Returns the members to which this agent must test its links; an empty list for an invalid request. */
export function decodeRequest(bytes: Uint8Array): readonly string[] {
  const request = parseJson(bytes) as { check?: unknown } | null | undefined;
  const names = request?.check;
  return Array.isArray(names) ? names.filter((name) => typeof name === "string") : [];
}

/** Encodes a report for another agent. To save space, the encoded report leaves out the tags and copies of members, and the checks that pass steadily or may fail. */
export function encodeReport(report: AgentReport): Uint8Array {
  const members = report.members.map(({ copies: _, failedRuns: _runs, ...member }) => ({
    ...member,
    tags: {},
  }));
  const serviceChecks = report.serviceChecks && toldChecks(report.serviceChecks, report.writtenAtMs);
  return encodeWithin({ ...report, members, ...(serviceChecks !== undefined && { serviceChecks }) });
}

/** The checks that fail or flap, and then those that have just recovered. Such a host is no proof that a version works. */
function toldChecks(checks: readonly ServiceCheck[], nowMs: number): ServiceCheck[] {
  const counted = checks.filter(({ isExcused, isStarting }) => !isExcused || isStarting);
  const isBad = ({ status, falls = 0 }: ServiceCheck) => status === "failing" || falls > 0;
  const recovered = counted.filter((check) => !isBad(check) && hasJustPassed(check, nowMs));
  return [...counted.filter(isBad), ...recovered].slice(0, FAILING_MAX);
}

/**
 * Encodes a report. Removes the explanations of its checks, and then the first half of its long lists, until it fits.
 * The newest link tests, which a diagnosis needs, are at the end of their list.
 * @returns no bytes if the report never fits.
 */
function encodeWithin(report: AgentReport): Uint8Array {
  const bytes = encodeText(JSON.stringify(report));
  if (bytes.length <= ANSWER_BYTES_MAX) return bytes;
  if (report.serviceChecks?.some(({ explanation }) => explanation !== undefined)) {
    const serviceChecks = report.serviceChecks.map(({ explanation: _, ...check }) => check);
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

/** Decodes the report of another agent. @returns undefined if the bytes are not JSON. */
export function decodeReport(bytes: Uint8Array): AgentReport | undefined {
  const value = parseJson(bytes);
  return value === undefined ? undefined : repair(REPORT, value);
}

/** @returns undefined if the bytes are not JSON. */
export function parseJson(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(decodeText(bytes, 0, bytes.length));
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
