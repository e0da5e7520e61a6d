/** Implements `ClusterSource` for the `serf ui` HTTP server by calling an agent over RPC. */
import { ipText, joinHostPort } from "../base/address.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { encodeBase64 } from "../base/go_base64.ts";
import type { Clock } from "../base/ports.ts";
import type { HistoryPeriod } from "../agent/history/history_exchange.ts";
import type { Diagnosis } from "../doctor/finding.ts";
import type { ClusterHistory } from "../history/schema.ts";
import type { AgentReport } from "../report/report.ts";
import { clusterServices, type Services } from "../report/services.ts";
import type { EventRecord, RpcClient } from "../rpc/rpc_client.ts";
import { isUnsupported } from "../rpc/rpc_error.ts";
import type {
  ClusterSource,
  KeyUse,
  MemberCoordinate,
  NewEvent,
  NewQuery,
  QueryResult,
  SourceEvent,
} from "./cluster_source.ts";
import { HttpError } from "./http_error.ts";
import { keyUse } from "./key_use.ts";
import { readinessOf } from "./readiness.ts";
import { Capability, capabilityOf } from "../deploy/model/capability.ts";
import type { Deployed } from "../deploy/model/inventory.ts";

const NS_PER_MS = 1_000_000;

/** Creates reports and diagnoses for HashiCorp's agents, which cannot create them. `wallMs` is the current time. */
export interface ForeignAgent {
  report(client: RpcClient, wallMs: number): Promise<AgentReport>;
  diagnose(client: RpcClient, wallMs: number): Promise<Diagnosis>;
}

/** Optional agent features. HashiCorp's agents support neither, and our early versions support only reports. */
type Ability = "reports" | "history";

/** Missing features are tracked per connection, because the next connection may reach a different agent. */
interface Connection {
  readonly client: RpcClient;
  readonly lacks: readonly Ability[];
}

/** Calls an agent over RPC. Connects on the first request, and reconnects on demand if the connection closes. */
export class RpcSource implements ClusterSource {
  readonly #connect: () => Promise<RpcClient>;
  readonly #clock: Pick<Clock, "wallMs">;
  readonly #foreign: ForeignAgent;
  #connection: Promise<Connection> | undefined;

  /** @param connect opens a new connection to the agent, see {@linkcode RpcClient.connect}. */
  constructor(connect: () => Promise<RpcClient>, clock: Pick<Clock, "wallMs">, foreign: ForeignAgent) {
    this.#connect = connect;
    this.#clock = clock;
    this.#foreign = foreign;
  }

  close(): void {
    this.#connection?.then(({ client }) => client.close(), () => {});
  }

  report(): Promise<AgentReport> {
    return this.#ask("reports", (client) => client.report(), this.#foreign.report);
  }

  async services(name: string): Promise<Services> {
    const report = await this.report();
    return name !== "" && hasCopies(report.members)
      ? await (await this.#client()).services(name)
      : clusterServices(report, name);
  }

  /** Checks the agent's version first, because an older agent would close the connection on this command. */
  async deployed(name: string, withHistory: boolean): Promise<Deployed> {
    const { deployed } = await this.report();
    if (capabilityOf({ deployed }) < Capability.records) {
      throw new HttpError(
        501,
        "This agent is older than 1.4.0. Upgrade it, or connect to a newer agent.",
      );
    }
    return await (await this.#client()).ask("deployed", { name, withHistory });
  }

  readonly retained: ClusterSource["retained"] = {
    list: async () => (await this.#newerClient()).retained(),
    send: async (name, payload) => (await this.#newerClient()).retain(name, payload),
    delete: async (name) => (await this.#newerClient()).deleteRetained(name),
  };

  /**
   * Returns the client if the agent is at least version 1.3.0. An unknown command would make an older agent disconnect.
   */
  async #newerClient(): Promise<RpcClient> {
    if (hasCopies((await this.report()).members)) return await this.#client();
    throw new HttpError(
      501,
      "This agent is older than 1.3.0. Upgrade it, or connect to a newer agent.",
    );
  }

  async readiness(): Promise<string> {
    const stats = await (await this.#client()).stats();
    return readinessOf(Object.fromEntries(stats.get("serf") ?? []));
  }

  diagnose(all: boolean): Promise<Diagnosis> {
    return this.#ask("reports", (client) => client.diagnose(all), this.#foreign.diagnose);
  }

  history(period: HistoryPeriod): Promise<ClusterHistory> {
    return this.#ask("history", (client) => client.history(period), () => {
      throw new HttpError(
        501,
        "This agent keeps no history. Upgrade it, or connect to a newer agent.",
      );
    });
  }

  async coordinates(): Promise<readonly MemberCoordinate[]> {
    const client = await this.#client();
    const members = await client.members();
    const found = await Promise.all(members.map(async ({ name }) => {
      const known = await client.coordinate(name);
      return known === undefined ? [] : [{ name, ...known, vec: [...known.vec] }];
    }));
    return found.flat();
  }

  async keys(): Promise<KeyUse> {
    return keyUse(await this.report(), async () => (await this.#client()).listKeys());
  }

  async watch(onEvent: (event: SourceEvent) => void, onEnd: () => void): Promise<() => void> {
    const client = await this.#client();
    const seq = await client.stream("*", (record) => onEvent(clusterEvent(record, this.#clock.wallMs())));
    void client.closed.then(onEnd);
    return () => void client.stop(seq).catch(() => {});
  }

  async sendEvent(event: NewEvent): Promise<void> {
    await (await this.#client()).event(event);
  }

  /** Sends a query. The returned function does nothing, because RPC has no command that ends a query early. */
  async sendQuery(query: NewQuery, onResult: (result: QueryResult) => void): Promise<() => void> {
    const { name, payload, nodes, tags, timeoutMs } = query;
    const request = { name, payload, filterNodes: nodes, filterTags: tags, requestAck: true, relayFactor: 0 };
    const client = await this.#client();
    await client.query(
      request,
      BigInt(Math.round(timeoutMs * NS_PER_MS)),
      ({ type, from, payload, lost }) => {
        if (type === "done") onResult({ type, from: "", payload: NO_BYTES, ...lost && { lost } });
        else if (type === "ack" || type === "response") onResult({ type, from, payload });
      },
    );
    return () => {};
  }

  /** Calls `ask` if the agent supports the feature, and falls back to `instead` otherwise. */
  async #ask<T>(
    ability: Ability,
    ask: (client: RpcClient) => Promise<T>,
    instead: (client: RpcClient, wallMs: number) => Promise<T>,
  ): Promise<T> {
    const connection = this.#connected();
    const { client, lacks } = await connection;
    if (lacks.includes(ability)) return instead(client, this.#clock.wallMs());
    try {
      return await ask(client);
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      // The agent disconnects after an unknown command. Reconnect now, and mark the feature as missing for the new
      // connection only.
      if (this.#connection === connection || this.#connection === undefined) {
        this.#open(ability === "reports" ? ["reports", "history"] : [...lacks, ability]);
      }
      client.close();
      return await this.#ask(ability, ask, instead);
    }
  }

  async #client(): Promise<RpcClient> {
    return (await this.#connected()).client;
  }

  #connected(): Promise<Connection> {
    return this.#connection ?? this.#open([]);
  }

  #open(lacks: readonly Ability[]): Promise<Connection> {
    const connection = this.#connect().then(async (client) => {
      await client.accepted;
      return { client, lacks };
    });
    const forget = () => {
      if (this.#connection === connection) this.#connection = undefined;
    };
    connection.then(({ client }) => client.closed.then(forget), forget);
    this.#connection = connection;
    return connection;
  }
}

/** Converts an event record from the `stream` RPC command. */
function clusterEvent(record: EventRecord, atMs: number): SourceEvent {
  const type = record.get("Event");
  if (type === "user" || type === "query") {
    return {
      atMs,
      event: type,
      name: record.get("Name") as string,
      payload: encodeBase64((record.get("Payload") as Uint8Array | null) ?? NO_BYTES),
      lTime: Number(record.get("LTime")),
    };
  }
  const members = (record.get("Members") as readonly EventRecord[]).map((member) => ({
    name: member.get("Name") as string,
    address: joinHostPort(ipText(member.get("Addr") as Uint8Array), member.get("Port") as number),
    tags: Object.fromEntries((member.get("Tags") ?? []) as ReadonlyMap<string, string>),
  }));
  return { atMs, event: type as "member-join", members };
}

/** True if the report includes service copies, which agents report only from version 1.3.0 on. */
function hasCopies(members: AgentReport["members"]): boolean {
  return members.some(({ copies }) => copies !== undefined);
}
