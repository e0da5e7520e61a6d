/** A fake cluster of two members. It records the events and queries that a test sends. */
import type {
  ClusterSource,
  KeyUse,
  MemberCoordinate,
  NewEvent,
  NewQuery,
  QueryResult,
  SourceEvent,
} from "../../../lib/http/cluster_source.ts";
import { repair } from "../../../lib/base/schema.ts";
import type { HistoryPeriod } from "../../../lib/agent/history/history_exchange.ts";
import type { Diagnosis } from "../../../lib/doctor/finding.ts";
import type { ClusterHistory } from "../../../lib/history/schema.ts";
import { servicesOf } from "../../../lib/report/services.ts";
import { type AgentReport, MEMBER, type MemberReport } from "../../../lib/report/report.ts";
import { RELEASE } from "../../../lib/version.ts";

export function fakeMemberReport(name: string, overrides: Partial<MemberReport> = {}): MemberReport {
  return {
    ...repair(MEMBER, {}),
    name,
    address: "127.0.33.1:7946",
    status: "alive",
    statusAtMs: 1,
    protocol: 5,
    ...overrides,
  };
}

export function fakeReport(overrides: Partial<AgentReport> = {}): AgentReport {
  return {
    name: "a",
    address: "127.0.33.1:7946",
    version: RELEASE,
    startedAtMs: 1,
    writtenAtMs: 2,
    healthScore: 0,
    probeTimeoutMs: 500,
    aliveCount: 1,
    keys: [],
    standstills: [],
    undecryptable: [],
    nameConflicts: [],
    queues: { events: 3 },
    handlers: [],
    members: [fakeMemberReport("a", { tags: { role: "web" } }), fakeMemberReport("b", { status: "failed" })],
    checks: [],
    ...overrides,
  };
}

export const NOTHING_DEPLOYED = { deployments: [], rollouts: [], down: [], silent: [], older: [], cut: [] };

export class FakeRetained {
  readonly #payloads = new Map<string, string>();
  list = () => Array.from(this.#payloads, ([name, payload]) => ({ name, payload, from: "a", atMs: 1 }));
  send = (name: string, payload: Uint8Array | null) =>
    Promise.resolve(void this.#payloads.set(name, btoa(String.fromCharCode(...payload ?? []))));
  delete = (name: string) => Promise.resolve(this.#payloads.delete(name));
}

export class FakeSource implements ClusterSource {
  current = fakeReport();
  reason = "";
  diagnoses = 0;
  readonly askedPeriods: HistoryPeriod[] = [];
  readonly sentEvents: NewEvent[] = [];
  readonly sentQueries: NewQuery[] = [];
  /** If set, sending fails with this error. */
  failure: Error | undefined;
  cancelled = 0;
  /** Called with the number of watchers when it changes. */
  onWatchers: (count: number) => void = () => {};
  readonly #watchers = new Set<{ onEvent(event: SourceEvent): void; onEnd(): void }>();
  answerQuery: (onResult: (result: QueryResult) => void) => void = () => {};

  services(name: string) {
    return Promise.resolve(servicesOf(this.current.members, name));
  }

  readonly rollout = () => Promise.resolve({ results: [] });
  readonly previewRollback = () => Promise.resolve({ outcome: "possible" });
  readonly deployed = () => Promise.resolve(NOTHING_DEPLOYED);
  readonly retained = new FakeRetained();

  emit(event: SourceEvent): void {
    for (const { onEvent } of this.#watchers) onEvent(event);
  }

  /** Simulates the end of the agent. */
  endWatching(): void {
    for (const { onEnd } of this.#watchers) onEnd();
  }

  report = (): Promise<AgentReport> => Promise.resolve(this.current);
  readiness = (): Promise<string> => Promise.resolve(this.reason);
  diagnose(all: boolean): Promise<Diagnosis> {
    this.diagnoses++;
    return Promise.resolve({
      writtenAtMs: this.diagnoses,
      findings: [],
      links: all ? { a: [] } : {},
      version: RELEASE,
    });
  }
  history(period: HistoryPeriod): Promise<ClusterHistory> {
    this.askedPeriods.push(period);
    const incident = {
      atMs: 5,
      kind: "failed",
      about: "b",
      detail: "",
      seenBy: ["a"],
      witnesses: 1,
    } as const;
    const witnesses = [{ name: "a", beginMs: 1, clockAheadMs: 0 }];
    return Promise.resolve({ writtenAtMs: 9, witnesses, silent: ["b"], incidents: [incident] });
  }
  coordinates(): Promise<MemberCoordinate[]> {
    return Promise.resolve([{ name: "a", vec: [0.001, 0], height: 0.00001, adjustment: 0, error: 1.5 }]);
  }
  keys = (): Promise<KeyUse> =>
    Promise.resolve({ keys: [{ fingerprint: "0123abcd", members: 2, isPrimary: true }], members: 2 });
  watch(onEvent: (event: SourceEvent) => void, onEnd: () => void): Promise<() => void> {
    const watcher = { onEvent, onEnd };
    this.#watchers.add(watcher);
    this.onWatchers(this.#watchers.size);
    return Promise.resolve(() => {
      this.#watchers.delete(watcher);
      this.onWatchers(this.#watchers.size);
    });
  }
  sendEvent(event: NewEvent): Promise<void> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    this.sentEvents.push(event);
    return Promise.resolve();
  }
  sendQuery(query: NewQuery, onResult: (result: QueryResult) => void): Promise<() => void> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    this.sentQueries.push(query);
    this.answerQuery(onResult);
    return Promise.resolve(() => void this.cancelled++);
  }
}
