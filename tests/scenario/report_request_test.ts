/** Report requests between simulated members: Serf.ask(). */
import { equal, throws } from "../support/assert.ts";
import { Keyring } from "../../lib/memberlist/network/keyring.ts";
import { CutKind } from "../../lib/sim/faults.ts";
import type { SerfLife } from "../../lib/sim/serf_life.ts";
import type { SimCluster } from "../../lib/sim/sim_cluster.ts";
import { decodeText, encodeText } from "../../lib/wire/text.ts";
import { formedCluster } from "../support/serf_world.ts";

const KEY = new Uint8Array(32).fill(7);

/** Three members. All except n2 answer a request with their name and the text of the request. */
function reportingCluster(isEncrypted = false): SimCluster<SerfLife> {
  return formedCluster(3, ({ name }) => ({
    keyring: isEncrypted ? new Keyring([KEY]) : undefined,
    onReportRequest: name === "n2"
      ? undefined
      : (request) => encodeText(`${name}: ${decodeText(request, 0, request.length)}`),
  }));
}

/** @returns the answer of `name` to n0, "no report", or the text of the error. */
function ask(cluster: SimCluster<SerfLife>, name: string): string {
  const results: string[] = [];
  cluster.node(0).life.serf.ask(name, encodeText("state?"), 1_000, (error, answer) => {
    const text = answer === undefined ? "no report" : decodeText(answer, 0, answer.length);
    results.push(error?.message ?? text);
  });
  equal(results.length, 0, "the callback is called later");
  cluster.runFor(2_000);
  equal(results.length, 1);
  return results[0]!;
}

Deno.test("cluster: a member answers a report request, even when the cluster is encrypted", () => {
  for (const isEncrypted of [false, true]) equal(ask(reportingCluster(isEncrypted), "n1"), "n1: state?");
});

Deno.test("cluster: a member that does not support reports answers a request without a report", () => {
  equal(ask(reportingCluster(), "n2"), "no report");
});

Deno.test("cluster: a report request needs no UDP, and fails without TCP", () => {
  const cluster = reportingCluster();
  const [from, to] = [cluster.node(0).host, cluster.node(1).host];
  cluster.world.faults.cut(from, to, CutKind.datagrams);
  equal(ask(cluster, "n1"), "n1: state?");
  cluster.world.faults.cut(from, to, CutKind.connections);
  equal(ask(cluster, "n1"), "dial tcp 10.0.0.2:7946: connect: connection refused");
});

Deno.test("Serf.ask() refuses unknown members and requests of a wrong length", () => {
  const { serf } = reportingCluster().node(0).life;
  const ask = (name: string, bytes: number) => () => serf.ask(name, new Uint8Array(bytes), 1_000, () => {});
  throws(ask("x", 1), { name: "StateError", message: "There is no member x" });
  for (const bytes of [0, 4097]) throws(ask("n1", bytes), { name: "SizeLimitError" });
});
