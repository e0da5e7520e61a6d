/** The histories of several agents, merged and told. */
import { deepEqual, ok } from "../../support/assert.ts";
import { mergeHistories } from "../../../lib/history/merge.ts";
import { tellHistory } from "../../../lib/history/story.ts";
import { at, MINUTE, tell, witness } from "./witnesses.ts";
import { cpuMsOf } from "../../support/thread_cpu.ts";

Deno.test("history: an incident that several agents saw within seconds is reported once, and a return includes the downtime", () => {
  const saw = (delayMs: number) => [
    at(10 * MINUTE + delayMs, "failed", "web3"),
    at(12 * MINUTE + delayMs, "returned", "web3"),
    at(20 * MINUTE, "left", "web4"),
  ];
  deepEqual(tell(witness("a", saw(0)), witness("b", saw(900)), witness("c", saw(3_000))), [
    "10: web3 failed.",
    "12: web3 returned after 2 min.",
    "20: web4 left the cluster.",
  ]);
});

Deno.test("history: an incident that only one of several agents saw is attributed to that agent, not stated as fact", () => {
  const lost = ["b", "c", "d"].map((name, i) => at(10 * MINUTE + i * 100, "failed", name));
  deepEqual(
    tell(witness("a", lost), witness("b", []), witness("c", []), witness("d", [])),
    ["10: Only a of 3 members reported that b, c and d failed."],
  );
});

Deno.test("history: reports of the same incident are merged even if the agents' clocks differ by hours", () => {
  const ahead = 3 * 60 * MINUTE;
  deepEqual(
    tell(
      witness("a", [at(10 * MINUTE, "failed", "web3")]),
      witness("b", [at(10 * MINUTE + ahead, "failed", "web3")], { clockAheadMs: ahead }),
    ),
    ["10: web3 failed."],
  );
});

Deno.test("history: a failure is listed before a move to a new address in the same millisecond", () => {
  const entries = [
    at(0, "joined", "web3", "10.0.0.3:7946"),
    at(10 * MINUTE, "failed", "web3"),
    at(10 * MINUTE, "moved", "web3", "10.0.0.9:7946"),
  ];
  deepEqual(tell(witness("a", entries), witness("b", entries)), [
    "0: web3 joined the cluster.",
    "10: web3 failed.",
    "10: web3 moved to 10.0.0.9:7946.",
  ]);
});

Deno.test("history: a member's repeated failures are reported in one sentence", () => {
  const entries = Array.from({ length: 12 }, (_, i) => [
    at((10 + i) * MINUTE, "failed", "web3"),
    at((10 + i) * MINUTE + 20_000, "returned", "web3"),
  ]).flat();
  const before = at(0, "returned", "web3");
  deepEqual(tell(witness("a", [before, ...entries]), witness("b", [before, ...entries])), [
    "0: web3 returned.",
    "10: web3 failed 12 times (last at 21 min), and returned each time.",
  ]);
});

Deno.test("history: the members that an agent finds right after it starts are not reported as joining", () => {
  const early = at(0, "joined", "c", "10.0.0.3:7946");
  deepEqual(
    tell(
      witness("a", [
        early,
        at(30 * MINUTE, "started"),
        at(30 * MINUTE + 5, "joined", "b"),
        at(30 * MINUTE + 5, "joined", "c"),
      ]),
      witness("b", [early]),
      witness("c", []),
      witness("d", [early]),
    ),
    ["0: c joined the cluster.", "30: The agent on a started."],
  );
});

Deno.test("history: a pause or a handler failure names the agent that recorded it", () => {
  deepEqual(
    tell(
      witness("a", [
        at(MINUTE, "paused", "", "12 s"),
        at(2 * MINUTE, "handler-failed", "deploy.sh", "exit status 3"),
      ]),
      witness("b", [at(3 * MINUTE, "moved", "c", "10.0.0.9:7946")]),
    ),
    [
      "1: The agent on a did not run for 12 s: its process was suspended or starved of CPU time.",
      "2: The event handler `deploy.sh` failed on a: exit status 3.",
      "3: c moved to 10.0.0.9:7946.",
    ],
  );
});

Deno.test("history: existing members are not reported as joining when a new member meets them, even in a small cluster", () => {
  const start = (ms: number, ...others: string[]) => [
    at(ms, "started"),
    ...others.map((name) => at(ms + 500, "joined", name)),
  ];
  deepEqual(
    tell(
      witness("a", [...start(0, "b"), at(40 * MINUTE + 500, "joined", "c")]),
      witness("b", [...start(0, "a"), at(40 * MINUTE + 500, "joined", "c")]),
      witness("c", start(40 * MINUTE, "a", "b"), { beginMs: 40 * MINUTE }),
    ),
    [
      "0: The agents on a and b started.",
      "0: a and b joined the cluster.",
      "40: The agent on c started.",
      "40: c joined the cluster.",
    ],
  );
});

Deno.test("history: failures that only one agent saw are stated as fact if the other agents were down", () => {
  const crashed = [
    at(MINUTE, "left", "old"),
    at(30 * MINUTE, "started", "", "unexpectedly"),
  ];
  const failed = ["b", "c", "d"].map((name) => at(10 * MINUTE, "failed", name));
  deepEqual(
    tell(
      witness("a", [at(MINUTE, "left", "old"), ...failed]),
      ...["b", "c", "d"].map((name) => witness(name, crashed)),
    ),
    [
      "1: old left the cluster.",
      "10: b, c and d failed.",
      "30: The agents on b, c and d started again after exiting unexpectedly.",
    ],
  );
});

Deno.test("history: when one of three members is cut off, the other two are not reported as failed", () => {
  deepEqual(
    tell(
      witness("a", [at(MINUTE, "failed", "b"), at(MINUTE, "failed", "c")]),
      witness("b", [at(MINUTE, "failed", "a")]),
      witness("c", [at(MINUTE, "failed", "a")]),
    ),
    ["1: a was cut off from the other members until the end of this period. Its agent kept running."],
  );
});

Deno.test("history: a return from a failure before the period is listed separately from later repeated failures", () => {
  const entries = [0, 1, 2, 3].flatMap((i) => [
    at(10 * i * MINUTE, "returned", "b"),
    ...i < 3 ? [at((10 * i + 5) * MINUTE, "failed", "b")] : [],
  ]);
  deepEqual(tell(witness("a", entries)), [
    "0: b returned.",
    "5: b failed 3 times (last at 25 min), and returned each time.",
  ]);
});

Deno.test("history: each recurring finding gets its own line with a count, and no doubled period", () => {
  const found = (minute: number, name: string) =>
    at(minute * MINUTE, "problem", "handler-failed", `${name} fails since ${minute} min.`);
  deepEqual(tell(witness("a", [1, 2, 3, 4].flatMap((minute) => [found(minute, "x"), found(minute, "y")]))), [
    "1: `serf doctor` on a found: x fails since 1 min. This finding appeared 4 times, most recently at 4 min.",
    "1: `serf doctor` on a found: y fails since 1 min. This finding appeared 4 times, most recently at 4 min.",
  ]);
});

Deno.test("history: simultaneous pauses of several agents are reported in one sentence", () => {
  deepEqual(
    tell(witness("a", [at(0, "paused", "", "1.1 s")]), witness("b", [at(5, "paused", "", "1.4 s")])),
    [
      "0: The agents on a and b did not run for 1.1 s to 1.4 s: their processes were suspended or starved of CPU time.",
    ],
  );
});

Deno.test("history: a restart just after a start is not lost", () => {
  deepEqual(tell(witness("a", [at(0, "started"), at(3_000, "stopped"), at(4_000, "started")])), [
    "0: The agent on a started.",
    "0: The agent on a restarted, which took 1.0 s.",
  ]);
});

Deno.test("history: thousands of simultaneous failures are summarized in less than a second of CPU time", () => {
  const incidents = Array.from({ length: 4_000 }, (_, i) => {
    return { atMs: i, kind: "failed", about: `web-${i}`, detail: "", seenBy: ["a"], witnesses: 9 } as const;
  });
  const ms = cpuMsOf(() => {
    deepEqual(tellHistory({ writtenAtMs: 0, witnesses: [], silent: [], incidents }, String).length, 1);
  });
  // It took 5 s when each was compared with each.
  ok(ms < 1_000, `${ms} ms`);
});

Deno.test("history: a member's move is listed after its failure, even if one witness has just started", () => {
  const saw = [at(40 * MINUTE, "failed", "c"), at(40 * MINUTE + 5_000, "moved", "c", "10.0.0.9:7946")];
  const old = at(0, "joined", "c", "10.0.0.3:7946");
  const late = [
    at(40 * MINUTE - 20_000, "started"),
    at(40 * MINUTE - 19_000, "joined", "c", "10.0.0.3:7946"),
    ...saw,
  ];
  deepEqual(tell(witness("a", [old, ...saw]), witness("b", [old, ...saw]), witness("d", late)).slice(-2), [
    "40: c failed.",
    "40: c moved to 10.0.0.9:7946.",
  ]);
});

Deno.test("history: a move is not dated too early if all witnesses have just started", () => {
  const young = (name: string, ...then: ReturnType<typeof at>[]) =>
    witness(name, [
      at(MINUTE - 25_000, "started"),
      at(MINUTE - 24_000, "joined", "c", "10.0.0.3:7946"),
      ...then,
    ]);
  const move = at(MINUTE + 5_000, "moved", "c", "10.0.0.9:7946");
  const failure = at(MINUTE, "failed", "c");
  // The third witness has learned of the member only after its move.
  const late = witness("d", [
    at(MINUTE + 2_000, "started"),
    at(MINUTE + 5_500, "joined", "c", "10.0.0.9:7946"),
  ]);
  for (const then of [[failure, move], [move]]) {
    const { incidents } = mergeHistories([young("a", ...then), young("b", ...then), late]);
    const changes = incidents.filter(({ about }) => about === "c");
    deepEqual(changes.map(({ kind, atMs }) => [kind, atMs]), then.map(({ kind, atMs }) => [kind, atMs]));
  }
});

Deno.test("history: upgraded agents do not say that the members of their old cluster joined", () => {
  // The agents c and d keep no history, and a and b kept none before.
  const upgraded = (name: string, ms: number, aloneMs: number) =>
    witness(name, [
      at(ms, "started"),
      ...["a", "b", "c", "d"].filter((other) => other !== name).map((other) =>
        at(ms + aloneMs, "joined", other)
      ),
    ], { beginMs: ms });
  for (const aloneMs of [100, 5 * MINUTE]) {
    deepEqual(tell(upgraded("a", MINUTE, aloneMs), upgraded("b", MINUTE + 3_000, aloneMs)), [
      "1: The agents on a and b started.",
    ]);
  }
  deepEqual(tell(upgraded("a", MINUTE, 100)), ["1: The agent on a started."]);
});

Deno.test("history: the join of a member without a history is reported, even if the only witness started recently", () => {
  const entries = [at(0, "started"), at(100, "joined", "b"), at(20_000, "joined", "c")];
  deepEqual(tell(witness("a", entries)), ["0: The agent on a started.", "0: c joined the cluster."]);
  deepEqual(
    tell(witness("a", [at(0, "started"), at(9 * MINUTE, "joined", "b")])).at(-1),
    "9: b joined the cluster.",
  );
});

Deno.test("history: a finding has one line with its duration, wherever and however often it was found", () => {
  const text = (percent: number) => `web-1 (10.0.0.1:7946) loses ${percent} % of its packets.`;
  const seen = (fromMs: number, toMs: number) => [
    at(fromMs, "problem", "packet-loss", text(30)),
    at(toMs, "solved", "packet-loss", text(12)),
  ];
  deepEqual(tell(witness("a", seen(MINUTE, 12 * MINUTE)), witness("b", seen(2 * MINUTE, 13 * MINUTE))), [
    "1: `serf doctor` on a and b found: web-1 (10.0.0.1:7946) loses 30 % of its packets. It was gone 12 min later.",
  ]);
  const cron = Array.from({ length: 26 }, (_, i) => seen(2 * i * MINUTE, (2 * i + 1) * MINUTE)).flat();
  const other = at(0, "problem", "packet-loss", text(30).replaceAll("1", "2"));
  deepEqual(tell(witness("a", [...cron, other])), [
    "0: `serf doctor` on a found: web-1 (10.0.0.1:7946) loses 30 % of its packets. This finding appeared 26 times, and it was gone at 51 min.",
    "0: `serf doctor` on a found: web-2 (20.0.0.2:7946) loses 30 % of its packets.",
  ]);
});

Deno.test("history: a finding is omitted if another line says the same about the same member", () => {
  const found = (name: string) =>
    at(2 * MINUTE, "problem", "process-paused", `The agent on ${name} (x) did not run.`);
  const fails = (command: string) =>
    at(
      2 * MINUTE,
      "problem",
      "handler-failed",
      `The event handler \`${command}\` fails on b (x): exit status 1.`,
    );
  const own = [at(MINUTE, "paused", "", "12 s"), at(MINUTE, "handler-failed", "go", "exit status 1")];
  deepEqual(tell(witness("a", [found("b"), found("bb"), fails("go"), fails("stop")]), witness("b", own)), [
    "1: The agent on b did not run for 12 s: its process was suspended or starved of CPU time.",
    "1: The event handler `go` failed on b: exit status 1.",
    "2: `serf doctor` on a found: The agent on bb (x) did not run.",
    "2: `serf doctor` on a found: The event handler `stop` fails on b (x): exit status 1.",
  ]);
});

Deno.test("history: a handler's failures on several hosts share one line, which says 'at least' if an older agent sent no count", () => {
  const failure = at(MINUTE, "handler-failed", "go", "exit status 1");
  const counted = witness("a", [{ ...failure, count: 40, lastMs: 9 * MINUTE, detail: "timeout" }]);
  deepEqual(tell(counted, witness("b", [failure])), [
    "1: The event handler `go` failed on a and b at least 41 times (last at 9 min). Most recent reason: timeout.",
  ]);
});

Deno.test("history: a user event that reaches the witnesses in different minutes counts once", () => {
  const event = (ms: number) => ({ ...at(ms, "user-event", "deploy"), count: 1, lastMs: ms });
  const restarted = [
    event(5 * MINUTE),
    at(9 * MINUTE, "started", "", "unexpectedly"),
    event(9 * MINUTE + 500),
  ];
  deepEqual(
    tell(witness("c", restarted), witness("a", [event(5 * MINUTE - 1)]), witness("b", [event(7 * MINUTE)]))
      .filter((line) => line.includes("event")),
    ["5: The user event `deploy` arrived."],
  );
});

Deno.test("history: user events of many names do not fill the screen", () => {
  const lines = tell(
    witness("a", Array.from({ length: 100 }, (_, i) => at(i * MINUTE, "user-event", `e${i}`))),
  );
  deepEqual([lines.length, lines[0], lines.at(-1)], [
    13,
    "0: 88 more user events arrived (last at 87 min). Their names are not shown.",
    "99: The user event `e99` arrived.",
  ]);
});

Deno.test("history: a finding is the same if it lists its members in another order", () => {
  const found = (minute: number, lists: string) =>
    at(minute * MINUTE, "problem", "partition", `${lists}: it is cut.`);
  const many = (names: string) => `${names} and 4 others cannot reach x`;
  const lines = tell(witness("a", [
    found(1, "a, b and c cannot reach x and y"),
    found(2, "c, a and b cannot reach y and x"),
    found(3, many("a, b, c, d, e")),
    found(4, many("f, b, g, d, a")),
  ]));
  deepEqual(lines.map((line) => line.includes("appeared 2 times")), [true, true]);
});

Deno.test("history: a member is not reported as joining just because a restarted agent meets it late", () => {
  const forgetful = [at(0, "started"), at(100, "joined", "b"), at(9 * MINUTE, "joined", "c")];
  deepEqual(
    tell(witness("a", forgetful), witness("b", [at(5 * MINUTE, "returned", "c")])).join().includes("joined"),
    false,
  );
});

Deno.test("history: a solved finding is not shown if it was found before the period", () => {
  deepEqual(tell(witness("a", [at(MINUTE, "solved", "packet-loss", "b loses packets.")])), []);
});

Deno.test("history: the same reload on several hosts takes one line, and so does the service that it removes", () => {
  const entries = [at(MINUTE, "reloaded", "", "checks"), at(MINUTE + 1, "service-removed", "web")];
  deepEqual(tell(witness("a", entries), witness("b", entries)), [
    "1: A reload changed checks on a and b.",
    "1: The last check of the service `web` was removed on a and b.",
  ]);
});
