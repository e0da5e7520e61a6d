import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { loadRe2 } from "../../../../lib/support/regex/re2_engine.ts";
import { Re2Matcher } from "../../../../lib/support/regex/re2_matcher.ts";
import { threadCpuMs } from "../../../support/thread_cpu.ts";

/** A clock that never advances. */
const CLOCK = { nowMs: () => 0 };

function match(
  expression: string,
  text: string,
  matcher = new Re2Matcher(CLOCK),
): Promise<[boolean | undefined, string | undefined]> {
  return new Promise((resolve) => {
    matcher.matches(expression, [text], (matched, fault) => resolve([matched?.[0], fault]));
  });
}

Deno.test("Re2Matcher matches any part of the text", async () => {
  const cases = [
    ["tab", "database", true],
    ["^tab", "database", false],
    ["t.b", "database", true],
    ["(?i)BASE$", "database", true],
    [".*", "", true],
    [".+", "", false],
    ["", "", true],
    ["\\pL", "\u00e9", true],
  ] as const;
  for (const [expression, text, expected] of cases) {
    deepEqual(await match(expression, text), [expected, undefined], expression);
  }
});

Deno.test("Re2Matcher matches plain words without the engine", () => {
  let matched: readonly boolean[] | undefined;
  new Re2Matcher(CLOCK).matches("web-1", ["a web-1 b", "web-2"], (result) => matched = result);
  deepEqual(matched, [true, false]);
});

Deno.test("Re2Matcher rejects invalid, unsupported and expensive expressions with the cause", async () => {
  deepEqual(await match("(", "x"), [undefined, "error parsing regexp: missing closing ): `(`"]);
  equal((await match("(a)\\1", "aa"))[0], undefined);
  const tooLarge = [undefined, "error parsing regexp: expression too large"];
  deepEqual(await match("(x{30}){999}|abcdefgh", "x"), tooLarge);
  deepEqual(await match("(?:\\pL{40}){40}{3}|", "x").then(([matched]) => matched), undefined);
});

/** For each kind of expression, the most expensive one within 512 characters. */
const EXPENSIVE: Readonly<Record<string, string>> = {
  "case-insensitive ranges of all characters": "(?i:[a-\\x{10FFFF}])?".repeat(25),
  "the same in one class": `(?i)[${"a-\u{10ffff}".repeat(126)}]`,
  "nested repetitions": "(((a{9}){9}){9})".repeat(32),
  "nested repetitions of nothing": "(((\\b){9}){9}){9}".repeat(28),
  "classes of letters": `(?i)[${"\\PL".repeat(168)}]`,
  "a choice of classes": "\\pL|".repeat(128),
  "a large program": "(?:[^x]?){1000}",
};
/** The maximum CPU time for one expression. Longer ones would delay acks, which must arrive within 500 ms. */
const BLOCKED_MS_MAX = 250;

Deno.test("Re2Matcher: no expression of up to 512 characters blocks the agent for 250 ms", async () => {
  await loadRe2();
  for (const [kind, expression] of Object.entries(EXPENSIVE)) {
    ok(expression.length <= 512, kind);
    const before = threadCpuMs() ?? 0;
    await match(expression, "\u00e9".repeat(256));
    const spentMs = (threadCpuMs() ?? 0) - before;
    ok(spentMs < BLOCKED_MS_MAX, `${kind}: ${spentMs} ms`);
  }
});

Deno.test("Re2Matcher rejects expressions of more than 512 characters, except plain words", async () => {
  const fault = "error parsing regexp: more than 512 characters";
  deepEqual(await match("x?".repeat(257), "x"), [undefined, fault]);
  deepEqual(await match("x".repeat(60_000), "x"), [false, undefined]);
});

Deno.test("Re2Matcher: after a slow expression all expressions are rejected for a short time, except plain words", async () => {
  let nowMs = 0;
  const matcher = new Re2Matcher({ nowMs: () => nowMs += 300 }); // every reading of the clock is 300 ms later
  deepEqual(await match("a+", "a", matcher), [true, undefined]);
  deepEqual(await match("a+", "a", matcher), [
    undefined,
    "regular expressions take too much time: use plain words, or try again in 2 s",
  ]);
  deepEqual(await match("a", "a", matcher), [true, undefined]);
  nowMs += 1_400;
  deepEqual(await match("a+", "a", matcher), [true, undefined]);
});

/** Together, these are enough work for the time limit to apply. */
const LARGE = "^b[a-z]{0,200}$";
const ZONES = Array.from({ length: 1_000 }, (_, index) => `zone${index}`);

function matchAll(matcher: Re2Matcher, expression: string, texts: string[]) {
  return new Promise((resolve) =>
    matcher.matches(expression, texts, (matched, fault) => resolve(fault ?? matched))
  );
}

Deno.test("Re2Matcher: time during which the process is paused does not count toward an expression's time limit", async () => {
  let nowMs = 0;
  const matcher = new Re2Matcher({ nowMs: () => nowMs += 5_000, cpuMs: () => 0 });
  for (let round = 0; round < 3; round++) {
    deepEqual(await matchAll(matcher, LARGE, [...ZONES, "b"]), [...ZONES.map(() => false), true]);
  }
});

Deno.test("Re2Matcher aborts an expression that takes too long, and evaluates identical texts only once", async () => {
  let nowMs = 0;
  const slow = () => new Re2Matcher({ nowMs: () => nowMs += 10, cpuMs: () => nowMs });
  equal(await matchAll(slow(), LARGE, ZONES), "the expression takes too much time");
  const zones = ZONES.map((_, index) => index % 2 === 0 ? "zone1000" : "boston");
  deepEqual(await matchAll(slow(), LARGE, zones), zones.map((zone) => zone === "boston"));
});

Deno.test("Re2Matcher evaluates a short filter for 1,000 hosts, however slow the machine is", async () => {
  let nowMs = 0;
  const matcher = new Re2Matcher({ nowMs: () => nowMs += 100, cpuMs: () => nowMs });
  const names = Array.from({ length: 1_000 }, (_, index) => `web${index}.eu.example.com`);
  deepEqual(
    await matchAll(matcher, "^(web1|web2)[.]eu", names),
    names.map((_, index) => index === 1 || index === 2),
  );
});
