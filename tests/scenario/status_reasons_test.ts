/** Why a member has its status, from what happens in a cluster to the text in the report and in the history. */
import { equal, match, ok } from "../support/assert.ts";
import { reasonText } from "../../lib/report/reason_text.ts";
import { MEMBER_STATUS_NAMES } from "../../lib/serf/members/member.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";

function formed(): SerfCluster {
  const cluster = new SerfCluster({ seed: 1, size: 5 });
  cluster.formAtOnce();
  cluster.runFor(5_000);
  return cluster;
}

/** Waits until the first four members list n4 with this status. @returns the reason that each of them gives. */
function reasonsOf(cluster: SerfCluster, status: string): string[] {
  const observers = cluster.nodes.slice(0, 4);
  ok(cluster.runUntil(() => observers.every(({ life }) => life.sight("n4") === status), 60_000), status);
  return observers.map(({ life }) => {
    const member = life.serf.member("n4")!;
    return reasonText(MEMBER_STATUS_NAMES[member.status], member.reason);
  });
}

Deno.test("reasons: when a silent member fails, the reason names the member whose probe got no answer", () => {
  const cluster = formed();
  cluster.partition([[4], [0, 1, 2, 3]]);
  const reasons = reasonsOf(cluster, "failed");
  const askers = reasons.flatMap((reason, i) =>
    reason.startsWith(`n${i} got no answer from it`) ? [`n${i}`] : []
  );
  ok(askers.length > 0 && askers.length < 4, reasons.join("\n"));
  const form = `^(${
    askers.join("|")
  }) (got no answer from|reported) it, and nothing refuted that for [3-9]\\.\\d s$`;
  for (const reason of reasons) match(reason, new RegExp(form));

  cluster.node(1).life.serf.forceLeave("n4", false, () => {});
  const [other, operator] = reasonsOf(cluster, "left");
  equal(operator, "n1 was told to announce the leave");
  equal(other, "a leave message arrived, from the member or from a force-leave");
});

Deno.test("reasons: a crash is explained by refused connections, while a return and a graceful leave have no reason", () => {
  const cluster = formed();
  const member = cluster.node(4);
  member.crash();
  for (const reason of reasonsOf(cluster, "failed")) {
    equal(reason, "its host refused connections, so its process had ended");
  }
  member.start();
  cluster.join(member, cluster.node(0));
  equal(reasonsOf(cluster, "alive").join(""), "");
  cluster.runFor(2_000);
  cluster.leave(member);
  equal(reasonsOf(cluster, "left").join(""), "", "its own leave needs no explanation");
});

Deno.test("reasons: if a member is forced to leave just after a crash, the reason mentions the leave and the failure", () => {
  const cluster = formed();
  cluster.node(4).crash();
  cluster.node(0).life.serf.forceLeave("n4", false, () => {});
  for (const reason of reasonsOf(cluster, "left")) match(reason, /^it was leaving when \w/);
});

Deno.test("reasons: a long name is truncated at a character boundary, so that the rest of the reason fits", () => {
  const text = reasonText("failed", { kind: "reported", by: "\u{1f4a5}".repeat(128), unrefutedMs: 6_000 });
  ok(text.isWellFormed() && text.length <= 256, text);
  match(text, /\.\.\. reported it, and nothing refuted that for 6\.0 s$/);
});
