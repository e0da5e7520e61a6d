/** A cut network is told as a split, and not as the failure of all members. */
import { deepEqual } from "../../support/assert.ts";
import { at, lost, MINUTE, SECOND, tell, witness } from "./witnesses.ts";

const FROM = 10 * MINUTE;
const TO = FROM + 24 * SECOND;
const LEFT = ["a", "b", "c"];
const RIGHT = ["x", "y", "z"];

/** The witnesses of a split. @param more returns further entries of a witness. */
function split(sides: readonly string[][], more: (name: string) => ReturnType<typeof lost> = () => []) {
  return sides.flatMap((side) =>
    side.map((name) =>
      witness(name, [...lost(sides.filter((other) => other !== side).flat(), FROM, TO), ...more(name)])
    )
  );
}

const HALVES = "10: The cluster was split for 24 s: a, b and c were on one side, x, y and z on the other.";

Deno.test("history: a healed partition is reported in one sentence that lists its sides", () => {
  deepEqual(tell(...split([LEFT, RIGHT])), [HALVES]);
  deepEqual(tell(...split([LEFT, ["x"]])), [
    "10: x was cut off from the other members for 24 s. Its agent kept running.",
  ]);
  deepEqual(tell(...split([LEFT, ["x", "y"], ["z"]])), [
    "10: The cluster was split for 24 s: a, b and c were on one side, x and y on another, z on another.",
  ]);
});

Deno.test("history: members without a history are placed on their side of a partition", () => {
  deepEqual(tell(...split([LEFT, RIGHT]).filter(({ name }) => name !== "c" && name !== "z")), [HALVES]);
});

Deno.test("history: a partition is detected even if it was too short for every member to be declared failed", () => {
  const sides = [
    ...LEFT.map((name) => witness(name, lost(["x"], FROM, TO))),
    ...RIGHT.map((name) => witness(name, lost(["a"], FROM, TO))),
  ];
  deepEqual(tell(...sides), [HALVES]);
});

Deno.test("history: stale gossip after a partition is not reported as a failure, but a crash during the partition is", () => {
  deepEqual(tell(...split([LEFT, RIGHT], (name) => name === "a" ? lost(["b"], TO + 100, TO + 400) : [])), [
    HALVES,
  ]);
  deepEqual(tell(...split([LEFT, RIGHT], () => [at(FROM + 5 * SECOND, "failed", "m")])), [
    HALVES,
    "10: m failed.",
  ]);
});

Deno.test("history: a recurring partition is reported in one sentence, and an unhealed one as lasting to the end of the period", () => {
  const again = (name: string) =>
    lost(LEFT.includes(name) ? RIGHT : LEFT, FROM + 2 * MINUTE, FROM + 3 * MINUTE);
  deepEqual(tell(...split([LEFT, RIGHT], again)), [
    HALVES.replace("for 24 s", "2 times (last at 13 min), for up to 60 s"),
  ]);
  const unhealed = split([LEFT, RIGHT]).map(({ name, entries }) =>
    witness(name, entries.filter(({ atMs }) => atMs < TO))
  );
  deepEqual(tell(...unhealed), [HALVES.replace("for 24 s", "until the end of this period")]);
});

Deno.test("history: two agents that each saw the other's downtime are not reported as partitioned", () => {
  const a = [
    at(MINUTE, "failed", "b"),
    at(2 * MINUTE, "stopped"),
    at(30 * MINUTE, "started"),
    at(30 * MINUTE + 100, "returned", "b"),
  ];
  const b = [
    at(MINUTE - 2_000, "stopped"),
    at(20 * MINUTE, "started"),
    ...lost(["a"], 21 * MINUTE, 30 * MINUTE + 100),
  ];
  deepEqual(tell(witness("a", a), witness("b", b)).filter((line) => /split|cut/.test(line)), []);
});

Deno.test("history: during a partition, one side reports the other as either failed or cut off", () => {
  const failures = RIGHT.map((name) => at(FROM, "failed", name));
  deepEqual(tell(...LEFT.map((name) => witness(name, failures))), [
    "10: x, y and z failed, or a network partition cut them off.",
  ]);
  deepEqual(tell(witness("a", failures)), [
    "10: a lost contact with x, y and z, and now cannot reach any member: it is cut off from them, or they have all failed.",
  ]);
});

Deno.test("history: a member that kept running is reported as unreachable, even if it saw no failures itself", () => {
  const others = LEFT.map((name) => witness(name, lost(["x"], FROM, TO)));
  deepEqual(tell(...others, witness("x", [])), [
    "10: x was marked as failed for 24 s, but its agent kept running: the others could not reach it.",
  ]);
  deepEqual(tell(...others, witness("x", [at(TO, "paused", "", "30 s")]))[0], "10: x failed.");
  deepEqual(tell(...others, witness("x", [], { beginMs: TO }))[0], "10: x failed.");
});

Deno.test("history: a leave or a join during a partition is reported once, however late the other side hears of it", () => {
  const endMs = FROM + 5 * MINUTE;
  const side = (names: string[], others: string[], heardMs: number) =>
    names.map((name) =>
      witness(name, [
        ...lost(others, FROM, endMs),
        at(heardMs, "left", "m"),
        at(heardMs, "joined", "n", "10.0.0.9:1"),
      ])
    );
  deepEqual(tell(...side(["x"], LEFT, FROM + MINUTE), ...side(LEFT, ["x"], endMs)).slice(1), [
    "11: m left the cluster.",
    "11: n joined the cluster.",
  ]);
});

Deno.test("history: an agent that restarts during a partition stays on its side", () => {
  const [a, ...others] = split([LEFT, RIGHT]);
  const restarted = witness("a", [
    ...a!.entries.slice(0, 3),
    at(FROM + 5_000, "stopped"),
    at(FROM + 5_500, "started"),
  ]);
  deepEqual(tell(restarted, ...others), [HALVES, "10: The agent on a restarted, which took 500 ms."]);
});

Deno.test("history: two members are on different sides of a partition even if only one of them lost contact with the other", () => {
  const witnesses = [
    ...["a", "b"].map((name) => witness(name, lost(["x", "y", "z"], FROM, TO))),
    ...["x", "y"].map((name) => witness(name, lost(["a", "b", "z"], FROM, TO))),
    witness("z", lost(["x"], FROM, TO)),
  ];
  deepEqual(tell(...witnesses), [
    "10: The cluster was split for 24 s: a and b were on one side, x and y on another, z on another.",
  ]);
});
