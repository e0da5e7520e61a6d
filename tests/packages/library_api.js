/**
 * Uses each call of the installed library, with members or with clients. It must end by itself, and print no warning.
 * Arguments: `Member` or `Client`, the beginning of the addresses, and the process ID of the agent on the host 1.
 * With the further argument `bursts`, it sends bursts of calls instead.
 */
import { deepStrictEqual as deepEqual, match, ok, rejects, strictEqual as equal } from "node:assert/strict";
import { execFile } from "node:child_process";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Client, Member, SerfError } from "serf-agent";

const [kind, network, agentPid, part] = process.argv.slice(2);
const isMember = kind === "Member";
/** A loaded machine must not turn an answer into a timeout. */
const PATIENT = { timeoutMs: 60_000 };
const never = () => new Promise(() => {});
const times = (count, make) => Array.from({ length: count }, (_, index) => make(index));
const failsWith = (call, code) => rejects(call, (error) => error instanceof SerfError && error.code === code);

/** library_api.ts lists the agents of the hosts. */
function open(name, host, options = {}) {
  const log = () => {};
  if (!isMember) return Client.connect({ address: `${network}.${host}:7373`, log, signal: options.signal });
  return Member.start({ name, bind: `${network}.${host}`, join: [`${network}.1`], log, ...options });
}

async function until(condition) {
  while (!await condition()) await sleep(20);
}

async function all(iterator) {
  const items = [];
  for await (const item of iterator) items.push(item);
  return items;
}

/** @returns a list that gets the events from now on. */
async function follow(cluster) {
  const events = [];
  void (async () => {
    for await (const event of cluster.events()) events.push(event);
  })();
  await until(() => events.length > 0);
  return events;
}

async function testRequests(a, b) {
  b.answer("throws", () => JSON.parse("{"));
  b.answer("sized", ({ text }) => new Uint8Array(Number(text)));
  b.answer("never", never);
  let runs = 0;
  // The sender repeats a request that takes so long.
  b.answer("slow", () => sleep(300, `${++runs}`));
  // The agent handles the calls of a client in their order.
  await b.members();
  const long = "x".repeat(59_999);
  const answer = await a.request("b", "echo", long, PATIENT);
  deepEqual([answer.from, answer.text], ["b", `a${long}`]);
  equal(await new Response(answer.payload).text(), answer.text);
  await failsWith(a.request("nobody", "echo"), "SERF_UNKNOWN_MEMBER");
  await failsWith(a.request("b", "other", "", PATIENT), "SERF_NO_HANDLER");
  await failsWith(a.request("b", "throws", "", PATIENT), "SERF_HANDLER_FAILED");
  await failsWith(a.request("b", "sized", "70000", PATIENT), "SERF_TOO_LARGE");
  await failsWith(a.request("b", "echo", new Uint8Array(70_000)), "SERF_TOO_LARGE");
  await failsWith(a.request("b", "never", "", { timeoutMs: 100 }), "SERF_TIMEOUT");
  deepEqual([(await a.request("b", "slow", "", PATIENT)).text, runs], ["1", 1]);
}

async function testStandardAgent() {
  const cluster = await open("newer", isMember ? 6 : 5, { join: [`${network}.5`] });
  await until(async () => (await cluster.members()).some(({ name }) => name === "standard"));
  equal((await cluster.request("standard", "echo", "x", PATIENT)).text, "x\n");
  await failsWith(cluster.request("standard", "echo", new Uint8Array(2_000)), "SERF_TOO_LARGE");
  await failsWith(cluster.request("standard", "other", "", { timeoutMs: 100 }), "SERF_TIMEOUT");
  cluster.close();
}

async function testBursts(a) {
  const lists = await Promise.all(times(1_000, (i) => all(a.query("echo", `${i}`, PATIENT))));
  deepEqual(lists.map((list) => list.map(({ text }) => text)), times(1_000, (i) => [`a${i}`, `a${i}`]));
  // Node.js would warn about a signal with so many listeners.
  const options = { ...PATIENT, signal: new AbortController().signal };
  const answers = await Promise.all(times(300, (i) => a.request("b", "echo", `${i}`, options)));
  deepEqual(answers.map(({ text }) => text), times(300, (i) => `a${i}`));
}

/** Without the declines, the query would outlast the test. */
async function testDecline(a, b) {
  b.answer("nothing", () => undefined);
  await b.members();
  deepEqual(await all(a.query("nothing", "", { timeoutMs: 3_600_000 })), []);
  await failsWith(a.request("b", "nothing", "", PATIENT), "SERF_DECLINED");
}

async function testMessages(a, b) {
  const events = await follow(b);
  const text = "x".repeat(9_000);
  await a.emit("long", text);
  await until(() => events.some(({ type }) => type === "user"));
  deepEqual(events.filter(({ type }) => type === "user").map((it) => [it.from, it.text]), [["a", text]]);
  const option = isMember ? /"messageBytesMax"/ : /"user_event_size_limit"/;
  await rejects(b.emit("long", text), { code: "SERF_TOO_LARGE", message: option });
}

async function testSignals(a) {
  const leaver = isMember && await open("leaver", 7, { join: [] });
  const controller = new AbortController();
  const options = { signal: controller.signal };
  const reason = new Error("enough");
  const waiting = [
    all(a.events(options)),
    all(a.query("never", "", options)),
    a.request("b", "never", "", options),
  ];
  controller.abort(reason);
  const refused = [a.members(options), a.stats(options), a.emit("x", "", options), a.setTags({}, options)];
  refused.push(open("c", 1, options));
  if (isMember) refused.push(a.join([`${network}.2`], options), leaver.leave(options));
  for (const result of await Promise.allSettled([...waiting, ...refused])) equal(result.reason, reason);
}

async function testStats(a) {
  const { name, members, alone, counters } = await a.stats();
  deepEqual([a.name, name, members.alive, alone, counters.messagesSent], ["a", "a", 2, undefined, 1]);
  const stranger = await open("stranger", 3, { encryptKey: "MDEyMzQ1Njc4OWFiY2RlZg==" });
  await until(async () => (await stranger.stats()).alone.reason === "key");
  match((await stranger.stats()).alone.text, /another key.*Failed to join/);
  stranger.close();
  const labelled = await open("labelled", 4, { label: "other" });
  await until(async () => (await labelled.stats()).alone.reason === "rejected");
  match((await labelled.stats()).alone.text, /the same 'label'/);
  labelled.close();
}

/** Another process ends as soon as it can. As a client, it uses the agent of `a`, so only `b` shows that it was sent. */
async function testLastMessage(_a, b) {
  const events = await follow(b);
  const deno = "Deno" in globalThis ? ["run", "--allow-all"] : [];
  await promisify(execFile)(process.execPath, [
    ...deno,
    fileURLToPath(import.meta.url),
    kind,
    network,
    "last",
  ]);
  await until(() => events.some(({ name }) => name === "last"));
}

async function sendLastMessage() {
  const cluster = await open("last", isMember ? 8 : 1);
  await until(async () => (await cluster.stats()).alone === undefined);
  await cluster.emit("last");
  cluster.close();
  process.exit();
}

/** The member of a client is its agent. */
async function testPause(a) {
  const events = await follow(a);
  if (!isMember) process.kill(Number(agentPid), "SIGSTOP");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 7_000);
  if (!isMember) process.kill(Number(agentPid), "SIGCONT");
  await until(() => events.some(({ afterGap }) => afterGap));
  ok((await a.stats()).counters.gaps > 0);
}

/** Node.js before 24 cannot parse `await using`, for which compilers call this method. */
async function testDispose(a, b) {
  const statusOfB = async () => (await a.members()).find(({ name }) => name === "b").status;
  await until(async () => await statusOfB() === "alive");
  await b[Symbol.asyncDispose]();
  await failsWith(b.members(), "SERF_CLOSED");
  await until(async () => await statusOfB() === (isMember ? "left" : "alive"));
}

if (agentPid === "last") await sendLastMessage();
const a = await open("a", 1, { messageBytesMax: 9216 });
const b = await open("b", 2);
for (const each of [a, b]) {
  each.answer("echo", ({ from, text }) => `${from}${text}`);
  await until(async () => (await each.stats()).members.alive === 2);
}
const calls = [testRequests, testDecline, testMessages, testSignals, testStats, testStandardAgent];
for (const test of part === "bursts" ? [testBursts] : [...calls, testLastMessage, testPause, testDispose]) {
  console.log(test.name);
  await test(a, b);
}
a.close();
if (part === "bursts") b.close();
