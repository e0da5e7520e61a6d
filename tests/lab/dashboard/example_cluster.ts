/** A cluster in memory, for tests of the HTTP server and of the dashboard: three sites, flapping and failed members. */
import type { Diagnosis, Finding } from "../../../lib/doctor/finding.ts";
import type { ClusterHistory, Incident } from "../../../lib/history/schema.ts";
import { clusterServices } from "../../../lib/report/services.ts";
import type { AgentReport, MemberReport } from "../../../lib/report/report.ts";
import type { ClusterSource, MemberCoordinate, SourceEvent } from "../../../lib/http/cluster_source.ts";
import { type ServiceCopy, tagsOf } from "../../../lib/base/service_copy.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import type { RolloutView } from "../../../lib/deploy/model/progress.ts";
import type { Deployed } from "../../../lib/deploy/model/inventory.ts";
import { RELEASE } from "../../../lib/version.ts";

const MINUTE_MS = 60_000;
const ROLES = ["web", "web", "web", "worker", "worker", "cache", "db"];
const SERVICES = ["web", "api", "db", "search", "mail", "thumbnails", "billing", "queue"];
/** The sites with their network coordinates in seconds. The distances between the sites are 82, 157 and 219 ms. */
const SITES = [
  { dc: "fra", vec: [0, 0, 0, 0, 0, 0, 0, 0] },
  { dc: "nyc", vec: [0.08, 0.012, 0, 0.01, 0, 0, 0, 0] },
  { dc: "sgp", vec: [-0.12, 0.1, 0.01, 0, 0.01, 0, 0, 0] },
];

/** The contents of a cluster. */
export interface Example {
  readonly report: AgentReport;
  readonly coordinates: readonly MemberCoordinate[];
  readonly diagnosis: Diagnosis;
}

/** @param size the number of members, 12 or more. @param nowMs the time of the report. */
export function exampleCluster(size: number, nowMs: number): Example {
  const random = new SeededRandom(7);
  const members = Array.from({ length: size }, (_, index) => exampleMember(index, size, nowMs, random));
  const self = members[0]!;
  return {
    report: {
      name: self.name,
      address: self.address,
      version: RELEASE,
      startedAtMs: nowMs - 9 * 24 * 60 * MINUTE_MS,
      writtenAtMs: nowMs,
      healthScore: 0,
      probeTimeoutMs: 500,
      aliveCount: members.filter(({ status }) => status === "alive").length,
      keys: ["3f1a9c0e"],
      encryption: { acceptsUnencrypted: false, sendsUnencrypted: false },
      standstills: [],
      undecryptable: [],
      nameConflicts: [],
      queues: { event: 0, intent: 0, query: 0 },
      handlers: [],
      members,
      checks: [],
    },
    coordinates: members.map(({ name }, index) => exampleCoordinate(name, index, random)),
    diagnosis: { writtenAtMs: nowMs, findings: [], links: {}, version: RELEASE },
  };
}

function exampleMember(index: number, size: number, nowMs: number, random: SeededRandom): MemberReport {
  const { dc } = SITES[index % 3]!;
  const role = ROLES[index % ROLES.length]!;
  const name = `${role}-${dc}-${String(index + 1).padStart(String(size).length, "0")}`;
  const isFlapping = index === 4;
  const hasFailed = index === 7 || index > 100 && index % 431 === 0;
  const hasLeft = index === 10 || index > 100 && index % 613 === 0;
  const failures = isFlapping ? 7 : hasFailed ? 1 : 0;
  const roundTripMs = [0.4, 82, 158][index % 3]! * (1 + random.uniform() / 10) + random.uniform() / 2;
  return {
    name,
    address: `10.${index % 3 + 1}.${index >> 8}.${index % 256}:7946`,
    seenFrom: "",
    status: hasFailed ? "failed" : hasLeft ? "left" : "alive",
    statusAtMs: nowMs - (isFlapping ? 2 : hasFailed ? 14 : 30 + random.below(12_000)) * MINUTE_MS,
    ...hasFailed && { reason: "web-fra-01 reported it, and nothing refuted that for 7.1 s" },
    tags: { dc, role, build: index % 5 === 0 ? "2026.12.2" : "2026.12.1" },
    protocol: 5,
    version: index % 6 === 5 ? "" : RELEASE,
    failures,
    returns: isFlapping ? 7 : 0,
    refutations: isFlapping ? 3 : 0,
    accusers: failures === 0 ? [] : [{ name: "web-fra-01", atMs: nowMs - 15 * MINUTE_MS }],
    roundTripMs,
    roundTripMaxMs: roundTripMs * 3,
    heardAtMs: nowMs - (hasFailed ? 15 * MINUTE_MS : 900),
    udpFailedAtMs: hasFailed ? nowMs - 15 * MINUTE_MS : 0,
    tcpFailedAtMs: hasFailed ? nowMs - 15 * MINUTE_MS : 0,
    tcpError: hasFailed ? "connect: connection refused" : "",
  };
}

/** Gives each member some of `count` services. Some copies fail, one member is drained, and no copy of the last passes. */
export function withServices(report: AgentReport, count: number): AgentReport {
  const names = Array.from(
    { length: count },
    (_, i) => SERVICES[i % SERVICES.length]! + (i < SERVICES.length ? "" : `-${i}`),
  );
  const members = report.members.map((member, index) => {
    const copies = names.flatMap((service, i): ServiceCopy[] => {
      const fails = i === count - 1 || index === 6 && i % 2 === 0;
      const state = index === 3 ? "drained" : fails ? "failing" : "passing";
      return (index + i) % Math.ceil(count / 2) === 0
        ? [{ service, value: `${8080 + i}`, state, weight: 100 }]
        : [];
    });
    return { ...member, copies, tags: { ...member.tags, ...Object.fromEntries(tagsOf(copies)) } };
  });
  return { ...report, members };
}

function exampleCoordinate(name: string, index: number, random: SeededRandom): MemberCoordinate {
  // One member has a slow connection to all others.
  const detour = index === 5 ? 0.07 : 0;
  const spread = () => (random.uniform() + random.uniform() + random.uniform() - 1.5) * 0.009;
  const vec = SITES[index % 3]!.vec.map((value, axis) => value + spread() + (axis === 1 ? -detour : 0));
  return { name, vec, height: 0.0002 + random.uniform() / 2000, adjustment: 0, error: 0.1 };
}

/** Two findings, as the doctor writes them. */
export function exampleFindings({ members }: AgentReport): readonly Finding[] {
  const failed = members[7]!;
  const flapping = members[4]!;
  return [
    {
      code: "udp-inbound-blocked",
      severity: "error",
      text: `${failed.name} receives no UDP packets on port 7946.`,
      evidence: [
        "6 of 6 members got no answer over UDP.",
        "6 of 6 members got an answer over TCP.",
        "Its own pings arrive at 5 members.",
      ],
      advice: `Allow inbound UDP to port 7946 in the firewall of ${failed.name}.`,
      members: [failed.name],
    },
    {
      code: "process-paused",
      severity: "warning",
      text: `The agent on ${flapping.name} paused 7 times in the last hour, for up to 12 s.`,
      evidence: ["Its clock jumped by 12 s.", "Four members suspected it within these periods."],
      advice: "Give the host more CPU time, or find what pauses it.",
      members: [flapping.name],
    },
  ];
}

/** The last failures, and a member that failed and returned 7 times within an hour, because it was paused. */
function exampleHistory({ name, members, startedAtMs, writtenAtMs }: AgentReport): ClusterHistory {
  const flapping = members[4]?.name;
  const beginMs = writtenAtMs - 44.2 * MINUTE_MS;
  const incident = (atMs: number, kind: Incident["kind"], about: string, seenBy = name, detail = "") => {
    return { atMs, kind, about, detail, seenBy: [seenBy], witnesses: 1 };
  };
  const incidents = members.filter(({ status }) => status === "failed").map((member) =>
    incident(member.statusAtMs, "failed", member.name)
  );
  for (
    let atMs = beginMs;
    flapping !== undefined && atMs < beginMs + 7 * 7 * MINUTE_MS;
    atMs += 7 * MINUTE_MS
  ) {
    incidents.push(
      incident(atMs, "failed", flapping),
      incident(atMs + MINUTE_MS / 5, "returned", flapping),
      incident(atMs + MINUTE_MS / 5, "paused", "", flapping, "12 s"),
    );
  }
  return {
    writtenAtMs,
    witnesses: [{ name, beginMs: startedAtMs, clockAheadMs: 0 }],
    silent: [],
    incidents: incidents.sort((a, b) => a.atMs - b.atMs),
  };
}

/** The example as a source for the HTTP server. Tests call `emit` to send an event. */
export class ExampleSource implements ClusterSource {
  /** Bounded: by the connections of a test. */
  readonly #watchers = new Map<(event: SourceEvent) => void, () => void>();

  constructor(readonly example: Example) {}

  emit(event: SourceEvent): void {
    for (const onEvent of this.#watchers.keys()) onEvent(event);
  }

  /** Ends the event streams, as an agent does that ends. */
  end(): void {
    for (const onEnd of [...this.#watchers.values()]) onEnd();
  }

  report = () => Promise.resolve(this.example.report);
  services = (name: string) => Promise.resolve(clusterServices(this.example.report, name));
  readiness = () => Promise.resolve("");
  diagnose = () => Promise.resolve(this.example.diagnosis);
  history = () => Promise.resolve(exampleHistory(this.example.report));
  coordinates = () => Promise.resolve(this.example.coordinates);
  keys = () => {
    const members = this.example.report.members.length;
    return Promise.resolve({ keys: [{ fingerprint: "3f1a9c0e", members, isPrimary: true }], members });
  };
  watch = (onEvent: (event: SourceEvent) => void, onEnd: () => void) => {
    this.#watchers.set(onEvent, onEnd);
    return Promise.resolve(() => void this.#watchers.delete(onEvent));
  };
  deployed = (): Promise<Deployed> =>
    Promise.resolve({ deployments: [], rollouts: [], down: [], silent: [], older: [], cut: [] });
  rollout = (): Promise<RolloutView> => Promise.reject(new Error("The rollout's leader has restarted"));
  previewRollback = () => Promise.resolve({ outcome: "possible" } as const);
  retained = { list: () => [], send: () => Promise.resolve(), delete: () => Promise.resolve(false) };
  sendEvent = () => Promise.resolve();
  sendQuery = () => Promise.resolve(() => {});
}
