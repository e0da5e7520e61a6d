/** A restart is told as one incident. */
import { deepEqual } from "../../support/assert.ts";
import type { Entry } from "../../../lib/history/entry.ts";
import { at, lost, MINUTE, SECOND, tell, witness } from "./witnesses.ts";

const NAMES = ["a", "b", "c", "d"];

interface Absence {
  readonly name: string;
  readonly fromMs: number;
  readonly toMs: number;
  readonly how?: "killed" | "left" | "locked out";
}

/** Tells the history of four agents with history files, of which some were away. */
function tellAbsences(...absences: Absence[]): string[] {
  const ownOf = ({ fromMs, toMs, how }: Absence): Entry[] =>
    how === "killed"
      ? [at(toMs, "started", "", "unexpectedly")]
      : [at(fromMs, "stopped"), at(toMs, "started")];
  const seenOf = ({ name, fromMs, toMs, how }: Absence): Entry[] => {
    if (how === "left") return [at(fromMs, "left", name), at(toMs + 100, "joined", name)];
    if (how === "locked out") return [at(fromMs + 1_500, "failed", name)];
    return toMs - fromMs < 1_500 ? [] : lost([name], fromMs + 1_500, toMs + 100);
  };
  return tell(
    ...NAMES.map((name) =>
      witness(name, absences.flatMap((absence) => absence.name === name ? ownOf(absence) : seenOf(absence)))
    ),
  );
}

const away = (name: string, minute: number, seconds: number, how?: Absence["how"]): Absence => {
  return { name, fromMs: minute * MINUTE, toMs: minute * MINUTE + seconds * SECOND, ...how && { how } };
};

Deno.test("history: an agent that was killed four times is reported in one sentence, whether or not the others noticed", () => {
  for (const seconds of [0.2, 10]) {
    deepEqual(tellAbsences(...[1, 2, 3, 4].map((minute) => away("d", minute, seconds, "killed"))), [
      "1: The agent on d exited unexpectedly 4 times (last at 4 min), and started again each time.",
    ]);
  }
});

Deno.test("history: a short crash is reported with its downtime, and a long one as a failure and a return", () => {
  deepEqual(tellAbsences(away("d", 1, 21.5, "killed")), [
    "1: The agent on d exited unexpectedly, and started again after 20 s.",
  ]);
  deepEqual(tellAbsences(away("d", 1, 3_600, "killed")), [
    "1: d failed.",
    "61: The agent on d started again after exiting unexpectedly.",
    "61: d returned after 60 min.",
  ]);
});

Deno.test("history: a rolling restart is one sentence, from its first stop to its last start", () => {
  const round = (minute: number, seconds: number, how?: "left") =>
    NAMES.map((name, i) => away(name, minute + i, seconds, how));
  const told = (minute: number) =>
    `${minute}: The agents on a, b, c and d restarted one at a time, from ${minute} min until ${
      minute + 3
    } min.`;
  deepEqual(tellAbsences(...round(1, 0.5)), [told(1)]);
  deepEqual(tellAbsences(...round(1, 20)), [told(1)]);
  deepEqual(tellAbsences(...round(1, 20, "left")), [told(1)]);
  deepEqual(tellAbsences(...round(1, 5), ...round(5, 5)), [told(1), told(5)]);
});

Deno.test("history: restarts at the same time are not called a rolling restart", () => {
  deepEqual(tellAbsences(away("a", 1, 1), away("b", 1, 1)), [
    "1: The agents on a and b restarted, from 1 min until 1 min.",
  ]);
});

Deno.test("history: a rolling restart hides neither a crash nor a member that did not come back", () => {
  deepEqual(
    tellAbsences(away("a", 1, 5), away("b", 2, 1, "killed"), away("c", 3, 5), away("d", 5, 5, "locked out")),
    [
      "1: The agents on a, c and d restarted one at a time, from 1 min until 5 min.",
      "2: The agent on b started again after exiting unexpectedly.",
      "5: d failed.",
    ],
  );
});

Deno.test("history: an agent that was stopped for an hour is not reported as failed", () => {
  deepEqual(tellAbsences(away("d", 1, 3_600)), ["1: The agent on d stopped.", "61: The agent on d started."]);
});

Deno.test("history: restarts during the setup of new hosts are not reported as a rolling restart", () => {
  const installed = (minute: number) => [
    at(minute * MINUTE - 40 * SECOND, "started"),
    at(minute * MINUTE - SECOND, "stopped"),
    at(minute * MINUTE, "started"),
  ];
  const joins = [at(6 * MINUTE + 100, "joined", "c"), at(12 * MINUTE + 100, "joined", "d")];
  const told = tell(
    witness("a", [at(MINUTE, "stopped"), at(MINUTE + SECOND, "started"), ...joins]),
    witness("b", joins),
    witness("c", [...installed(6), joins[1]!]),
    witness("d", installed(12)),
  );
  deepEqual(told, [
    "1: The agent on a restarted, which took 1.0 s.",
    "5: The agent on c started.",
    "6: The agent on c restarted before it joined the cluster.",
    "6: c joined the cluster.",
    "11: The agent on d started.",
    "12: The agent on d restarted before it joined the cluster.",
    "12: d joined the cluster.",
  ]);
});

Deno.test("history: a possible crash is not taken for a part of a rolling restart", () => {
  // Agents without a history file remember only their last start.
  const tellBoth = (first: Entry[], minute: number) => {
    const seen = [...first, ...lost(["d"], minute * MINUTE, minute * MINUTE + 20 * SECOND)];
    const since = (ms: number) => [at(ms + 19 * SECOND, "started")];
    return tell(
      witness("a", seen),
      witness("b", seen),
      witness("c", since(MINUTE)),
      witness("d", since(minute * MINUTE)),
    )
      .filter((line) => /one at a time|d failed/.test(line)).map((line) =>
        line.replace(/(failed|time).*/, "$1")
      );
  };
  const left = [at(MINUTE, "left", "c"), at(MINUTE + 20 * SECOND, "joined", "c")];
  const failed = lost(["c"], MINUTE, MINUTE + 20 * SECOND);
  deepEqual(tellBoth(left, 9), ["9: d failed"]);
  deepEqual(tellBoth(left, 2), ["2: d failed"]);
  deepEqual(tellBoth(failed, 9), ["9: d failed"]);
  deepEqual(tellBoth(failed, 2), ["1: The agents on c and d restarted one at a time"]);
});
