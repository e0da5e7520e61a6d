/** Reports of agents with default values: all healthy. */
import type { AgentReport, LinkTest, MemberReport } from "../../../lib/report/report.ts";
import { RELEASE } from "../../../lib/version.ts";

/** The time of all reports. */
export const NOW_MS = 1_800_000_000_000;

/** The address of a member: `a` has 10.0.0.1, `b` has 10.0.0.2. Other names have 10.0.0.99. */
export function addressOf(name: string): string {
  const index = "abcdefghijklmnopqrstuvwxyz".indexOf(name);
  return `10.0.0.${index < 0 ? 99 : index + 1}:7946`;
}

export function fakeMemberReport(name: string, overrides: Partial<MemberReport> = {}): MemberReport {
  return {
    name,
    address: addressOf(name),
    seenFrom: "",
    status: "alive",
    statusAtMs: NOW_MS - 3_600_000,
    tags: {},
    protocol: 5,
    version: RELEASE,
    failures: 0,
    returns: 0,
    refutations: 0,
    accusers: [],
    roundTripMs: 0.5,
    roundTripMaxMs: 2,
    heardAtMs: NOW_MS - 500,
    udpFailedAtMs: 0,
    tcpFailedAtMs: 0,
    tcpError: "",
    ...overrides,
  };
}

export function fakeCheck(to: string, overrides: Partial<LinkTest> = {}): LinkTest {
  return {
    to,
    address: addressOf(to),
    atMs: NOW_MS - 1_000,
    udpMs: 0.5,
    udpBytes: 1_400,
    udpBytesMax: 1_400,
    tcpMs: 1,
    tcpError: "",
    ...overrides,
  };
}

export function fakeReport(name: string, overrides: Partial<AgentReport> = {}): AgentReport {
  return {
    name,
    address: addressOf(name),
    version: RELEASE,
    startedAtMs: NOW_MS - 7_200_000,
    writtenAtMs: NOW_MS,
    healthScore: 0,
    probeTimeoutMs: 500,
    aliveCount: 1,
    keys: [],
    standstills: [],
    undecryptable: [],
    nameConflicts: [],
    queues: {},
    handlers: [],
    members: [fakeMemberReport(name)],
    checks: [],
    ...overrides,
  };
}
