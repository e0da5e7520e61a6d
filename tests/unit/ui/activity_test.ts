import type { SourceEvent } from "../../../lib/http/cluster_source.ts";
import {
  ACTIVITIES_MAX,
  type Activity,
  activityOf,
  membersText,
  rememberedActivities,
  withActivity,
  withReceived,
} from "../../../lib/ui/activity.ts";
import { historyOf } from "../../../lib/ui/history.ts";
import { exampleCluster } from "../../lab/dashboard/example_cluster.ts";
import { deepEqual, equal } from "../../support/assert.ts";

const NOW_MS = 1e12;
const { members } = exampleCluster(12, NOW_MS).report;

function changeOf(
  event: "member-join" | "member-failed" | "member-update",
  atMs: number,
  ...names: string[]
): SourceEvent {
  return { atMs, event, members: names.map((name) => ({ name, address: "", tags: {} })) };
}

function messageOf(name: string, atMs: number, payload = ""): SourceEvent {
  return { atMs, event: "user", name, payload, lTime: 1 };
}

function listOf(...events: readonly SourceEvent[]): readonly Activity[] {
  return events.reduce<readonly Activity[]>(
    (list, event, id) => withActivity(list, activityOf(event, id)),
    [],
  );
}

Deno.test("withActivity() merges only changes of the same kind that are a few seconds apart", () => {
  const list = listOf(
    changeOf("member-join", 0, "a", "b"),
    changeOf("member-join", 4000, "c"),
    changeOf("member-failed", 4100, "a"),
    changeOf("member-failed", 9100, "b"),
  );
  deepEqual(list.map(({ kind, names }) => [kind, ...names]), [["fail", "b"], ["fail", "a"], [
    "join",
    "a",
    "b",
    "c",
  ]]);
});

Deno.test("withActivity() counts repeated events of one name and payload", () => {
  const list = listOf(messageOf("deploy", 0), messageOf("deploy", 1), messageOf("deploy", 2, btoa("v2")));
  deepEqual(list.map(({ count, payload }) => [count, payload]), [[1, "v2"], [2, ""]]);
});

Deno.test("withActivity() keeps a limited number of entries", () => {
  const events = Array.from({ length: ACTIVITIES_MAX + 5 }, (_, index) => messageOf(`${index}`, index));
  equal(listOf(...events).length, ACTIVITIES_MAX);
});

Deno.test("activityOf() shows the length of a payload that is not text", () => {
  equal(activityOf(messageOf("deploy", 0, btoa("\xff\xfe")), 1).payload, "2 bytes");
});

Deno.test("rememberedActivities() lists the newest change first", () => {
  const [last, before] = rememberedActivities(members);
  deepEqual([last!.kind, last!.names, before!.kind, before!.names], [
    "join",
    ["worker-nyc-05"],
    "fail",
    ["web-nyc-08"],
  ]);
});

Deno.test("historyOf() has the member's suspicions, failures and changes, each once", () => {
  const failed = members.find(({ status }) => status === "failed")!;
  const history = historyOf(failed, rememberedActivities(members));
  deepEqual(history.map(({ text }) => text), [
    "Failed",
    "Suspected by web-fra-01",
    "Did not answer over UDP",
    "Did not answer over TCP: connect: connection refused",
  ]);
});

Deno.test("withReceived() ignores a change that the history already shows, but adds the next one", () => {
  const told = listOf(changeOf("member-failed", 1_000, "a"), messageOf("deploy", 1_500));
  const receive = (list: readonly Activity[], event: SourceEvent) => withReceived(list, activityOf(event, 9));
  const kinds = (list: readonly Activity[]) => list.map(({ kind }) => kind).join();
  const again = changeOf("member-failed", 2_000, "a");
  equal(kinds(receive(told, again)), "event,fail");
  equal(kinds(receive(told, changeOf("member-failed", 2_000, "a", "b"))), "fail,event,fail");
  equal(kinds(receive(receive(told, changeOf("member-join", 1_800, "a")), again)), "fail,join,event,fail");
});

Deno.test("membersText() counts members, not their events", () => {
  const textOf = (...events: SourceEvent[]) => membersText(listOf(...events)[0]!);
  const many = Array.from({ length: 70 }, (_, index) => `web${index}`);
  equal(
    textOf(changeOf("member-update", 0, "web1", "web2"), changeOf("member-update", 1, "web1")),
    "2 members",
  );
  equal(
    textOf(changeOf("member-update", 0, ...many), changeOf("member-update", 1, ...many)),
    "At least 50 members",
  );
  equal(textOf(changeOf("member-failed", 0, ...many)), "70 members");
});
