/** Requests to one member, and the turns of many calls. */
import { SerfError } from "../../../mod.ts";
import { Calls, type Results } from "../../../lib/library/calls.ts";
import { ANY_HOST } from "../../../lib/sim/faults.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { testBoth, World } from "./world.ts";

const never = () => new Promise<never>(() => {});
const codeOf = (call: Promise<unknown>) =>
  call.then(() => "answered", (error) => error instanceof SerfError ? error.code : error);
const times = <T>(count: number, make: (index: number) => T) =>
  Array.from({ length: count }, (_, i) => make(i));

testBoth("a request returns the answer of one member, with 60 KB in both directions", async (world) => {
  const a = await world.start("a");
  const b = await world.start("b");
  const c = await world.start("c");
  for (const each of [a, b, c]) each.answer("echo", ({ from, text }) => `${from}${text.slice(1)}`);
  await world.pass(500);
  for (const to of ["b", "a"]) {
    for (const text of ["x", "x".repeat(60_000)]) {
      const answer = await world.wait(a.request(to, "echo", text));
      deepEqual([answer.from, answer.text], [to, `a${text.slice(1)}`]);
    }
  }
  equal((await world.wait(c.stats())).counters.answersSent, 0);
});

testBoth("a request that cannot be answered fails immediately, with a code that says why", async (world) => {
  const a = await world.start("a");
  const b = await world.start("b");
  b.answer("throws", () => Promise.reject(new RangeError("response exceeds limit\nof mine")));
  b.answer("number", () => 7 as never);
  b.answer("nothing", () => undefined);
  b.answer("sized", ({ text }) => new Uint8Array(Number(text)));
  b.answer("removed", () => "x")();
  await world.pass(500);
  const ask = (to: string, name: string, payload?: string) =>
    world.wait(codeOf(a.request(to, name, payload)), 150);
  equal(await ask("nobody", "sized"), "SERF_UNKNOWN_MEMBER");
  equal(await ask("", "sized"), "SERF_UNKNOWN_MEMBER");
  equal(await ask("b", "other"), "SERF_NO_HANDLER");
  equal(await ask("b", "removed"), "SERF_NO_HANDLER");
  equal(await ask("a", "sized"), "SERF_NO_HANDLER");
  equal(await ask("b", "throws"), "SERF_HANDLER_FAILED");
  equal(await ask("b", "number"), "SERF_HANDLER_FAILED");
  equal(await ask("b", "nothing"), "SERF_DECLINED");
  equal(await ask("b", "sized", "62000"), "SERF_TOO_LARGE");
  equal(await ask("b", "sized", "2000000"), "SERF_TOO_LARGE");
  equal(await ask("b", "sized", "0".repeat(62_000)), "SERF_TOO_LARGE");
  equal(await ask("b", "sized", "0".repeat(2_000_000)), "SERF_TOO_LARGE");
  equal(await ask("b", "sized", "0"), "answered");
  const { message } = await world.wait(a.request("b", "throws").catch((error) => error));
  match(message, /^b has not answered the request "throws": its handler has failed: response .*of mine$/);
  deepEqual(world.lines.filter((line) => line.includes("Lost")), []);
});

testBoth(
  "a request whose handler may have run fails with SERF_TIMEOUT, or with SERF_CLOSED if the caller closes",
  async (world) => {
    const a = await world.start("a");
    const b = await world.start("b");
    b.answer("slow", never);
    await world.pass(500);
    equal(await world.wait(codeOf(a.request("b", "slow", "", { timeoutMs: 900 })), 1_000), "SERF_TIMEOUT");
    const running = codeOf(a.request("b", "slow", "", { timeoutMs: 60_000 }));
    await world.pass(100);
    b.close();
    equal(await world.wait(running), "SERF_TIMEOUT");
    world.agents.get("b")?.shutdown();
    await world.pass(10_000);
    equal(await world.wait(codeOf(a.request("b", "slow"))), "SERF_UNKNOWN_MEMBER");
    a.answer("slow", never);
    const many = times(100, () => codeOf(a.request("a", "slow")));
    a.close();
    deepEqual(
      new Set(await world.wait(Promise.all([...many, codeOf(a.request("a", "slow"))]))),
      new Set(["SERF_CLOSED"]),
    );
  },
);

testBoth("with lost and duplicated packets, each request runs once and is answered", async (world) => {
  const a = await world.start("a");
  const b = await world.start("b");
  const runs: string[] = [];
  b.answer("count", ({ text }) => (runs.push(text.trim()), text.trim()));
  await world.pass(500);
  world.platform.network.faults.setEverywhere({ lossRatio: 0.15, duplicateRatio: 0.1 });
  const texts = times(100, String);
  const options = { timeoutMs: 30_000 };
  const calls = texts.map((text, i) => a.request("b", "count", text.padEnd(i % 10 ? 0 : 5_000), options));
  const declined = times(30, () => codeOf(a.request("b", "other", "", options)));
  deepEqual((await world.wait(Promise.all(calls), 40_000)).map(({ text }) => text), texts);
  deepEqual(new Set(await world.wait(Promise.all(declined), 40_000)), new Set(["SERF_NO_HANDLER"]));
  deepEqual(runs.sort(), texts.sort());
});

testBoth("1 000 queries at once are all answered", async (world) => {
  const all = [await world.start("a"), await world.start("b"), await world.start("c")];
  for (const each of all) each.answer("echo", ({ text }) => text);
  await world.pass(1_000);
  const answers = await world.wait(
    Promise.all(times(1_000, (i) => Array.fromAsync(all[0]!.query("echo", `${i}`)))),
  );
  equal(answers.filter((list, i) => list.filter(({ text }) => text === `${i}`).length === 3).length, 1_000);
});

testBoth("the queries of a burst get all answers, although packets are lost", async (world) => {
  const all = [await world.start("a"), await world.start("b"), await world.start("c")];
  const options = { timeoutMs: 30_000 };
  let runs = 0;
  for (const each of all.slice(1)) each.answer("count", () => `${++runs}`);
  await world.pass(1_000);
  for (const host of [2, 3]) {
    world.platform.network.faults.setLink(`10.0.0.${host}:7946`, "10.0.0.1:7946", { lossRatio: 0.2 });
  }
  const calls = times(100, () => Array.fromAsync(all[0]!.query("count", "", options)));
  // The first four are gossiped, because they are no burst yet.
  const lists = (await world.wait(Promise.all(calls), 60_000)).slice(4);
  deepEqual([new Set(lists.map(({ length }) => length)), runs], [new Set([2]), 200]);
});

testBoth(
  "slow requests delay neither requests to another member nor those that their handlers make",
  async (world) => {
    const a = await world.start("a");
    const b = await world.start("b");
    const c = await world.start("c");
    b.answer("slow", never);
    c.answer("outer", async () => (await c.request("a", "inner")).text);
    a.answer("inner", async () => (await a.request("c", "last")).text);
    c.answer("last", () => "done");
    await world.pass(500);
    const slow = times(600, () => codeOf(a.request("b", "slow", "", { timeoutMs: 600_000 })));
    const answers = await world.wait(Promise.all(times(50, () => a.request("c", "outer"))), 5_000);
    ok(answers.every(({ text }) => text === "done"));
    await world.pass(2_000);
    const { callsRunning, callsWaiting } = await world.wait(a.stats());
    deepEqual([callsRunning, callsWaiting], [256, 344]);
    a.close();
    await world.wait(Promise.all(slow));
  },
);

Deno.test("breaking out of a query's loop after its only answer does not delay the next query", async () => {
  const sent: Results[] = [];
  const calls = new Calls(new World("Member").platform.clock, (_, results) => {
    sent.push(results);
    results.onAsked(["b"]);
    return { cancel() {} };
  });
  for (let count = 1; count <= 100; count++) {
    const answers = calls.query("q", "", { nodes: ["b"] });
    equal(sent.length, count);
    sent.at(-1)!.onResponse("b", new Uint8Array());
    for await (const _ of answers) break;
  }
});

Deno.test("a burst of queries does not wait for outstanding acks if the caller breaks out of each loop early", async () => {
  const world = new World("Member");
  const calls = new Calls(world.platform.clock, (_, results) => {
    results.onAsked(["a", "b"]);
    results.onResponse("a", new Uint8Array());
    return { cancel() {} };
  });
  const first = async () => {
    for await (const _ of calls.query("q", "", {})) break;
  };
  await world.wait(Promise.all(times(100, first)), 3_000);
});

testBoth("a query ends at once if all its handlers return undefined or throw", async (world) => {
  const a = await world.start("a");
  const b = await world.start("b");
  a.answer("q", () => undefined);
  b.answer("q", () => Promise.reject(new Error("no")));
  await world.pass(500);
  deepEqual(await world.wait(Array.fromAsync(a.query("q", "", { timeoutMs: 60_000 })), 500), []);
  deepEqual(world.lines, ['library: No answer to the query "q": no']);
});

Deno.test("Client: a slow request is still answered after 1,100 later requests have overtaken it", async () => {
  const world = new World("Client");
  const a = await world.start("a", {}, "Member");
  const b = await world.start("b");
  const { promise, resolve } = Promise.withResolvers<string>();
  b.answer("work", ({ text }) => text === "slow" ? promise : text);
  await world.pass(500);
  const slow = a.request("b", "work", "slow");
  await world.wait(Promise.all(times(1_100, () => a.request("b", "work", "fast"))));
  resolve("late");
  equal((await world.wait(slow)).text, "late");
});

Deno.test("Client: a request ends if the agent is frozen, or if the connection breaks", async () => {
  const world = new World("Client");
  const a = await world.start("a");
  await world.start("b");
  world.platform.network.faults.cut(ANY_HOST, "10.0.0.2:7946");
  const broken = codeOf(a.request("b", "x"));
  await world.pass(100);
  world.connections[0]!.close();
  equal(await world.wait(broken), "SERF_AGENT_UNREACHABLE");
  await world.pass(500);
  world.connections.at(-1)!.write = () => 0;
  equal(await world.wait(codeOf(a.request("b", "x", "", { timeoutMs: 500 })), 2_000), "SERF_TIMEOUT");
});

Deno.test("Member: a request to an agent's script returns its output, or fails with a code that says what went wrong", async () => {
  const world = new World("Member");
  const a = await world.start("a");
  const { platform } = await world.startAgent("b", { event_handlers: ["query:run=script"] });
  const run = async (output: string, failure?: string) => {
    const result = a.request("b", "run").then(({ text }) => text, ({ code }) => code);
    await world.pass(100);
    platform.scripts[0]!.print(output);
    platform.scripts[0]!.end(failure);
    return await world.wait(result, 200);
  };
  equal(await run("hello"), "hello");
  equal(await run("oops", "exit status 3"), "SERF_HANDLER_FAILED");
  equal(await run(""), "SERF_DECLINED");
  equal(await run("x".repeat(70_000)), "SERF_TOO_LARGE");
});
