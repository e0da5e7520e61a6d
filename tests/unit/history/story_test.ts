/** The histories of several agents, merged and told. */
import { deepEqual, ok } from "../../support/assert.ts";
import { mergeHistories } from "../../../lib/history/merge.ts";
import { tellHistory } from "../../../lib/history/story.ts";
import { at, MINUTE, tell, witness } from "./witnesses.ts";
import { cpuMsOf } from "../../support/thread_cpu.ts";

Deno.test("history: what several agents saw within seconds is told once, with the time of the absence", () => {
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

Deno.test("history: what only one of several agents saw is told as its report, not as a fact", () => {
  const lost = ["b", "c", "d"].map((name, i) => at(10 * MINUTE + i * 100, "failed", name));
  deepEqual(
    tell(witness("a", lost), witness("b", []), witness("c", []), witness("d", [])),
    ["10: Only a of 3 members reported that b, c and d failed."],
  );
});

Deno.test("history: clocks that are wrong by hours do not tear the reports of one event apart", () => {
  const ahead = 3 * 60 * MINUTE;
  deepEqual(
    tell(
      witness("a", [at(10 * MINUTE, "failed", "web3")]),
      witness("b", [at(10 * MINUTE + ahead, "failed", "web3")], { clockAheadMs: ahead }),
    ),
    ["10: web3 failed."],
  );
});

Deno.test("history: a member that fails and returns at a new address within a millisecond has not failed last", () => {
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

Deno.test("history: a member that fails again and again has one sentence", () => {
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

Deno.test("history: an agent that has just started does not report its first members as news", () => {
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

Deno.test("history: pauses, handlers and problems are told with the agent that reports them", () => {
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

Deno.test("history: what a new member learns about the old ones is no news, even in a small cluster", () => {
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

Deno.test("history: agents that did not run do not count as witnesses against the one that did", () => {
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

Deno.test("history: one of three that was cut off does not turn the others into failed members", () => {
  deepEqual(
    tell(
      witness("a", [at(MINUTE, "failed", "b"), at(MINUTE, "failed", "c")]),
      witness("b", [at(MINUTE, "failed", "a")]),
      witness("c", [at(MINUTE, "failed", "a")]),
    ),
    ["1: a was cut off from the other members until the end of this period. Its agent kept running."],
  );
});

Deno.test("history: a member that failed before the period is not left out when it returns often", () => {
  const entries = [0, 1, 2, 3].flatMap((i) => [
    at(10 * i * MINUTE, "returned", "b"),
    ...i < 3 ? [at((10 * i + 5) * MINUTE, "failed", "b")] : [],
  ]);
  deepEqual(tell(witness("a", entries)), [
    "0: b returned.",
    "5: b failed 3 times (last at 25 min), and returned each time.",
  ]);
});

Deno.test("history: a problem ends with one full stop, and repeats only itself", () => {
  const found = (minute: number, name: string) =>
    at(minute * MINUTE, "problem", "handler-failed", `${name} fails since ${minute} min.`);
  deepEqual(tell(witness("a", [1, 2, 3, 4].flatMap((minute) => [found(minute, "x"), found(minute, "y")]))), [
    "1: `serf doctor` on a found: x fails since 1 min. This finding appeared 4 times, most recently at 4 min.",
    "1: `serf doctor` on a found: y fails since 1 min. This finding appeared 4 times, most recently at 4 min.",
  ]);
});

Deno.test("history: when a busy host delays several agents, one sentence tells it", () => {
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

Deno.test("history: thousands of failures at once are told without delay", () => {
  const incidents = Array.from({ length: 4_000 }, (_, i) => {
    return { atMs: i, kind: "failed", about: `web-${i}`, detail: "", seenBy: ["a"], witnesses: 9 } as const;
  });
  const ms = cpuMsOf(() => {
    deepEqual(tellHistory({ writtenAtMs: 0, witnesses: [], silent: [], incidents }, String).length, 1);
  });
  // It took 5 s when each was compared with each.
  ok(ms < 1_000, `${ms} ms`);
});

Deno.test("history: an agent that has just started does not date a move before the failure", () => {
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

Deno.test("history: a member without a history that joins a young agent is news", () => {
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

Deno.test("history: a finding has no line if another line says the same about the same member", () => {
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

Deno.test("history: the failures of a handler on several hosts have one line, with 'at least' for early versions", () => {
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

Deno.test("history: a member has not joined only because a restarted agent meets it late", () => {
  const forgetful = [at(0, "started"), at(100, "joined", "b"), at(9 * MINUTE, "joined", "c")];
  deepEqual(
    tell(witness("a", forgetful), witness("b", [at(5 * MINUTE, "returned", "c")])).join().includes("joined"),
    false,
  );
});

Deno.test("history: the end of a finding from before the period has no line", () => {
  deepEqual(tell(witness("a", [at(MINUTE, "solved", "packet-loss", "b loses packets.")])), []);
});

Deno.test("history: the same reload on several hosts has one line, and so has the service that it removes", () => {
  const entries = [at(MINUTE, "reloaded", "", "checks"), at(MINUTE + 1, "service-removed", "web")];
  deepEqual(tell(witness("a", entries), witness("b", entries)), [
    "1: A reload changed checks on a and b.",
    "1: The last check of the service `web` was removed on a and b.",
  ]);
});
