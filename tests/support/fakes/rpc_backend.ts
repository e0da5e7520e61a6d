/** An agent that records its calls. */
import { decodeGoBase64 } from "../../../lib/base/go_base64.ts";
import { JoinError } from "../../../lib/base/errors.ts";
import { NO_METRICS } from "../../../lib/base/metrics.ts";
import { type Clock, type Logger, LogLevel } from "../../../lib/base/ports.ts";
import type { Timer } from "../../../lib/base/timer_heap.ts";
import { formatLogLine } from "../../../lib/agent/log/log_format.ts";
import { LogRing } from "../../../lib/agent/log/log_ring.ts";
import type { ClusterHistory } from "../../../lib/history/schema.ts";
import type { HistoryPeriod } from "../../../lib/agent/history/history_exchange.ts";
import type { Coordinate } from "../../../lib/coordinate/coordinate.ts";
import type { Diagnosis } from "../../../lib/doctor/finding.ts";
import type { AgentReport } from "../../../lib/report/report.ts";
import type { RpcBackend } from "../../../lib/rpc/rpc_backend.ts";
import type { SerfEvent } from "../../../lib/serf/events.ts";
import type { KeyResult } from "../../../lib/serf/keys/key_manager.ts";
import { type ListedMember, MemberStatus } from "../../../lib/serf/members/member.ts";
import type { QuerySink, RunningQuery } from "../../../lib/serf/queries/query_collector.ts";
import type { QueryParams } from "../../../lib/serf/queries/query_sender.ts";
import { RELEASE } from "../../../lib/version.ts";
import { fakeReport } from "./reports.ts";
import { FakeRetained, NOTHING_DEPLOYED } from "./http_source.ts";

/** The time of all log lines: 2026/11/23 03:44:02. */
const WALL_MS = new Date(2026, 10, 23, 3, 44, 2).getTime();

/** A member with default values. */
export function fakeMember(name: string, overrides: Partial<ListedMember> = {}): ListedMember {
  return {
    name,
    ip: Uint8Array.of(127, 0, 20, 1),
    port: 0xb4e1,
    tags: new Map(),
    status: MemberStatus.alive,
    versions: { pMin: 1, pMax: 5, pCur: 2, dMin: 2, dMax: 5, dCur: 5 },
    revision: 1,
    ...overrides,
  };
}

/** A clock that a test sets. */
export class FakeClock implements Clock {
  now = 1000;
  readonly timers = new Set<Timer>();
  nowMs = () => this.now;
  wallMs = () => this.now;
  arm(timer: Timer, _delayMs: number): void {
    this.timers.add(timer);
  }
  disarm(timer: Timer): void {
    this.timers.delete(timer);
  }
  /** Fires all armed timers. */
  expire(): void {
    for (const timer of [...this.timers]) {
      this.timers.delete(timer);
      timer.onTimer();
    }
  }
}

export class FakeBackend implements RpcBackend {
  list: ListedMember[] = [fakeMember("x", { tags: new Map([["role", "web"], ["dc", "east"]]) })];
  readonly calls: unknown[][] = [];
  /** All log lines of any level. */
  readonly lines: string[] = [];
  readonly logRing = new LogRing();
  readonly metrics = NO_METRICS;
  readonly serf = { events: { senderOf: () => "" }, member: () => undefined };
  readonly losses = { onGap: () => () => {}, onStreamDrop: () => {} };
  readonly logger: Logger = {
    enabled: () => true,
    log: (level, text) => this.log(level, text),
  };
  /** Asynchronous calls wait for this promise. */
  gate: Promise<void> = Promise.resolve();
  /** If set, calls fail with this error. */
  failure: Error | undefined;
  coordinates = new Map<string, Coordinate>();
  agentReport = fakeReport("x");
  statistics: Record<string, Record<string, string>> = { agent: { name: "x" }, event_handlers: {} };
  /** The result of each request about keys. */
  keyResult: KeyResult = {
    messages: new Map(),
    keys: new Map(),
    nodeCount: 1,
    errorCount: 0,
    responseCount: 1,
    error: "",
  };
  readonly keys = {
    install: (key: string, done: (result: KeyResult) => void) => this.#keysCalled(done, "install", key),
    use: (key: string, done: (result: KeyResult) => void) => this.#keysCalled(done, "use", key),
    remove: (key: string, done: (result: KeyResult) => void) => this.#keysCalled(done, "remove", key),
    list: (done: (result: KeyResult) => void) => this.#keysCalled(done, "list"),
  };
  readonly invitation = () => ({ key: "AAEC", profile: "lan", label: "", addresses: ["127.0.0.1:7946"] });
  /** The sinks of all queries, in order. */
  readonly querySinks: QuerySink[] = [];
  #listeners = new Set<(event: SerfEvent) => void>();

  get listenerCount(): number {
    return this.#listeners.size;
  }

  log(level: LogLevel, text: string): void {
    this.lines.push(formatLogLine(WALL_MS, level, text));
    this.logRing.push(WALL_MS, level, text);
  }

  emit(event: SerfEvent): void {
    for (const listener of this.#listeners) listener(event);
  }

  members(): readonly ListedMember[] {
    return this.list;
  }
  async join(addresses: readonly string[], replay: boolean): Promise<number> {
    await this.#called("join", [...addresses], replay);
    if (addresses[0] === "nowhere") {
      throw new JoinError([{ text: "Failed to join nowhere: no", cause: new Error("no") }]);
    }
    return addresses.length;
  }
  leave(): Promise<void> {
    return this.#called("leave");
  }
  forceLeave(node: string, prune: boolean): Promise<void> {
    return this.#called("forceLeave", node, prune);
  }
  setTags(set: ReadonlyMap<string, string>, remove: readonly string[]): Promise<void> {
    return this.#called("setTags", new Map(set), [...remove]);
  }
  readonly hostServices = { drain: (isOn: boolean) => this.#called("drain", isOn).then(() => []) };
  async reload() {
    await this.#called("reload");
    return { faults: [], notes: [] };
  }
  stats() {
    return this.statistics;
  }
  deployed = () => Promise.resolve(NOTHING_DEPLOYED);

  readonly deployments = {
    plan: () => Promise.reject(new Error("no members")),
    rollout: () => Promise.resolve(undefined),
    survey: () =>
      Promise.resolve({
        log: () => Promise.reject(new Error("no run")),
        watch: () => Promise.reject(new Error("no leader")),
        stop: () => Promise.resolve({ leaders: [], killed: [], silent: [], older: [] }),
      }),
    retained: new FakeRetained(),
  };

  services() {
    return Promise.resolve({ services: [], unreported: [] });
  }

  report(): Promise<AgentReport> {
    return Promise.resolve(this.agentReport);
  }
  async findHistory(period: HistoryPeriod): Promise<ClusterHistory> {
    await this.#called("history", period);
    return { writtenAtMs: 0, witnesses: [], silent: [], incidents: [] };
  }

  async diagnose(all: boolean): Promise<Diagnosis> {
    await this.#called("diagnose", all);
    return { writtenAtMs: 1, findings: [], links: {}, version: RELEASE };
  }
  coordinateOf(node: string): Coordinate | undefined {
    return this.coordinates.get(node);
  }
  userEvent(name: string, payload: Uint8Array | null, coalesce: boolean, done: () => void): void {
    this.calls.push(["userEvent", name, payload?.slice() ?? null, coalesce]);
    if (this.failure !== undefined) throw this.failure;
    done();
  }
  query(name: string, payload: Uint8Array | null, params: QueryParams, sink: QuerySink): RunningQuery {
    this.calls.push(["query", name, payload?.slice() ?? null, params]);
    if (this.failure !== undefined) throw this.failure;
    this.querySinks.push(sink);
    return { cancel: () => void this.calls.push(["cancel", name]) };
  }
  onEvent(listener: (event: SerfEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
  shutdown(): void {
    this.calls.push(["shutdown"]);
  }

  #keysCalled(done: (result: KeyResult) => void, what: string, key?: string): void {
    if (key !== undefined) decodeGoBase64(key);
    this.calls.push(key === undefined ? [what] : [what, key]);
    if (this.failure !== undefined) throw this.failure;
    void this.gate.then(() => done(this.keyResult));
  }

  async #called(...call: unknown[]): Promise<void> {
    this.calls.push(call);
    await this.gate;
    if (this.failure !== undefined) throw this.failure;
  }
}
