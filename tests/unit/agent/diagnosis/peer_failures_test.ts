/** A new agent counts the failed members that only its peers list, or says that its counts are incomplete. */
import { PeerFailures } from "../../../../lib/agent/diagnosis/peer_failures.ts";
import { decodeReport, encodeReport } from "../../../../lib/agent/diagnosis/report_exchange.ts";
import { Reporter } from "../../../../lib/agent/diagnosis/reporter.ts";
import { summaryOf } from "../../../../lib/cli/diagnostics/status_text.ts";
import { uncheckedAgents } from "../../../../lib/doctor/unchecked.ts";
import { serviceMetrics } from "../../../../lib/http/check_metrics.ts";
import { clusterServices } from "../../../../lib/report/services.ts";
import { MemberStatus } from "../../../../lib/serf/members/member.ts";
import { deepEqual, equal, match, ok } from "../../../support/assert.ts";
import { fakeReport } from "../../../support/fakes/reports.ts";
import { reportingCluster } from "../../../support/reporting_cluster.ts";

const HOUR_MS = 3_600_000;

/** The answer of an agent that lists the failed members m0, m1 and so on. Returns the clock too. */
function answerWith(count: number, tags: Record<string, string> = {}) {
  const { cluster } = reportingCluster(1, 1);
  const { clock } = cluster.world;
  const { serf, history } = cluster.node(0).life;
  const { address, versions } = serf.localMember();
  const failed = Array.from({ length: count }, (_, i) => ({
    name: `m${i}`,
    address,
    versions,
    status: MemberStatus.failed,
    tags: new Map(Object.entries({ web: "80", ...tags })),
    goneMs: clock.nowMs(),
  }));
  serf.members = () => failed;
  const reporter = new Reporter({ clock, serf, history, handlers: { reports: () => [] }, snapshotPath: "" });
  const answer = decodeReport(reporter.answer([]))!;
  delete serf.members;
  return { cluster, failed, answer };
}

/** An agent that has received the answer. It keeps members with `role=pod` for a minute. */
function receiver({ cluster, answer }: ReturnType<typeof answerWith>, own = []): PeerFailures {
  const members = [{ name: "peer", status: MemberStatus.alive }, ...own];
  const failures = new PeerFailures({
    members: () => members,
    member: (name) => members.find((member) => member.name === name),
    memberlist: { aliveCount: 2 },
    reconnectTimeoutMs: (tags) => tags.get("role") === "pod" ? 60_000 : HOUR_MS,
  }, cluster.world.clock);
  failures.onReport("peer", answer);
  return failures;
}

Deno.test("PeerFailures: each failed member of a peer is either listed or counted", () => {
  for (const [count, listed] of [[100, 100], [128, 128], [129, 128], [300, 128]]) {
    const { failedElsewhere, failedOmitted = 0 } = receiver(answerWith(count)).report();
    deepEqual([failedElsewhere.length, failedOmitted], [listed, count - listed]);
  }
  const { failedElsewhere, failedOmitted } = receiver(answerWith(150, { long: "x".repeat(480) })).report();
  ok(failedElsewhere.length < 128);
  equal(failedElsewhere.length + failedOmitted, 150);
});

Deno.test("PeerFailures: members that the agent lists itself are not missing", () => {
  const peer = answerWith(200);
  deepEqual(receiver(peer, peer.failed).report(), {});
  deepEqual(receiver(peer, peer.failed.slice(0, 190)).report(), { failedOmitted: 10 });
});

Deno.test("PeerFailures: the agent's own reconnect timeout ends a report, even without a new answer", () => {
  for (const [role, timeoutMs] of [["pod", 60_000], ["web", HOUR_MS]] as const) {
    const peer = answerWith(1, { role });
    const failures = receiver(peer);
    peer.cluster.runFor(timeoutMs - 1_000);
    equal(failures.report().failedElsewhere.length, 1);
    peer.cluster.runFor(2_000);
    deepEqual(failures.report(), {});
  }
});

Deno.test("the status, the doctor, the services and the metrics say that failed members are missing", () => {
  const self = decodeReport(encodeReport(fakeReport("a", { failedOmitted: 7 })))!;
  for (const text of [summaryOf(self), uncheckedAgents({ self, others: [] }, [])]) {
    match(text, /counts may be incomplete: another member lists 7 more failed members/);
  }
  equal(clusterServices(self, "web").failedOmitted, 7);
  equal(serviceMetrics(self).serf_omitted_failed_members[1], 7);
});
