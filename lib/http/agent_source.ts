/**
 * Implements `ClusterSource` for the agent's built-in HTTP server by calling the agent directly, in the same process.
 */
import { encodeBase64 } from "../base/base64.ts";
import { FilterCheck } from "../support/regex/filter_check.ts";
import { ListPacer } from "../support/list_pacer.ts";
import { ipText, joinHostPort } from "../base/address.ts";
import { NO_BYTES } from "../base/bytes.ts";
import type { Clock } from "../base/ports.ts";
import { keyUse } from "./key_use.ts";
import type { HistoryPeriod } from "../agent/history/history_exchange.ts";
import type { Diagnosis } from "../doctor/finding.ts";
import type { ClusterHistory } from "../history/schema.ts";
import type { AgentReport, Overview } from "../report/report.ts";
import type { Services } from "../report/services.ts";
import type { RpcBackend } from "../rpc/rpc_backend.ts";
import type { SerfEvent } from "../serf/events.ts";
import type { KeyResult } from "../serf/keys/key_manager.ts";
import type {
  ClusterSource,
  KeyUse,
  MemberCoordinate,
  NewEvent,
  NewQuery,
  QueryResult,
  SourceEvent,
} from "./cluster_source.ts";
import { readinessOf } from "./readiness.ts";
import { previewRollback } from "../agent/diagnosis/rollback_preview.ts";
import type { RollbackPreview } from "../report/deployments.ts";
import type { RolloutView } from "../deploy/model/progress.ts";
import type { Deployed } from "../deploy/model/inventory.ts";

/** The part of the agent that the HTTP server uses. */
export type HttpBackend = Pick<
  RpcBackend,
  | "report"
  | "overview"
  | "services"
  | "deployed"
  | "deployments"
  | "diagnose"
  | "findHistory"
  | "members"
  | "stats"
  | "coordinateOf"
  | "onEvent"
  | "userEvent"
  | "query"
  | "keys"
>;

type SourceClock = Pick<Clock, "nowMs" | "wallMs" | "arm">;

export class AgentSource implements ClusterSource {
  readonly #agent: HttpBackend;
  readonly #clock: SourceClock;
  readonly #isJoining: () => boolean;
  readonly #expressions: FilterCheck;
  readonly #pacer: ListPacer;

  /** @param isJoining true while the agent tries to join its cluster for the first time. */
  constructor(agent: HttpBackend, clock: SourceClock, isJoining: () => boolean) {
    this.#agent = agent;
    this.#clock = clock;
    this.#isJoining = isJoining;
    this.#expressions = new FilterCheck(clock);
    this.#pacer = new ListPacer(clock);
  }

  deployed(name: string, withHistory: boolean): Promise<Deployed> {
    return this.#agent.deployed(name, withHistory);
  }

  async rollout(leader: string, id: number, known: number): Promise<RolloutView> {
    return await (await this.#agent.deployments.survey()).watch(leader, id, known);
  }

  previewRollback(name: string): Promise<RollbackPreview> {
    return previewRollback(this.#agent.deployments, name);
  }

  get retained(): ClusterSource["retained"] {
    return this.#agent.deployments.retained;
  }

  report(member?: string): Promise<AgentReport> {
    return this.#agent.report(member);
  }

  overview(): Promise<Overview> {
    return this.#agent.overview();
  }

  services(name: string): Promise<Services> {
    return this.#agent.services(name);
  }

  // deno-lint-ignore require-await
  async readiness(): Promise<string> {
    if (this.#isJoining()) return "The agent has not joined its cluster yet.";
    return readinessOf(this.#agent.stats()["serf"]);
  }

  diagnose(all: boolean, options?: { readonly forGuest?: boolean }): Promise<Diagnosis> {
    return this.#agent.diagnose(all, options);
  }

  history(period: HistoryPeriod): Promise<ClusterHistory> {
    return this.#agent.findHistory(period);
  }

  coordinates(): Promise<readonly MemberCoordinate[]> {
    return this.#pacer.run(() =>
      this.#agent.members().flatMap(({ name }) => {
        const known = this.#agent.coordinateOf(name);
        return known === undefined ? [] : [{ name, ...known, vec: [...known.vec] }];
      })
    );
  }

  async keys(): Promise<KeyUse> {
    const list = () => new Promise<KeyResult>((resolve) => this.#agent.keys.list(resolve));
    return keyUse(await this.report(), list);
  }

  // deno-lint-ignore require-await
  async watch(onEvent: (event: SourceEvent) => void): Promise<() => void> {
    return this.#agent.onEvent((event) => onEvent(clusterEvent(event, this.#clock.wallMs())));
  }

  sendEvent({ name, payload, coalesce }: NewEvent): Promise<void> {
    return new Promise((resolve) => this.#agent.userEvent(name, nullIfEmpty(payload), coalesce, resolve));
  }

  async sendQuery(query: NewQuery, onResult: (result: QueryResult) => void): Promise<() => void> {
    const { name, payload, nodes, tags, timeoutMs } = query;
    await this.#expressions.check(tags);
    const params = { filterNodes: nodes, filterTags: tags, requestAck: true, relayFactor: 0, timeoutMs };
    const running = this.#agent.query(name, nullIfEmpty(payload), params, {
      onAck: (from) => onResult({ type: "ack", from, payload: NO_BYTES }),
      onResponse: (from, payload) => onResult({ type: "response", from, payload }),
      onDone: (lost) => onResult({ type: "done", from: "", payload: NO_BYTES, ...lost && { lost } }),
    });
    return () => running.cancel();
  }
}

/** Returns null for an empty payload, so that it is encoded as nil. HashiCorp's agents do the same. */
function nullIfEmpty(payload: Uint8Array): Uint8Array | null {
  return payload.length === 0 ? null : payload;
}

function clusterEvent(event: SerfEvent, atMs: number): SourceEvent {
  if (event.type === "user" || event.type === "query") {
    const { type, name, payload, lTime } = event;
    return { atMs, event: type, name, payload: encodeBase64(payload ?? NO_BYTES), lTime: Number(lTime) };
  }
  const members = event.members.map(({ name, ip, port, tags }) => ({
    name,
    address: joinHostPort(ipText(ip), port),
    tags: Object.fromEntries(tags),
  }));
  return { atMs, event: event.type, members };
}
