/** The checker finds each kind of wrong report once, and excuses only what a member cannot know. */
import { deepEqual } from "../../support/assert.ts";
import { Address } from "../../../lib/base/address.ts";
import type { MemberEventType } from "../../../lib/serf/members/member.ts";
import { CLAIMS, statementOf, TAG, TruthChecker } from "../../lab/stories/checker.ts";
import type { Harm } from "../../lab/stories/harms.ts";
import { type Fate, TruthRecord, UNKNOWN } from "../../lab/stories/record.ts";
import { totalOf } from "../../lab/stories/totals.ts";

const HOME = Address.fromHost("10.0.0.1", 7946);

/** The observer `o` has listed the member `m` as alive for a minute, and has told its handlers so. */
class Pair {
  #nowMs = 0;
  readonly record = new TruthRecord(() => this.#nowMs);
  readonly #list = {
    observer: "o",
    revision: "",
    entry: UNKNOWN,
    entryOf: (name: string) => this.#entryOf(name),
  };
  readonly checker = new TruthChecker(this.record, [this.#list], () => this.#nowMs);

  constructor() {
    this.record.became("o", "running", Address.fromHost("10.0.0.2", 7946));
    this.checker.followHandlers(this.#list);
    this.is("running").reports("member-join").wait(60);
  }

  is(fate: Fate, tag?: string): this {
    this.record.became("m", fate, HOME, tag);
    return this;
  }

  /** The list changes, but no handler is told. */
  lists(type: MemberEventType, tag = ""): this {
    this.#list.entry = statementOf(CLAIMS[type], memberWith(tag));
    this.#list.revision += "+";
    this.checker.onEvent("o", { type, members: [memberWith(tag)] });
    return this;
  }

  reports(type: MemberEventType, tag = ""): this {
    this.lists(type, tag).checker.onCall("o", { type, members: [memberWith(tag)] });
    return this;
  }

  wait(seconds: number): this {
    for (let steps = 10 * seconds; steps > 0; steps--) {
      this.#nowMs += 100;
      this.checker.compare();
    }
    return this;
  }

  expect(...harms: Harm[]): void {
    deepEqual(this.wait(0.1).checker.faults.map(({ harm }) => harm), harms);
  }

  #entryOf(name: string) {
    return name === "m" ? this.#list.entry : UNKNOWN;
  }
}

function memberWith(tag: string) {
  return { name: "m", ip: HOME.ip, port: HOME.port, tags: new Map([[TAG, tag]]) };
}

Deno.test("truth: reporting a departed member as joined is wrong after 10 s in a list, and after 13 s for a handler", () => {
  const after = (seconds: number) => new Pair().is("crashed").reports("member-failed").wait(seconds);
  after(9).reports("member-join").expect();
  after(12).reports("member-join").expect("event-other");
  after(14).reports("member-join").expect("event-other", "call-join-crashed");
  new Pair().is("left").reports("member-leave").wait(14).reports("member-join")
    .expect("event-other", "call-join-left");
});

Deno.test("truth: an outdated join is accepted after the observer was paused, but not after a partition", () => {
  const joinAfter = (kind: "cut" | "pause") => {
    const pair = new Pair();
    const end = pair.record.disturb(kind, ["o"]);
    pair.wait(1).is("crashed").wait(20);
    end();
    return pair.reports("member-join");
  };
  joinAfter("cut").expect("event-other", "call-join-crashed");
  joinAfter("pause").expect();
});

Deno.test("truth: a running member may be reported as failed while it is paused, but not during packet loss", () => {
  const failureDuring = (kind: "pause" | "loss") => {
    const pair = new Pair();
    pair.record.disturb(kind, ["m"]);
    return pair.wait(10).reports("member-failed").wait(20);
  };
  failureDuring("pause").expect();
  failureDuring("loss").expect("event-failed", "call-failed");
});

Deno.test("truth: the checker finds a missing handler call, whether or not the member list was updated", () => {
  new Pair().is("crashed").lists("member-failed").wait(20).expect("call-differs");
  new Pair().is("running", "v2").lists("member-update", "v2").wait(20).expect("call-differs");
  new Pair().is("crashed").wait(12).is("running").expect("call-missed");
  new Pair().is("crashed").wait(8).is("running").expect();
  new Pair().is("crashed").wait(40).is("running").expect("entry-not-failed");
});

Deno.test("truth: the checker finds outdated tags in member lists and in handler calls", () => {
  new Pair().is("running", "v2").wait(11).expect("entry-outdated");
  new Pair().is("running", "v2").reports("member-update", "v2").wait(14).reports("member-update")
    .expect("event-other", "call-outdated");
});

Deno.test("truth: a wrong list entry is counted once, and after a wrong event only if the entry stays wrong", () => {
  const leftAfter = (seconds: number) => new Pair().is("left").wait(seconds).reports("member-leave");
  leftAfter(4).expect();
  leftAfter(7).expect("entry-late");
  leftAfter(60).expect("entry-not-left");
  new Pair().reports("member-leave").wait(8).reports("member-join").expect("event-left", "call-left");
  new Pair().reports("member-leave").wait(60).expect("event-left", "call-left", "entry-missing");
  deepEqual(leftAfter(1).checker.judged, { calls: 2, events: 2 });
});

Deno.test("truth: totals count reports and incidents separately, and include a standard error", () => {
  const fault = (incident: string, harm: Harm = "quit") => {
    return { harm, incident, atMs: 0, observer: "o", subject: "m", text: "" };
  };
  const clusters = [
    { seed: 7, faults: [fault("a", "call-left")] },
    { seed: 8, faults: [fault("a"), fault("a"), fault("b")] },
    { seed: 9, faults: [] },
  ];
  deepEqual(totalOf("quit", clusters), { reports: 3, spread: 3, incidents: 2, clusters: 1, worstSeed: 8 });
});
