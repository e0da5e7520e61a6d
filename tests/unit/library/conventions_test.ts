/** Signals, `await using`, error codes, pauses and statistics. */
import { SerfError } from "../../../mod.ts";
import { TestNetwork } from "../../../testing.ts";
import { Member, startMember } from "../../../lib/library/member.ts";
import { toSerfOptions } from "../../../lib/library/option_checks.ts";
import { resolveMemberlistOptions } from "../../../lib/memberlist/options.ts";
import { ANY_HOST } from "../../../lib/sim/faults.ts";
import { deepEqual, equal, match, ok, rejects, throws } from "../../support/assert.ts";
import { FakePlatform } from "../../support/fakes/platform.ts";
import { testBoth, World } from "./world.ts";

const KEYS = ["MDEyMzQ1Njc4OWFiY2RlZg==", "ZmVkY2JhOTg3NjU0MzIxMA=="] as const;
const reasonOf = (call: Promise<unknown>) => call.then(() => "no error", (error) => error);

testBoth("a call with an aborted signal throws its reason, and has no effect", async (world) => {
  const a = await world.start("a");
  const b = await world.start("b");
  const options = { signal: AbortSignal.abort("why") };
  const events = await world.follow(b);
  const asked: string[] = [];
  b.answer("q", ({ name }) => void asked.push(name));
  const calls = [
    a.members(options),
    a.stats(options),
    a.emit("x", "", options),
    a.setTags({ x: "y" }, options),
    a.request("b", "q", "", options),
    a.query("q", "", options).next(),
    a.events(options).next(),
    ...a instanceof Member ? [a.join(["10.0.0.2"], options)] : [],
  ];
  deepEqual(await world.wait(Promise.all(calls.map(reasonOf))), calls.map(() => "why"));
  await world.pass(4_000);
  deepEqual([asked, events.filter(({ type }) => type === "user" || type === "member-update")], [[], []]);
  for (const wrong of [options.signal, { signal: new AbortController() }, { signal: null }]) {
    throws(() => a.events(wrong as never), /Pass an AbortSignal/);
    await rejects(a.members(wrong as never), /Pass an AbortSignal/);
  }
});

testBoth(
  "aborting a signal rejects the pending calls, and queued calls are never sent",
  async (world) => {
    const a = await world.start("a");
    const b = await world.start("b");
    const controller = new AbortController();
    const options = { signal: controller.signal };
    const other = await world.follow(a);
    let runs = 0;
    b.answer("slow", () => (runs++, new Promise(() => {})));
    const calls = [
      Array.fromAsync(a.events(options)),
      Array.fromAsync(a.query("slow", "", options)),
      ...Array.from({ length: 300 }, () => a.request("b", "slow", "", options)),
    ].map(reasonOf);
    await world.pass(1_000);
    controller.abort("why");
    deepEqual(new Set(await world.wait(Promise.all(calls), 0)), new Set(["why"]));
    await world.wait(b.emit("still"));
    await world.pass(1_000);
    equal(runs, 1 + 256);
    ok(other.some((event) => event.type === "user"));
  },
);

Deno.test("Client: aborting a signal rejects the calls that are waiting for a reconnect, and they are never sent", async () => {
  const world = new World("Client");
  const a = await world.start("a");
  const controller = new AbortController();
  const options = { signal: controller.signal };
  const events = await world.follow(a);
  const asked: string[] = [];
  world.agents.get("a")!.onEvent(({ type }) => void (type === "query" && asked.push(type)));
  world.connections[0]!.close();
  await world.pass(50);
  const calls = [a.emit("late", "", options), a.events(options).next(), a.request("a", "q", "", options)].map(
    reasonOf,
  );
  await world.pass(0);
  controller.abort("why");
  deepEqual(await world.wait(Promise.all(calls), 0), ["why", "why", "why"]);
  await world.pass(1_000);
  deepEqual(events.filter(({ type }) => type === "user"), []);
  deepEqual(asked, []);
});

Deno.test("Member: aborting a signal interrupts a start or a leave, and closes the member", async () => {
  const world = new World("Member");
  const controller = new AbortController();
  const a = await world.start("a") as Member;
  const b = await world.start("b") as Member;
  const leaving = reasonOf(b.leave({ signal: controller.signal }));
  world.platform.network.faults.cut(ANY_HOST, "10.0.0.1:7946");
  const options = { name: "c", bind: "10.0.0.7", join: ["10.0.0.1"], signal: controller.signal };
  const starting = startMember(options, world.platform);
  await world.pass(100);
  controller.abort("why");
  equal(await world.wait(leaving, 0), "why");
  await world.wait(Promise.all([b.closed, (await world.wait(starting, 0)).closed]), 2_500);
  // Programs pass the method to `process.once`.
  await world.wait(a.leave("SIGTERM" as never));
});

testBoth("after disposal by `await using`, calls fail with SERF_CLOSED", async (world) => {
  const a = await world.start("a");
  const b = await world.start("b");
  equal(b.name, "b");
  await world.wait(b[Symbol.asyncDispose]());
  await world.wait(b[Symbol.asyncDispose]());
  equal((await world.wait(a.members()))[1]!.status, world.kind === "Member" ? "left" : "alive");
  const calls = [
    b.members(),
    b.emit("x"),
    b.setTags({}),
    b.stats(),
    (async () => await b.query("q").next())(),
  ];
  deepEqual(
    new Set((await world.wait(Promise.all(calls.map(reasonOf)))).map(({ code }) => code)),
    new Set(["SERF_CLOSED"]),
  );
  a.close();
  await world.wait(a[Symbol.asyncDispose]());
});

Deno.test("Member: in a test network, `await using` leaves the cluster without waiting for virtual time to pass", async () => {
  const network = new TestNetwork();
  const [a, b] = await network.start("a", "b");
  await b[Symbol.asyncDispose]();
  await network.until(async () => (await a.stats()).alone?.reason === "left");
});

testBoth(
  "oversized tags and queries fail with SERF_TOO_LARGE, but an argument of the wrong type is not a SerfError",
  async (world) => {
    const a = await world.start("a");
    const long = "x".repeat(2_000);
    const calls = [a.setTags({ long }), (async () => await a.query("q", long).next())(), a.emit(7 as never)];
    const errors = await world.wait(Promise.all(calls.map(reasonOf)));
    deepEqual(errors.map((error) => error instanceof SerfError && error.code), [
      "SERF_TOO_LARGE",
      "SERF_TOO_LARGE",
      false,
    ]);
    class Own extends SerfError {}
    ok(!(errors[0] instanceof Own) && new Own("SERF_BUSY", "") instanceof Own);
  },
);

Deno.test("Member: a pause is reported as a gap only if it was long enough for the member to be declared failed", async () => {
  const world = new World("Member");
  const a = await world.start("a");
  const events = await world.follow(a);
  const { simClock } = world.platform;
  const now = simClock.nowMs.bind(simClock);
  for (const [pauseMs, gaps] of [[3_000, 0], [7_000, 1]] as const) {
    // The program finds that the time has jumped.
    simClock.nowMs = () => now() + pauseMs;
    await world.pass(1_000);
    equal(events.filter((event) => event.type === "members" && event.afterGap).length, gaps);
    simClock.nowMs = now;
    await world.pass(1_000);
  }
  match(world.lines.join(), /The event loop was blocked for about [78] s/);
});

testBoth("stats() counts the members and what the program has done", async (world) => {
  const a = await world.start("a");
  const b = await world.start("b");
  await world.follow(a);
  a.answer("q", ({ text }) => text || Promise.reject(new Error("empty")));
  await world.wait(Promise.all([a.emit("x"), b.emit("y"), Array.fromAsync(a.query("q", "1"))]));
  await world.wait(Promise.allSettled([a.request("a", "q", "1"), a.request("a", "q")]));
  await world.pass(5_000);
  deepEqual(await world.wait(a.stats()), {
    name: "a",
    members: { alive: 2, leaving: 0, left: 0, failed: 0 },
    healthScore: 0,
    encrypted: false,
    gossipQueue: 0,
    callsRunning: 0,
    callsWaiting: 0,
    counters: {
      messagesSent: 1,
      messagesReceived: 2,
      gaps: 0,
      queriesSent: 1,
      requestsSent: 2,
      requestsFailed: 1,
      answersSent: 2,
      answersFailed: 1,
    },
  });
});

testBoth("stats() says why a member is alone", async ({ kind }) => {
  const pairs = [
    [{ encryptKey: KEYS[0] }, { encryptKey: KEYS[1] }, "key", "key"],
    [{ encryptKey: KEYS[0] }, {}, "key", "key"],
    [{}, { encryptKey: KEYS[1] }, "key", "key"],
    // The report of an agent does not count the packets with another label.
    [{ label: "x" }, { label: "y" }, kind === "Member" ? "label" : "no-contact", "rejected"],
  ] as const;
  for (const [first, second, ...reasons] of pairs) {
    const world = new World(kind);
    const both = [await world.start("a", first), await world.start("b", second)];
    const stats = await world.wait(Promise.all(both.map((each) => each.stats())));
    deepEqual(
      stats.map(({ alone }) => alone?.reason),
      reasons,
      JSON.stringify(stats.map(({ alone }) => alone)),
    );
  }
  const world = new World(kind);
  const a = await world.start("a");
  const why = async (cluster = a) => (await world.wait(cluster.stats())).alone?.reason;
  equal(await why(), "no-contact");
  await world.wait((await world.start("b", {}, "Member") as Member).leave());
  equal(await why(), "left");
  await world.start("c");
  equal(await why(), undefined);
  world.platform.network.faults.cut(ANY_HOST, "10.0.0.1:7946");
  equal(await why(await world.start("d")), "unreachable");
  await world.pass(30_000);
  equal(await why(), "failed");
});

Deno.test("Member: an unresolvable host is reported as unreachable, even if its name contains 'encryption'", async () => {
  const a = await new World("Member").start("a", { join: ["encryption-api.invalid"] });
  const { alone } = await a.stats();
  equal(alone?.reason, "unreachable", alone?.text);
});

Deno.test("Member: the host property survives object spread and JSON.stringify()", async () => {
  const [a] = await new TestNetwork().start("a");
  deepEqual([{ ...a }.host, JSON.parse(JSON.stringify(a)).host], [a.host, a.host]);
});

Deno.test("Member: packetSize and disableDeathWatch reach the engine", async () => {
  const { memberlist } = toSerfOptions({ packetSize: 1_200, disableDeathWatch: true }, new FakePlatform());
  deepEqual([memberlist.packetBytesMax, memberlist.deathWatch], [1_200, false]);
  const defaults = toSerfOptions({ name: "a" }, new FakePlatform()).memberlist;
  deepEqual(defaults, resolveMemberlistOptions({ name: "a", leftMemoryMs: defaults.leftMemoryMs }));
  await rejects(
    new World("Member").start("a", { packetSize: 1_500 }),
    /packetSize must be a whole number from 576/,
  );
});
