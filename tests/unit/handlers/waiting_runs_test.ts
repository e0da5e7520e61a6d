/** Events that wait for a handler: their bound, and what becomes of them at the end of an agent. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { Agent } from "../../../lib/agent/agent.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { type HandlerSpec, parseEventHandler } from "../../../lib/agent/config/handler_spec.ts";
import type { DroppedRun } from "../../../lib/handlers/dropped_runs.ts";
import { decodeRecords, encodeWaiting } from "../../../lib/handlers/saved_records.ts";
import { AgentLogger } from "../../../lib/agent/log/agent_logger.ts";
import { LogLevel } from "../../../lib/base/ports.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { decodeText, encodeText } from "../../../lib/wire/text.ts";
import { FakePlatform, inTime, pass, settle } from "../../support/fakes/platform.ts";
import { Fixture } from "./fixture.ts";
import { userEvent } from "./handler_events.ts";
import { DroppedRuns } from "../../../lib/handlers/dropped_runs.ts";
import { RecordingLogger } from "../../support/recording_logger.ts";
import { RecordingMetrics } from "../../support/recording_metrics.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SavedEvents } from "../../../lib/handlers/saved_events.ts";

type Disks = ReadonlyMap<string, SimDisk>;

let starts = 0;

/** One run of an agent with the name `a`, from its start to its end. */
class Life {
  readonly drops: DroppedRun[] = [];

  private constructor(readonly agent: Agent, readonly platform: FakePlatform, readonly lines: string[]) {
    agent.handlers.dropped.onDropped = (run) => this.drops.push(run);
  }

  /** @param disks null for an agent without a snapshot. */
  static async start(
    handlers: HandlerSpec[],
    disks: Disks | null = new Map(),
    resumes = true,
  ): Promise<Life> {
    const file = { event_handlers: handlers, snapshot_path: disks ? "/s" : "", user_event_size_limit: 9_216 };
    const platform = new FakePlatform({ files: { "/c.json": JSON.stringify(file) } });
    const lines: string[] = [];
    // Each start needs another id for its log.
    Object.assign(platform, { random: new SeededRandom(++starts, "platform") });
    for (const [path, disk] of disks ?? []) platform.disks.set(path, disk);
    const settings = readSettings(
      { nodeName: "a", bind: "10.1.0.1", configPaths: ["/c.json"] },
      platform,
      () => {},
    );
    const logger = new AgentLogger(platform.clock, LogLevel.info, () => {});
    logger.ring.subscribe(LogLevel.info, (line) => lines.push(line.slice("2026/11/23 03:44:02 ".length)));
    const agent = await Agent.create(await resolveConfig(settings, platform, () => {}), platform, logger);
    if (resumes) agent.handlers.resume();
    await pass(platform, 50);
    return new Life(agent, platform, lines);
  }

  get disk(): SimDisk {
    return this.platform.disks.get("/s.events")!;
  }

  /** The Lamport time of the last user event, according to the snapshot on disk. */
  get snapshotEventTime(): number {
    const text = new TextDecoder().decode(this.platform.disks.get("/s")!.content);
    return Number([...text.matchAll(/^event-clock: (\d+)$/gm)].at(-1)?.[1] ?? 0);
  }

  /** The inputs of the running scripts. */
  get running(): string[] {
    return this.platform.scripts.map(({ input }) => input.trim());
  }

  async send(payloads: readonly string[], coalesce = false, name = "deploy"): Promise<void> {
    for (const payload of payloads) this.agent.userEvent(name, encodeText(payload), coalesce);
    await pass(this.platform, 50 + payloads.length / 10);
  }

  /** Ends each run until none is left. @returns their inputs. */
  async drain(): Promise<string[]> {
    const inputs: string[] = [];
    await pass(this.platform, 1_500);
    while (this.running.length > 0) {
      inputs.push(this.running[0]!);
      this.platform.scripts[0]!.end();
      await settle();
      this.platform.simClock.runFor(1);
    }
    return inputs;
  }

  stop(): Disks {
    this.agent.shutdown();
    return this.platform.disks;
  }

  /** What a kill leaves on the disks; with `isPowerCut`, the files have only what was synced. */
  kill(isPowerCut = false): Disks {
    return new Map(Array.from(this.platform.disks, ([path, { content, syncedBytes }]) => {
      const disk = new SimDisk();
      disk.replace(isPowerCut ? content.subarray(0, syncedBytes) : content);
      return [path, disk];
    }));
  }

  async leave(): Promise<Disks> {
    await inTime(this.platform, this.agent.leave());
    return this.stop();
  }

  logged(pattern: RegExp): string[] {
    return this.lines.filter((line) => pattern.test(line));
  }
}

const X = ["user=x --token=SECRET"];
const numbers = (count: number, first = 0) => Array.from({ length: count }, (_, i) => `${first + i}`);

for (const end of ["stop", "kill", "leave"] as const) {
  Deno.test(`after a ${end}, waiting events run once and before newer ones, and a run that had started is not repeated`, async () => {
    const first = await Life.start(X);
    await first.send(numbers(10));
    deepEqual(first.running, ["0"]);
    const second = await Life.start(X, await first[end]());
    deepEqual(second.running, ["1"]);
    await second.send(["10"]);
    const third = await Life.start(X, await second[end]());
    deepEqual(await third.drain(), numbers(9, 2));
    deepEqual(await (await Life.start(X, await third[end]())).drain(), []);
    deepEqual([...first.drops, ...second.drops], []);
    equal(third.logged(/User events queued for 'x', from before the restart: 9$/).length, 1);
  });

  Deno.test(`after a ${end}, the newest event that waited to be coalesced runs, after the older runs`, async () => {
    const first = await Life.start(X);
    for (const version of ["v1", "v2"]) {
      await first.send([version], true);
      await pass(first.platform, 1_100);
    }
    await first.send(["v3", "v4"], true);
    const second = await Life.start(X, await first[end]());
    const third = await Life.start(X, await second[end]());
    deepEqual([first.running, second.running, await third.drain()], [["v1"], ["v2"], ["v4"]]);
    deepEqual(await (await Life.start(X, await third[end]())).drain(), []);
  });
}

Deno.test("the log names a saved event's handler as before, even if the new configuration no longer has it", async () => {
  const first = await Life.start(["user:other=sh good", "user:deploy=sh bad"]);
  await first.send(numbers(2));
  const second = await Life.start(["user:other=sh good"], first.stop());
  equal(second.logged(/Dropped 1 run of 'sh #2'/).length, 1);
});

Deno.test("a run waits until its start is synced to disk, so a power failure does not repeat it", async () => {
  const life = await Life.start(X);
  await life.send(["0", "1", "2"]);
  life.disk.stall();
  life.platform.scripts[0]!.end();
  await pass(life.platform, 4_900);
  deepEqual(life.running, []);
  deepEqual(await (await Life.start(X, life.kill(true))).drain(), ["1", "2"]);
  life.disk.resume();
  deepEqual(life.running, ["1"]);
  deepEqual(await (await Life.start(X, life.kill(true))).drain(), ["2"]);
  await pass(life.platform, 200);
  deepEqual(life.logged(/could not record that on disk/), []);
});

Deno.test("a run that cannot be recorded starts with a warning: after 5 s on a stalled disk, immediately on a full one", async () => {
  const life = await Life.start([{ command: "x", events: ["user"], parallel: 2 }]);
  life.disk.stall();
  await life.send(["0", "1", "2"]);
  await pass(life.platform, 5_000);
  deepEqual(life.running, ["0", "1"]);
  match(
    life.logged(/could not record that on disk/)[0]!,
    /\[WARN\] agent: Starting 'x', .* did not respond within 5s/,
  );
  life.disk.resume();
  deepEqual(life.running, ["0", "1"]);
  life.disk.capacityBytes = 0;
  life.platform.scripts[0]!.end();
  await pass(life.platform, 50);
  deepEqual(life.running, ["1", "2"]);
  match(life.logged(/could not record that on disk/).at(-1)!, /no space left on device/);
});

for (const [end, passedMs] of [["stop", 0], ["stop", 2_000], ["kill", 2_000], ["leave", 2_000]] as const) {
  Deno.test(`saved events survive a ${end}, ${passedMs} ms after the events file ran out of room`, async () => {
    const first = await Life.start(X);
    await first.send(numbers(5));
    await pass(first.platform, 2_000);
    first.disk.capacityBytes = first.disk.content.length + 10;
    first.agent.userEvent("deploy", encodeText("unsaved"), false);
    if (passedMs > 0) await pass(first.platform, passedMs);
    const disks = await first[end]();
    ok(first.disk.faults > 0);
    first.disk.repair();
    const second = await Life.start(X, disks);
    deepEqual(await second.drain(), numbers(4, 1));
    deepEqual(second.logged(/Dropped|older than the snapshot/), []);
  });
}

for (const fate of ["completes", "never ends"]) {
  Deno.test(`the snapshot's last event time waits for a slow write of the events file that ${fate}`, async () => {
    const first = await Life.start(X);
    await first.send(numbers(3));
    await pass(first.platform, 2_000);
    const before = first.snapshotEventTime;
    first.disk.stall();
    await first.send(["3"]);
    first.stop();
    equal(first.snapshotEventTime, before);
    if (fate === "completes") first.disk.resume();
    equal(first.snapshotEventTime > before, fate === "completes");
    deepEqual(await (await Life.start(X, first.kill())).drain(), numbers(fate === "completes" ? 3 : 2, 1));
  });
}

Deno.test("the snapshot's event time catches up once the events file has room again", async () => {
  const life = await Life.start(X);
  life.disk.capacityBytes = 0;
  await life.send(["0", "1"]);
  await pass(life.platform, 2_000);
  equal(life.snapshotEventTime, 0);
  life.disk.repair();
  await pass(life.platform, 32_000);
  ok(life.snapshotEventTime > 0);
});

for (const passedMs of [0, 2_000]) {
  Deno.test(`the snapshot records an event whose run the events file cannot, ${passedMs} ms before a stop`, async () => {
    const life = await Life.start(X);
    life.disk.capacityBytes = 0;
    await life.send(["reboot"]);
    deepEqual(life.running, ["reboot"]);
    if (passedMs > 0) await pass(life.platform, passedMs);
    else life.stop();
    ok(life.snapshotEventTime > 0);
  });
}

Deno.test("a run that is still waiting for the disk at shutdown starts after the restart", async () => {
  const life = await Life.start(X);
  life.disk.stall();
  await life.send(["0", "1"]);
  life.stop();
  life.disk.resume();
  await pass(life.platform, 6_000);
  deepEqual(life.running, []);
  deepEqual(await (await Life.start(X, life.platform.disks)).drain(), ["0", "1"]);
});

Deno.test("events that arrive while the agent waits for its last handlers run after the restart", async () => {
  const life = await Life.start(X);
  life.agent.handlers.close();
  await life.send(["0"]);
  deepEqual(life.running, []);
  deepEqual(await (await Life.start(X, life.stop())).drain(), ["0"]);
  equal(life.logged(/User events queued for 'x', saved for the next start: 1$/).length, 1);
});

Deno.test("saved events are kept if the agent stops before it has finished starting", async () => {
  const first = await Life.start(X);
  await first.send(["0", "1"]);
  const second = await Life.start(X, first.stop(), false);
  deepEqual(await second.drain(), []);
  deepEqual(await (await Life.start(X, second.stop())).drain(), ["1"]);
});

Deno.test("after a restart, each script resumes where it left off, even if the events file was rewritten", async () => {
  const handlers = [...X, "user=x --other"];
  const first = await Life.start(handlers);
  const payloads = numbers(60).map((number) => number.padStart(5_000, "0"));
  await first.send(payloads);
  ok(first.disk.replacements > 1);
  first.platform.scripts[1]!.end();
  await pass(first.platform, 50);
  ok(!new TextDecoder().decode(first.disk.content).includes("SECRET"));
  const second = await Life.start(handlers, first.kill());
  deepEqual(second.platform.scripts.map(({ text, input }) => `${text} ${Number(input)}`).sort(), [
    "x --other 2",
    "x --token=SECRET 1",
  ]);
  equal((await second.drain()).length, 59 + 58);
});

Deno.test("no events file is created if the snapshot path holds something other than a snapshot", async () => {
  const disk = new SimDisk();
  disk.replace(encodeText("{}"));
  const life = await Life.start(X, new Map([["/s", disk]]));
  await life.send(["0"]);
  deepEqual([life.running, life.stop().has("/s.events")], [["0"], false]);
  equal(life.logged(/Ignoring the snapshot/).length, 1);
});

Deno.test("the saved runs survive a power failure that empties the snapshot", async () => {
  const first = await Life.start(X);
  await first.send(numbers(3));
  const disks = first.kill();
  disks.get("/s")!.replace(encodeText(""));
  deepEqual(await (await Life.start(X, disks)).drain(), ["1", "2"]);
});

for (
  const [what, snapshot, node] of [
    ["a new snapshot and another host's events file", "", "template"],
    ["a snapshot that is newer than the events file", "alive: a 10.1.0.1:7946\nevent-clock: 99\n", "a"],
  ]
) {
  Deno.test(`a restart with ${what} drops the saved runs, and says so once`, async () => {
    const first = await Life.start(X);
    await first.send(numbers(3));
    const disks = first.kill();
    const positions = disks.get("/s.events")!;
    disks.get("/s")!.replace(encodeText(snapshot!));
    const text = new TextDecoder().decode(positions.content);
    positions.replace(encodeText(text.replace('"node":"a"', `"node":"${node}"`)));
    const second = await Life.start(X, disks);
    deepEqual(await second.drain(), []);
    match(
      second.logged(/Dropped/).join(),
      /^\[WARN\] agent: Dropped 2 runs of 'x' for events from a: the snapshot is new/,
    );
    deepEqual((await Life.start(X, second.stop())).logged(/Dropped/), []);
  });
}

Deno.test("a restart without the handler drops its runs, and says so once", async () => {
  for (const handlers of [[], ["user:deploy=y"], ["user=y", "user=z"], ["user:backup=x --token=SECRET"]]) {
    const first = await Life.start(X);
    await first.send(numbers(3));
    const second = await Life.start(handlers, first.stop());
    deepEqual(await second.drain(), []);
    deepEqual(second.logged(/Dropped/), [
      "[WARN] agent: Dropped 2 runs of 'x' for events from a: the handler is no longer configured",
    ]);
    deepEqual(await (await Life.start(X, second.stop())).drain(), []);
  }
});

Deno.test("a restart logs a dropped run if an event was waiting to be coalesced and its handler is gone", async () => {
  const first = await Life.start(X);
  await first.send(["v1", "v2"], true);
  const second = await Life.start([], first.stop());
  equal(second.logged(/Dropped 1 run of 'x' for events from a: the handler is no longer/).length, 1);
});

Deno.test("a reload that removes a handler drops its queued runs, and says so", async () => {
  const life = await Life.start(X);
  await life.send(numbers(2));
  life.agent.handlers.replace([parseEventHandler("user:deploy=y")]);
  deepEqual(life.drops, [{ sender: "a", command: "x", count: 1, cause: "removed" }]);
  equal(life.logged(/Dropped 1 run of 'x' for events from a/).length, 1);
  deepEqual(await (await Life.start(X, life.stop())).drain(), []);
});

Deno.test("a reload drops a run that is waiting for the disk only if it removes that run's handler", async () => {
  for (const [handler, runs] of [["user:deploy=y", []], [X[0]!, ["0", "1"]]] as const) {
    const life = await Life.start(X);
    life.disk.stall();
    await life.send(numbers(2));
    life.agent.handlers.replace([parseEventHandler(handler)]);
    life.disk.resume();
    deepEqual([await life.drain(), life.drops.length], [runs, 2 - runs.length]);
    deepEqual(life.agent.handlers.reports().map(({ command }) => command), runs.length > 0 ? ["x"] : []);
    deepEqual(await (await Life.start(X, life.stop())).drain(), []);
  }
});

/** Each case has the handlers before and after an edit, and the runs that follow for the three queued events. */
const EDITS: Record<string, [HandlerSpec[], HandlerSpec[], string[]]> = {
  "an edited command": [X, ["user=y"], ["y 1", "y 2", "y 3"]],
  "an edited command that another handler keeps": [
    ["user:deploy=x", "user:other=x"],
    ["user:deploy=y", "user:other=x"],
    ["y 1", "y 2", "y 3"],
  ],
  "swapped commands": [["user:deploy=x", "user:b=y"], ["user:deploy=y", "user:b=x"], ["y 1", "y 2", "y 3"]],
  "a handler with retained": [
    [{ command: "x", events: ["user:deploy"], retained: true }],
    [{ command: "y", events: ["user:deploy"], retained: true }],
    ["y 1", "y 2", "y 3"],
  ],
  "a new handler beside the old one": [["user=x"], ["user=x", "user=y"], ["x 1", "x 2", "x 3"]],
  "a new handler with other tags": [X, [{ command: "y", events: ["user"], tags: { role: "db" } }], []],
  "two commands that become one": [["user=x", "user=y"], ["user=z"], []],
  "a command that had the event anyway": [["user:deploy=x", "user=y"], ["user:deploy=y"], [
    "y 1",
    "y 2",
    "y 3",
  ]],
};

for (const [name, [before, after, expected]] of Object.entries(EDITS)) {
  for (const way of ["a reload", "a restart", "a reload and a kill"]) {
    Deno.test(`queued events after ${way} with ${name}`, async () => {
      let life = await Life.start(before);
      await life.send(numbers(4));
      const started = [...life.platform.scripts];
      if (way !== "a restart") life.agent.handlers.replace(after.map(parseEventHandler));
      await pass(life.platform, 100);
      if (way === "a reload") {
        deepEqual(life.platform.scripts, started, "the next run waits for the old command");
        for (const script of started) script.end();
      } else life = await Life.start(after, way === "a restart" ? life.stop() : life.kill());
      const runs = [];
      for (await pass(life.platform, 100); life.running.length > 0; await pass(life.platform, 100)) {
        runs.push(`${life.platform.scripts[0].text} ${life.running[0]}`);
        life.platform.scripts[0].end();
      }
      deepEqual(runs, expected);
      deepEqual(await (await Life.start(after, life.stop())).drain(), []);
    });
  }
}

for (const retained of [false, true]) {
  for (const [queued, commands] of [[0, ["y"]], [1, ["y"]], [1, ["y", "z"]], [0, ["y", "x"]]] as const) {
    const name = `${queued} queued, edited to ${commands.join(" and ")}, retained: ${retained}`;
    Deno.test(`an edited command waits for a run of the old one, and reports that run (${name})`, async () => {
      const handler = (command: string) => ({ command, events: ["user:deploy"], retained });
      const life = await Life.start([handler("x")]);
      await life.send(numbers(1 + queued));
      const [{ runningSinceMs }] = life.agent.handlers.reports();
      for (const command of commands) life.agent.handlers.replace([parseEventHandler(handler(command))]);
      await life.send(["new"]);
      deepEqual(life.running, ["0"]);
      deepEqual(
        life.agent.handlers.reports().map((each) => [each.command, each.runningSinceMs, each.waiting]),
        [[commands.at(-1), runningSinceMs, queued + 1]],
      );
      deepEqual(await life.drain(), [...numbers(1 + queued), "new"]);
      equal(life.agent.handlers.reports()[0].runningSinceMs, 0);
    });
  }
}

Deno.test("a run is reported, once, if the agent is killed before the handler's script is sure to run", async () => {
  const handlers = [{ command: "x", events: ["user"], only_if: "needed" }];
  for (const [hasBegun, count] of [[false, 1], [true, 0]]) {
    const first = await Life.start(handlers);
    await first.send(["v1"]);
    if (hasBegun) first.platform.scripts[0].end();
    await pass(first.platform, 100);
    const second = await Life.start(handlers, first.kill());
    deepEqual(await second.drain(), []);
    equal(second.logged(/Dropped 1 run of 'x' for events from a: .* may not have run/).length, count);
    deepEqual((await Life.start(handlers, second.stop())).logged(/Dropped/), []);
  }
});

for (const [end, count] of [["stop", 0], ["leave", 0], ["kill", 1]] as const) {
  Deno.test(`a ${end} while a script's shell waits for its input reports ${count} dropped runs`, async () => {
    const handlers = [{ command: "x", events: ["user"], once: true }];
    const first = await Life.start(handlers);
    const runScript = first.platform.runScript.bind(first.platform);
    first.platform.runScript = (text, options) => {
      options.onStart(1_000);
      return runScript(text, { ...options, onReleased() {} });
    };
    await first.send(["0", "1"]);
    const second = await Life.start(handlers, await first[end](), false);
    equal(second.logged(/Dropped 1 run/).length, count);
    equal(second.agent.handlers.once.taken.length, 1 - count);
    second.agent.handlers.resume();
    deepEqual(await second.drain(), ["1"]);
  });
}

for (const option of ["only_if", "prepare"]) {
  Deno.test(`a run that is reported as dropped does not start when its ${option} ends after the stop`, async () => {
    const handlers = [{ command: "x", events: ["user"], [option]: "first" }];
    const first = await Life.start(handlers);
    await first.send(["v1"]);
    const disks = first.stop();
    first.platform.scripts[0].end();
    await settle();
    deepEqual(first.running, []);
    equal((await Life.start(handlers, disks)).logged(/Dropped 1 run/).length, 1);
  });
}

Deno.test("a shutdown without a snapshot counts the queued runs as dropped, including those waiting to be coalesced", async () => {
  const life = await Life.start(X, null);
  await life.send(numbers(10));
  await life.send(["v1", "v2"], true);
  life.stop();
  deepEqual(life.drops, Array(10).fill({ sender: "a", command: "x", count: 1, cause: "ended" }));
  match(
    life.lines.at(-2)!,
    /^\[WARN\] agent: Dropped 10 runs of 'x' for events from a: the agent is shutting down/,
  );
});

Deno.test("thousands of small events wait for a handler, and all run", async () => {
  const life = await Life.start(X, null);
  await life.send(numbers(3_000));
  deepEqual(await life.drain(), numbers(3_000));
});

Deno.test("above 16 MiB, the longest queue drops its oldest runs, and two log lines account for all of them", async () => {
  const life = await Life.start(["user:small=y", "user:deploy=x"], null);
  await life.send(["first", "second"], false, "small");
  await life.send(numbers(2_000).map((number) => number.padStart(9_000, "0")));
  await pass(life.platform, 10_000);
  const dropped = life.drops.length;
  const inputs = await life.drain();
  ok(dropped > 2_000 - 16 * 1024 * 1024 / 9_000 && dropped < 300, `${dropped}`);
  ok(inputs.includes("second"));
  deepEqual(
    inputs.map(Number).filter((number) => number > 0),
    numbers(1_999 - dropped, 1 + dropped).map(Number),
  );
  deepEqual(life.logged(/Dropped .* cannot keep up/).map((line) => Number(/\d+/.exec(line))), [
    1,
    dropped - 1,
  ]);
});

Deno.test("a record keeps every byte of an event, and damaged records are counted", () => {
  const name = decodeText(Uint8Array.of(0, 10, 0xff, 0xc3, 0xa9), 0, 5);
  const id = { log: 1, number: 2, stamp: 3 };
  const waiting = [null, new Uint8Array(0), Uint8Array.of(0, 255)].map((payload, key) => {
    const event = { type: "user", lTime: 2n ** 64n - 1n, name, payload, coalesce: true, id } as const;
    return { key, event, sender: "b", script: { hash: "h", command: "x" }, isBuffered: false };
  });
  const records = JSON.parse(JSON.stringify(waiting.map(encodeWaiting)));
  const damaged = [
    null,
    1,
    "x",
    [],
    { done: "0" },
    ...Object.keys(records[0]).map((key) => ({ ...records[0], [key]: {} })),
  ];
  deepEqual(decodeRecords([...damaged, ...records]), { waiting, malformed: damaged.length });
});

Deno.test("a large event evicts as many runs as it needs from the longest queue, even during a shutdown", () => {
  const { handlers } = new Fixture("user:a=a", "user:b=b");
  const dropped: string[] = [];
  handlers.dropped.onDropped = ({ command }) => dropped.push(command);
  const bytes = new Uint8Array(3_000_000);
  const send = (name, mb) =>
    handlers.onEvent({ ...userEvent(name), payload: bytes.subarray(0, mb * 1_000_000) });
  // The first event of each script starts at once, so it takes no space.
  for (const name of "a".repeat(17) + "b") send(name, 1);
  deepEqual(dropped, []);
  send("b", 3);
  deepEqual(dropped.splice(0), [..."aaa"]);
  handlers.close();
  send("b", 2);
  deepEqual(dropped, [..."aa"]);
});

Deno.test("during a long overload, dropped runs are logged once per interval, and the counts add up", () => {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const metrics = new RecordingMetrics();
  const dropped = new DroppedRuns(clock, logger, metrics);
  for (let second = 0; second < 30; second++) {
    dropped.add("x", "a", "full");
    dropped.flushLogThrottled();
    clock.runFor(1_000);
  }
  deepEqual(logger.lines.map((line) => Number(/\d+/.exec(line))), [1, 9, 10, 10]);
  equal(metrics.valuesOf("agent.handlers.dropped").length, 30);
});

Deno.test("a late reply from the disk does not start a run that has already started or was cancelled", () => {
  const clock = new SimClock();
  const syncs = [];
  const saved = new SavedEvents(
    { restored: [], sync: (done) => syncs.push(done) },
    clock,
    new RecordingLogger(),
  );
  const started = [];
  saved.recordStart(undefined, "x", () => started.push("timed out"));
  const cancel = saved.recordStart(undefined, "x", () => started.push("cancelled"));
  cancel();
  clock.runFor(10_000);
  for (const done of syncs) done();
  deepEqual(started, ["timed out"]);
});
