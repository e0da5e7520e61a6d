/**
 * The checker finds the faults of version 1.0.0. Each history was recorded with its engine, profile `local`: what really
 * happened to one of nine members, and what another one reported about it.
 */
import { deepEqual } from "../../support/assert.ts";
import { Address } from "../../../lib/base/address.ts";
import type { MemberEventType } from "../../../lib/serf/members/member.ts";
import { CLAIMS, TruthChecker } from "../../lab/stories/checker.ts";
import type { MemberList } from "../../lab/stories/list_audit.ts";
import { type Claim, type Fate, TruthRecord, UNKNOWN } from "../../lab/stories/record.ts";

/** A new state of the member, an event, or a change of the list without an event; and the address of the member. */
type Line = readonly [atMs: number, what: "is" | "reported by" | "listed as", how: string, ip: string];

/** Replays a history. @returns the time and the kind of each fault. */
function faultsOf(history: readonly Line[], endMs: number): string[] {
  let nowMs = 0;
  let revision = 0;
  let entry = UNKNOWN;
  const list: MemberList = {
    observer: "observer",
    get revision() {
      return `${revision}`;
    },
    entryOf: () => entry,
  };
  const record = new TruthRecord(() => nowMs);
  const checker = new TruthChecker(record, [list], () => nowMs);
  record.became("observer", "running", Address.fromHost("10.0.0.1", 7946));
  const compareUntil = (untilMs: number) => {
    for (; nowMs < untilMs; nowMs += 50) checker.compare();
    nowMs = untilMs;
  };
  for (const [atMs, what, how, ip] of history) {
    compareUntil(atMs);
    const address = Address.fromHost(ip, 7946);
    if (what === "is") {
      record.became("member", how as Fate, address);
      continue;
    }
    revision++;
    entry = { claim: what === "listed as" ? how as Claim : CLAIMS[how as MemberEventType], address, tag: "" };
    if (what === "listed as") continue;
    const members = [{ name: "member", ip: address.ip, port: address.port }];
    checker.onEvent("observer", { type: how as MemberEventType, members });
  }
  compareUntil(endMs);
  return checker.faults.map(({ atMs, harm }) => `${Math.round(atMs)} ${harm}`);
}

Deno.test("truth: the checker finds a running member that is listed as leaving, and its crash reported as a leave", () => {
  const history: Line[] = [
    [20_000, "is", "hidden", "10.0.7.209"],
    [20_003, "reported by", "member-join", "10.0.7.209"],
    [24_140, "reported by", "member-failed", "10.0.7.209"],
    [26_341, "reported by", "member-join", "10.0.7.209"],
    [31_566, "reported by", "member-failed", "10.0.7.209"],
    [40_000, "is", "unclear", "10.0.7.209"],
    [40_001, "reported by", "member-leave", "10.0.7.209"],
    [42_290, "is", "running", "10.0.0.9"],
    [57_294, "reported by", "member-join", "10.0.0.9"],
    [60_700, "listed as", "leaving", "10.0.0.9"],
    [82_290, "is", "crashed", "10.0.0.9"],
    [87_087, "reported by", "member-leave", "10.0.0.9"],
  ];
  deepEqual(faultsOf(history, 90_000), ["52340 entry-missing", "60700 entry-missing", "87087 event-other"]);
});

Deno.test("truth: the checker finds a member that stays listed as failed after it returned at a new address", () => {
  const history: Line[] = [
    [0, "is", "running", "10.0.0.9"],
    [10, "reported by", "member-join", "10.0.0.9"],
    [20_000, "is", "crashed", "10.0.0.9"],
    [21_000, "is", "running", "10.0.7.209"],
    [22_502, "reported by", "member-failed", "10.0.0.9"],
    [44_364, "reported by", "member-join", "10.0.7.209"],
  ];
  deepEqual(faultsOf(history, 60_000), ["31002 entry-failed"]);
});

Deno.test("truth: the checker finds a member that stays listed as left after its advertised address was fixed", () => {
  const history: Line[] = [
    [20_000, "is", "hidden", "10.0.7.209"],
    [20_002, "reported by", "member-join", "10.0.7.209"],
    [38_966, "reported by", "member-failed", "10.0.7.209"],
    [40_000, "is", "unclear", "10.0.7.209"],
    [40_001, "reported by", "member-leave", "10.0.7.209"],
    [42_280, "is", "running", "10.0.0.9"],
    [72_284, "reported by", "member-join", "10.0.0.9"],
  ];
  deepEqual(faultsOf(history, 80_000), ["52330 entry-missing"]);
});

Deno.test("truth: the checker finds a leave that is reported as a failure first", () => {
  const history: Line[] = [
    [0, "is", "running", "10.0.0.9"],
    [2, "reported by", "member-join", "10.0.0.9"],
    [20_000, "is", "leaving", "10.0.0.9"],
    [20_011, "reported by", "member-failed", "10.0.0.9"],
    [20_021, "reported by", "member-leave", "10.0.0.9"],
    [21_030, "is", "left", "10.0.0.9"],
  ];
  deepEqual(faultsOf(history, 30_000), ["20011 event-other"]);
});
