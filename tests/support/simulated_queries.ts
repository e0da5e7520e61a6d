/** Sends queries in simulated clusters, for tests. */
import { equal, ok } from "./assert.ts";
import { encodeText } from "../../lib/base/byte_text.ts";
import { QUERY_DEFAULTS, type QueryParams } from "../../lib/serf/queries/query_sender.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import type { SerfLife, SerfLifeOptions } from "../../lib/sim/serf_life.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";
import { decodeText } from "../../lib/wire/text.ts";

type Node = SimNode<SerfLife>;

export const payloadText = (bytes: Uint8Array | null) =>
  bytes === null ? "" : decodeText(bytes, 0, bytes.length);

/** Creates a simulated cluster in which all members know each other. */
export function formed(seed: number, size: number, choose?: (node: Node) => SerfLifeOptions): SerfCluster {
  const cluster = new SerfCluster({ seed, size }, choose);
  cluster.form();
  cluster.runFor(3000);
  return cluster;
}

/** What the sender of a query has received. */
export interface QueryResult {
  readonly acks: string[];
  readonly answers: Record<string, string>;
  asked: readonly string[] | undefined;
  readonly declined: string[];
  /** The members whose responses were lost, with the reasons. Undefined if there is none. */
  lost?: Record<string, string>;
  /** Milliseconds from the start to the end of the query; -1 while the query runs. */
  tookMs: number;
}

/** Sends a query. @returns the result, which changes until the query has ended. */
export function sendQuery(
  cluster: SerfCluster,
  node: Node,
  params: Partial<QueryParams> = {},
  name = "load",
  payload: Uint8Array = encodeText("how much"),
): QueryResult {
  const result: QueryResult = { acks: [], answers: {}, asked: undefined, declined: [], tookMs: -1 };
  const startMs = cluster.world.clock.nowMs();
  node.life.serf.query(name, payload, { ...QUERY_DEFAULTS, ...params }, {
    onAck: (from) => result.acks.push(from),
    onResponse: (from, payload) => result.answers[from] = payloadText(payload),
    onAsked: (names) => result.asked = names,
    onDecline: (from) => result.declined.push(from),
    onDone: (lost) => {
      result.tookMs = cluster.world.clock.nowMs() - startMs;
      if (lost !== undefined) result.lost = Object.fromEntries(lost);
    },
  });
  equal(result.tookMs, -1);
  return result;
}

/** Sends a query, and runs the simulation until the query has ended. @returns the result. */
export function ask(cluster: SerfCluster, node: Node, params: Partial<QueryParams> = {}, name = "load") {
  const result = sendQuery(cluster, node, params, name);
  ok(cluster.runUntil(() => result.tookMs >= 0, 60_000));
  result.acks.sort();
  return result;
}

/**
 * Options for a member with the tag `role`. The member answers each query with the member's name and the query's
 * payload.
 */
export const answering = ({ name }: Node): SerfLifeOptions => ({
  options: { tags: new Map([["role", name < "n3" ? "database" : "web"]]) },
  onQuery: (query) => query.respond(encodeText(`${name}: ${payloadText(query.payload)}`)),
});
