import { deepEqual, equal, match, ok, rejects, throws } from "../../support/assert.ts";
import type { ClusterEvent, QueryOptions } from "../../../lib/library/cluster.ts";
import { loadRe2 } from "../../../lib/support/regex/re2_engine.ts";
import { WAITING_EVENTS_MAX } from "../../../lib/library/event_streams.ts";
import { type Member, startMember } from "../../../lib/library/member.ts";
import type { Log, MemberOptions } from "../../../lib/library/member_options.ts";
import { ANY_HOST, CutKind } from "../../../lib/sim/faults.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { FakePlatform, type FakeWorld, inTime, pass, settle } from "../../support/fakes/platform.ts";

/** Starts members in one simulated network. */
function newNetwork(world: FakeWorld = {}) {
  const platform = new FakePlatform(world);
  const start = (name: string, host: string, options: MemberOptions = {}): Promise<Member> =>
    inTime(platform, startMember({ name, bind: host, ...options }, platform));
  return { platform, start };
}

async function pairOf(options: MemberOptions = {}) {
  const { platform, start } = newNetwork();
  const a = await start("a", "10.0.0.1", options);
  const b = await start("b", "10.0.0.2", { join: ["10.0.0.1"] });
  equal((await a.members()).length, 2);
  return { platform, start, a, b };
}

/** The next event of a stream that already has one. */
async function next(platform: FakePlatform, events: AsyncIterator<ClusterEvent>): Promise<ClusterEvent> {
  const { done, value } = await inTime(platform, events.next());
  ok(!done, "the stream has not ended");
  return value;
}

Deno.test("Member: a stream begins with the members, and continues with their changes and with messages", async () => {
  const { platform, a, b } = await pairOf();
  const events = a.events();
  const first = await next(platform, events);
  equal(first.type === "members" && first.members.map(({ name }) => name).join(), "a,b");
  await inTime(platform, b.setTags({ role: "api" }));
  const { type, member } = await next(platform, events) as Extract<ClusterEvent, { member: unknown }>;
  deepEqual([type, member], [
    "member-update",
    { name: "b", host: "10.0.0.2", port: 7946, tags: { role: "api" }, status: "alive" },
  ]);
  await b.emit("clear", "user:42");
  await b.emit("clear", new Uint8Array([0xff]));
  const messages = [await next(platform, events), await next(platform, events)];
  deepEqual(messages.map((event) => event.type === "user" && event.text), ["user:42", "\ufffd"]);
  await inTime(platform, b.leave());
  equal((await next(platform, events)).type, "member-leave");
  a.close();
  deepEqual(await events.next(), { done: true, value: undefined });
  equal(await a.closed, undefined);
});

Deno.test("Member: after too many unread events, a stream reports a gap with the current member list", async () => {
  const { platform, a, b } = await pairOf();
  const events = a.events();
  await next(platform, events);
  for (let i = 0; i < WAITING_EVENTS_MAX + 1; i++) await a.emit("tick", `${i}`);
  await inTime(platform, b.leave());
  const gap = await next(platform, events);
  deepEqual(gap.type === "members" && [gap.afterGap, gap.members.map(({ status }) => status)], [
    true,
    ["alive", "left"],
  ]);
  await a.emit("tick", "later");
  const after = await next(platform, events);
  equal(after.type === "user" && after.text, "later");
});

Deno.test("Member: programs can start in any order, and names are resolved again", async () => {
  const hosts: Record<string, string[]> = {};
  const lines: string[] = [];
  const { platform, start } = newNetwork({ hosts });
  const log = (level: string, text: string) => void lines.push(`${level} ${text}`);
  const early = await start("early", "10.0.0.1", { join: ["seed"], log });
  equal((await early.members()).length, 1);
  match(lines.join("\n"), /warn library: The join failed, trying again: .*lookup seed: no such host/);
  await start("seed", "10.0.0.2");
  hosts["seed"] = ["10.0.0.2"];
  await pass(platform, 10_000);
  equal((await early.members()).length, 2);
});

/** Returns the lines that `run` prints with `console.error`. */
async function printedBy(run: () => Promise<void>): Promise<string[]> {
  const { error } = console;
  const lines: string[] = [];
  console.error = (line) => lines.push(line);
  await run().then(settle).finally(() => console.error = error);
  return lines;
}

const KEYS = ["AAAAAAAAAAAAAAAAAAAAAA==", "BAAAAAAAAAAAAAAAAAAAAA=="];

Deno.test("Member: without a log, a rejected join is printed once, even if the member reaches itself", async () => {
  const cases: [theirs: MemberOptions, ours: MemberOptions, cause: RegExp][] = [
    [{ encryptKey: KEYS[0] }, { encryptKey: KEYS[1] }, /No installed keys could decrypt.*"encryptKey"$/],
    [{ encryptKey: KEYS[0] }, {}, /encryption is not configured/],
    [{}, { encryptKey: KEYS[0] }, /remote state is not encrypted/],
    [{ label: "a" }, { label: "b" }, /EOF means/],
  ];
  for (const [theirs, ours, cause] of cases) {
    for (const join of [["10.0.0.1"], ["10.0.0.9", "10.0.0.2", "10.0.0.1"]]) {
      const lines = await printedBy(async () => {
        const { platform, start } = newNetwork();
        await start("a", "10.0.0.1", theirs);
        await start("b", "10.0.0.2", { ...ours, join });
        await pass(platform, 60_000);
      });
      equal(lines.length, 1, lines.join("\n"));
      match(
        lines[0]!,
        /^serf-agent: This member is alone: Failed to join 10\.0\.0\.1:7946/,
      );
      match(lines[0]!, cause);
    }
  }
});

Deno.test("Member: without a log, a warning is printed if the snapshot path holds another kind of file, which is left intact", async () => {
  const { platform, start } = newNetwork();
  const disk = new SimDisk();
  disk.content = new TextEncoder().encode("{}");
  platform.disks.set("/package.json", disk);
  const lines = await printedBy(async () => {
    await start("a", "10.0.0.1");
    const b = await start("b", "10.0.0.2", { join: ["10.0.0.1"], snapshot: "/package.json" });
    equal((await b.members()).length, 2);
    await inTime(platform, b.leave());
  });
  equal(lines.length, 1);
  match(lines[0]!, /^serf-agent: Ignoring the snapshot: the file contains something else/);
  equal(new TextDecoder().decode(disk.content), "{}");
});

Deno.test("Member: without a log, nothing is printed about members that start late, crash or belong to another cluster", async () => {
  const lines = await printedBy(async () => {
    const { platform, start } = newNetwork();
    const a = await start("a", "10.0.0.1", { join: ["10.0.0.2"] });
    await start("foreign", "10.0.0.9", { label: "other" });
    const b = await start("b", "10.0.0.2", { join: ["10.0.0.9", "10.0.0.1"] });
    equal((await b.members()).length, 2);
    b.close();
    await pass(platform, 60_000);
    equal((await a.members())[1]!.status, "failed");
  });
  deepEqual(lines, []);
});

Deno.test("Member: an oversized answer prints an error on both members, but a late answer prints nothing", async () => {
  const lines = await printedBy(async () => {
    const { platform, a, b } = await pairOf();
    let answerLate = (_: string) => {};
    a.answer("late", () => new Promise((resolve) => answerLate = resolve));
    a.answer("long", () => "x".repeat(100_000));
    for (const name of ["late", "long"]) await inTime(platform, b.query(name, "", { timeoutMs: 500 }).next());
    await pass(platform, 5_000);
    answerLate("x");
  });
  equal(lines.length, 2, lines.join("\n"));
  match(lines[0]!, /"long": .*exceeds limit/);
  match(lines[1]!, /^serf-agent: Lost the response from a for query long: .*exceeds limit/);
});

Deno.test("Member: an error thrown by a query handler is printed, unless the program has a log", async () => {
  const logged: string[] = [];
  const log: Log = (level, text) => void logged.push(`${level} ${text}`);
  const lines = await printedBy(async () => {
    for (const options of [{}, { log }]) {
      const { platform, a, b } = await pairOf(options);
      a.answer("load", () => Promise.reject(new Error("no idea")));
      await inTime(platform, b.query("load").next());
    }
  });
  deepEqual(lines, ['serf-agent: No answer to the query "load": no idea']);
  ok(logged.includes('error library: No answer to the query "load": no idea'));
});

Deno.test("Member: a join that fails after close() does not log that it will try again", async () => {
  const { platform, start } = newNetwork();
  let fail = (_: Error) => {};
  platform.resolveHost = () => new Promise((_, reject) => fail = reject);
  const lines: string[] = [];
  const member = await start("a", "10.0.0.1", { join: ["seed"], log: (_, text) => void lines.push(text) });
  member.close();
  fail(new Error("late"));
  await settle();
  deepEqual(lines.filter((line) => line.includes("trying again")), []);
});

Deno.test("Member: queries end at once when all have answered or declined", async () => {
  const { platform, a, b } = await pairOf({ log: () => {} });
  const ask = async (name: string) => {
    const startMs = platform.clock.nowMs();
    const answers: string[] = [];
    const asked = (async () => {
      for await (const { from, text } of a.query(name, "x", { timeoutMs: 10_000 })) {
        answers.push(`${from} ${text}`);
      }
    })();
    await inTime(platform, asked);
    ok(platform.clock.nowMs() - startMs < 2_000, `${platform.clock.nowMs() - startMs} ms`);
    return answers;
  };
  deepEqual(await ask("load"), []);
  const end = b.answer("load", ({ text }) => Promise.resolve(`${text}!`));
  a.answer("load", () => {
    throw new Error("no idea");
  });
  deepEqual(await ask("load"), ["b x!"]);
  throws(() => b.answer("load", () => "2"), /already has an answer/);
  end();
  b.answer("load", () => undefined);
  end();
  deepEqual(await ask("load"), []);
});

Deno.test("Member: iterating over a query's answers throws if a tag filter is not a valid regular expression", async () => {
  const { platform, a } = await pairOf();
  await loadRe2();
  const answers = a.query("load", "", { tags: { role: "(" } });
  await rejects(inTime(platform, answers.next()), /^Error: error parsing regexp: missing closing \)/);
  const none = a.query("load", "", { tags: { role: "nobody" } });
  deepEqual(await inTime(platform, none.next()), { done: true, value: undefined });
});

Deno.test("Member: the default name includes a non-default port, so two members on one host can join each other", async () => {
  const { start } = newNetwork();
  const first = await start("host", "10.0.0.1", { name: undefined });
  const join = "10.0.0.9, 10.0.0.1".split(",");
  const second = await start("host", "10.0.0.1:7947", { name: undefined, join });
  deepEqual([first.name, second.name], ["host", "host-7947"]);
  equal((await first.members()).length, 2);
});

Deno.test("Member: the loser of a name conflict closes, and gives the reason in `closed` and in later calls", async () => {
  const { platform, start, a } = await pairOf();
  await start("c", "10.0.0.3", { join: ["10.0.0.1"] });
  const twin = await start("a", "10.0.0.4", { join: ["10.0.0.2"] });
  const [loser] = await inTime(
    platform,
    Promise.race([a.closed.then(() => [a]), twin.closed.then(() => [twin])]),
    60_000,
  );
  const reason = await loser!.closed;
  match(reason!.message, /^Another member has the name a, .* Give each member its own name$/);
  await rejects(loser!.emit("x"), { message: reason!.message });
});

Deno.test("Member: an event stream throws the reason when a name conflict closes the member", async () => {
  const { platform, start, a, b } = await pairOf();
  const c = await start("c", "10.0.0.3", { join: ["10.0.0.1"] });
  const twin = await start("b", "10.0.0.4", { join: ["10.0.0.1"] });
  const ends = [b, twin].map(async (member) => {
    for await (const _ of member.events()) { /* until the end */ }
  });
  const failed = Promise.any(ends.map((end) => end.then(() => Promise.reject(), (error: Error) => error)));
  match((await inTime(platform, failed, 60_000)).message, /has the name b/);
  for (const member of [a, b, c, twin]) member.close();
});

Deno.test("Member: a restart with a snapshot finds the others again", async () => {
  const { platform, start, a, b } = await pairOf({ snapshot: "/snapshot" });
  await pass(platform, 1_000);
  a.close();
  await pass(platform, 30_000);
  const again = await start("a", "10.0.0.1", { snapshot: "/snapshot" });
  await pass(platform, 5_000);
  deepEqual((await again.members()).map(({ name }) => name).sort(), ["a", "b"]);
  equal((await b.members()).find(({ name }) => name === "a")!.status, "alive");
  await inTime(platform, again.leave());
  await pass(platform, 60_000);
  const third = await start("a", "10.0.0.1", { snapshot: "/snapshot" });
  await pass(platform, 500);
  equal((await third.members()).length, 2, "also after a leave");
});

Deno.test("Member: with only a snapshot, the start waits for the join, so that the first message arrives", async () => {
  const { platform, start, a, b } = await pairOf({ snapshot: "/snapshot" });
  await inTime(platform, a.leave());
  for (let i = 0; i < 3; i++) await b.emit("clear", "key");
  await pass(platform, 1_000);
  const events = b.events();
  await next(platform, events);
  const again = await start("a", "10.0.0.1", { snapshot: "/snapshot" });
  equal((await again.members()).length, 2);
  await again.emit("clear", "key");
  deepEqual([(await next(platform, events)).type, (await next(platform, events)).type].sort(), [
    "member-join",
    "user",
  ]);
});

Deno.test("Member: with only a snapshot, a member starts at once if the others are down, and finds them later", async () => {
  const { platform, start, a, b } = await pairOf({ snapshot: "/snapshot" });
  await pass(platform, 1_000);
  for (const member of [a, b]) member.close();
  const startMs = platform.clock.nowMs();
  const again = await start("a", "10.0.0.1", { snapshot: "/snapshot" });
  ok(platform.clock.nowMs() - startMs < 3_000);
  await pass(platform, 10_000);
  await start("b", "10.0.0.2");
  await pass(platform, 30_000);
  equal((await again.members()).length, 2);
});

Deno.test("Member: without a log, an unresolved name conflict is printed", async () => {
  const lines = await printedBy(async () => {
    const { platform, start } = newNetwork();
    await start("api", "10.0.0.1");
    await start("api", "10.0.0.2", { join: ["10.0.0.1"] });
    await pass(platform, 20_000);
  });
  match(lines[0]!, /^serf-agent: No member voted on which agent owns the name 'api'.*Rename one of the two/);
});

Deno.test("Member: a member with both the new and the old key can join at every step of a key rotation", async () => {
  const [old, key] = KEYS as [string, string];
  for (const theirs of [[old, key], [key, old], [key]]) {
    const { start } = newNetwork();
    await start("a", "10.0.0.1", { encryptKey: theirs });
    const b = await start("b", "10.0.0.2", { encryptKey: [key, old], join: ["10.0.0.1"] });
    equal((await b.members()).length, 2);
  }
});

Deno.test("Member: a query for an empty list of members reaches none", async () => {
  const { platform, a, b } = await pairOf();
  for (const member of [a, b]) member.answer("restart", () => "done");
  equal((await inTime(platform, a.query("restart", "", { nodes: [] }).next())).done, true);
  equal((await inTime(platform, a.query("restart", "", { nodes: ["b"] }).next())).value.from, "b");
});

Deno.test("Member: queries and answers can have the documented sizes", async () => {
  const { platform, a, b } = await pairOf();
  b.answer("q", () => "x".repeat(60_000));
  equal((await inTime(platform, a.query("q", "y".repeat(850)).next())).value.text.length, 60_000);
});

Deno.test("Member: an empty advertise address is ignored", async () => {
  equal((await newNetwork().start("a", "10.0.0.1", { advertise: "" })).host, "10.0.0.1");
});

Deno.test("Member: an invalid option is rejected with a one-line error", async () => {
  const { start } = newNetwork({ taken: ["10.0.0.9:7946"] });
  const cases: [MemberOptions, RegExp][] = [
    [{ name: "" }, /^The node name must not be empty$/],
    [{ encryptKey: "secret" }, /^encryptKey is not a key: it must have 16, 24 or 32 bytes in base64/],
    [
      { bind: "10.0.0.9" },
      /^bind: listen tcp 10.0.0.9:7946: bind: address already in use. "bind" with port 0 takes a free port$/,
    ],
    [{ bind: "1:2:3" }, /^bind: address 1:2:3: too many colons in address$/],
    [{ snapshot: "/none/x" }, /^snapshot: open \/none\/x: no such file or directory$/],
    [{ profile: "lna" as "lan" }, /^profile must be lan, wan or local, not lna$/],
    [{ tags: { port: 80 as unknown as string } }, /^The tag "port" is not a string$/],
    [{ tags: { a: "x".repeat(600) } }, /512 bytes/],
    [
      { tags: new Map([["role", "api"]]) as unknown as Record<string, string> },
      /^Tags must be an object, such as/,
    ],
    [{ join: "10.0.0.1" as unknown as string[] }, /^join must be a list of addresses/],
    [{ join: [undefined as unknown as string] }, /^join must be a list of addresses/],
    [{ join: [" "] }, /^join must be a list of addresses/],
    [{ join: [":7946"] }, /^join must be a list of addresses, such as \["10.0.0.1"\], not \[":7946"\]$/],
    [{ join: ["10.0.0.1:79460"] }, /^join must be a list of addresses/],
    [{ join: ["http://10.0.0.2:7946"] }, /^join must be a list of addresses/],
    [{ join: ["10.0.0.2,10.0.0.3"] }, /^join must be a list of addresses/],
    [{ join: ["10.0.0.2 10.0.0.3"] }, /^join must be a list of addresses/],
    [{ encryptKey: [] }, /^encryptKey is not a key/],
    [{ encryptKey: [KEYS[0]!, ""] }, /^encryptKey is not a key/],
    [
      { encryptkey: "x" } as MemberOptions,
      /^There is no option "encryptkey"\. The options are name, bind, .*, log$/,
    ],
    [{ bind: 7946 as unknown as string }, /^The option "bind" must be a string$/],
    [{ log: true as unknown as Log }, /^The option "log" must be a function$/],
  ];
  for (const [options, message] of cases) await rejects(start("a", "10.0.0.1", options), { message });
});

Deno.test("Member: an invalid call fails with an error that says what is wrong", async () => {
  const { platform, a } = await pairOf();
  await rejects(a.emit("x", "y".repeat(600)), /exceeds configured limit of 512 bytes/);
  await a.emit("x", "y".repeat(469));
  await rejects(
    a.emit("x", 5 as unknown as string),
    /A payload must be a string or a Uint8Array, not number/,
  );
  throws(
    () => a.answer("load", "0.5" as unknown as () => string),
    /^TypeError: An answer must be a function$/,
  );
  const unset = undefined as unknown as string;
  await rejects(a.emit(unset), /^TypeError: A name must be a string, not undefined$/);
  throws(() => a.query(unset), /^TypeError: A name must be a string, not undefined$/);
  throws(() => a.answer(unset, () => ""), /^TypeError: A name must be a string, not undefined$/);
  await rejects(
    a.setTags("api" as unknown as Record<string, string>),
    /^TypeError: Tags must be an object, such as/,
  );
  const nodes = [5] as unknown as string[];
  throws(() => a.query("x", "", { nodes }), /^TypeError: The option "nodes" must be a list of strings$/);
  throws(() => a.query("_serf_ping"), /Names that begin with _serf_ are reserved/);
  throws(
    () => a.query("x", "", { timeoutMs: -1 }),
    /timeoutMs must be a number of milliseconds above 0, not -1/,
  );
  throws(() => a.query("x", "", { timeout: 5 } as QueryOptions), /^TypeError: There is no option "timeout"/);
  await rejects(a.join("10.0.0.2" as unknown as string[]), /join must be a list of addresses/);
  await rejects(inTime(platform, a.join(["nowhere"])), /^Error: Failed to resolve nowhere: lookup nowhere/);
  a.close();
  await settle();
  await rejects(a.members(), { message: "The member a is closed" });
});

/** Reads a stream up to the message `last`. @returns the names of the messages, and `gap` for each gap. */
async function readUntil(platform: FakePlatform, events: AsyncIterator<ClusterEvent>, last: string) {
  const seen: string[] = [];
  while (seen.at(-1) !== last) {
    const event = await next(platform, events);
    if (event.type === "user") seen.push(event.name);
    else if (event.type === "members" && event.afterGap) seen.push("gap");
  }
  return seen;
}

Deno.test("Member: a gap is marked before the later messages of its sender", async () => {
  const { platform, start, a, b } = await pairOf();
  const c = await start("c", "10.0.0.3", { join: ["10.0.0.1"] });
  const { faults } = platform.network;
  const events = c.events();
  await inTime(platform, a.emit("before"));
  await pass(platform, 1_000);
  faults.cut(ANY_HOST, "10.0.0.3:7946");
  for (const sender of [a, b]) await inTime(platform, sender.emit("lost"));
  await pass(platform, 1_500);
  // Gossip arrives again, but nothing can be fetched.
  faults.repair(ANY_HOST, "10.0.0.3:7946", CutKind.datagrams);
  for (const sender of [a, b]) await inTime(platform, sender.emit("after"));
  await pass(platform, 6_000);
  await inTime(platform, a.emit("end"));
  const seen = await readUntil(platform, events, "end");
  match(seen.join(), /^before,gap,after,(gap,)?after,end$/);
});

Deno.test("Member: after a restart with a snapshot, the first stream has the messages that were sent meanwhile", async () => {
  const { platform, start, a, b } = await pairOf({ snapshot: "/a" });
  await inTime(platform, b.emit("old"));
  await pass(platform, 1_000);
  a.close();
  await inTime(platform, a.closed);
  await inTime(platform, b.emit("meanwhile"));
  await pass(platform, 5_000);
  const again = await start("a", "10.0.0.1", { snapshot: "/a" });
  await pass(platform, 3_000);
  const first = again.events();
  const second = again.events();
  await inTime(platform, b.emit("end"));
  // The earlier run has not read "old".
  deepEqual(await readUntil(platform, first, "end"), ["gap", "meanwhile", "end"]);
  deepEqual(await readUntil(platform, second, "end"), ["end"]);
});
