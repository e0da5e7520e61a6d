import { equal, match } from "../../support/assert.ts";
import { Address } from "../../../lib/base/address.ts";
import {
  type Claim,
  type Fate,
  GOSSIP_MS,
  QUIET_MS,
  RETURN_MS,
  TruthRecord,
} from "../../lab/stories/record.ts";

const HOME = Address.fromHost("10.0.0.1", 7946);
const AWAY = Address.fromHost("10.0.0.2", 7946);

/** A record with the observer `o` and the member `m`, which both run since the time 0. */
function history() {
  let nowMs = 0;
  const record = new TruthRecord(() => nowMs);
  record.became("o", "running", AWAY);
  record.became("m", "running", HOME);
  return {
    record,
    at: (ms: number) => void (nowMs = ms),
    event: (claim: Claim, address = HOME) => record.eventFault("o", "m", { claim, address, tag: "" })?.text,
    entry: (claim: Claim, address = HOME) => record.entryHarm("m", { claim, address, tag: "" }),
  };
}

Deno.test("truth: it is wrong to report a running member as failed or as left", () => {
  const { at, event, entry } = history();
  at(60_000);
  equal(event("alive"), undefined);
  match(event("failed")!, /m as failed at .*, but it is running/);
  match(event("left")!, /m as left/);
  for (const claim of ["leaving", "left", "unknown"] as const) equal(entry(claim), "entry-missing");
  equal(entry("failed"), "entry-failed");
});

Deno.test("truth: it is wrong to report a crash as a leave, or a leave as a failure", () => {
  const ends: readonly (readonly [Fate, Claim, Claim])[] = [["crashed", "failed", "left"], [
    "left",
    "left",
    "failed",
  ]];
  for (const [fate, right, wrong] of ends) {
    const { record, at, event, entry } = history();
    at(60_000);
    record.became("m", fate, HOME);
    at(61_000);
    equal(event(right), undefined);
    equal(entry(right), undefined);
    match(event(wrong)!, new RegExp(fate));
    equal(entry(wrong), `entry-not-${right}`);
  }
});

Deno.test("truth: an outdated report is accepted during a grace period, and is wrong afterwards", () => {
  const { record, at, event } = history();
  at(60_000);
  record.became("m", "crashed", HOME);
  at(60_000 + QUIET_MS);
  equal(event("alive"), undefined);
  at(60_001 + QUIET_MS);
  match(event("alive")!, /crashed/);
  record.became("m", "running", HOME);
  at(60_001 + QUIET_MS + GOSSIP_MS);
  equal(event("failed"), undefined);
  at(60_002 + QUIET_MS + GOSSIP_MS);
  match(event("failed")!, /running/);
});

Deno.test("truth: after a move, the old address can be reported as failed for some time, but not as alive", () => {
  const { record, at, event, entry } = history();
  at(60_000);
  record.became("m", "crashed", HOME);
  at(61_000);
  record.became("m", "running", AWAY);
  at(60_999 + RETURN_MS);
  equal(event("failed", HOME), undefined);
  match(event("failed", AWAY)!, /running at 10.0.0.2/);
  equal(entry("alive", HOME), "entry-outdated");
  equal(entry("alive", AWAY), undefined);
  at(61_001 + RETURN_MS);
  match(event("failed", HOME)!, /running/);
});

Deno.test("truth: during a partition, a member can be reported as failed, but not as left", () => {
  const { record, at, event } = history();
  at(10_000);
  const heal = record.disturb("cut", ["m"]);
  at(60_000);
  equal(event("failed"), undefined);
  equal(record.changedMs("o", "m"), Infinity);
  match(event("left")!, /running/);
  heal();
  equal(record.changedMs("o", "m"), 60_000);
  at(60_001 + GOSSIP_MS);
  match(event("failed")!, /running/);
});

Deno.test("truth: a member that advertises an unused address can be reported as failed", () => {
  const { record, at, event } = history();
  at(60_000);
  record.became("m", "hidden", AWAY);
  at(90_000);
  equal(event("failed"), undefined);
  equal(record.changedMs("o", "m"), Infinity);
  match(event("left")!, /hidden/);
  record.became("m", "running", HOME);
  at(92_000);
  match(event("failed")!, /running/);
});
