import { deepEqual, equal, ok, throws } from "../../support/assert.ts";
import { runToEnd } from "../../../lib/base/sliced_work.ts";
import { loadRe2 } from "../../../lib/support/regex/re2_engine.ts";
import { isLiteralRequest, MemberFilter } from "../../../lib/rpc/member_filter.ts";
import { RpcError } from "../../../lib/rpc/rpc_error.ts";
import { MemberStatus } from "../../../lib/serf/members/member.ts";
import { fakeMember } from "../../support/fakes/rpc_backend.ts";

const request = (name: string, status = "", tags: Record<string, string> = {}) => ({
  name,
  status,
  tags: new Map(Object.entries(tags)),
});

const MEMBERS = [
  fakeMember("web-1", { tags: new Map([["role", "web"]]) }),
  fakeMember("web-2", { tags: new Map([["role", "web"], ["dc", "east"]]), status: MemberStatus.failed }),
  fakeMember("db.1", { tags: new Map([["role", "db"]]) }),
  fakeMember("line\n"),
];

const STILL = { nowMs: () => 0 };

function select(...filter: Parameters<typeof request>): string[] {
  const steps = new MemberFilter(STILL).select(request(...filter), MEMBERS);
  return runToEnd(steps).map((member) => member.name);
}

async function names(...filter: Parameters<typeof request>): Promise<string[]> {
  await loadRe2();
  return select(...filter);
}

Deno.test("MemberFilter compares plain words without the regular expression engine", () => {
  equal(isLiteralRequest(request("web-1", "alive", { role: "web" })), true);
  deepEqual(select("web-1", "alive", { role: "web" }), ["web-1"]);
  deepEqual(select("web"), []);
});

Deno.test("MemberFilter adds anchors without grouping the expression", async () => {
  deepEqual(await names("web-1|.*1"), ["web-1", "db.1"]);
  deepEqual(await names("we|nope"), ["web-1", "web-2"]); // begins with "we"
  deepEqual(await names("nope|1"), ["web-1", "db.1"]); // ends with "1"
  deepEqual(await names("(we|nope)"), []);
});

Deno.test("MemberFilter: a dot matches any character except a newline, and $ matches only at the very end", async () => {
  deepEqual(await names("db.1"), ["db.1"]);
  deepEqual(await names("db\\.1"), ["db.1"]);
  deepEqual(await names("line"), []);
  deepEqual(await names("lin[e]"), []); // the name is "line\n": $ does not match before a final newline
  deepEqual(await names("(?s)line."), ["line\n"]);
});

Deno.test("MemberFilter: a missing tag counts as the empty text; an empty name or status is no filter", async () => {
  deepEqual(await names("", "", { dc: ".*" }), MEMBERS.map((member) => member.name));
  deepEqual(await names("", "", { dc: "" }), ["web-1", "db.1", "line\n"]);
  deepEqual(await names("", "", { dc: ".+" }), ["web-2"]);
  deepEqual(await names("", "failed|left"), ["web-2"]);
});

Deno.test("MemberFilter accepts RE2 syntax, and reports errors with Go's texts", async () => {
  deepEqual(await names("(?i)WEB-\\d"), ["web-1", "web-2"]);
  deepEqual(await names("[[:alpha:]]+-\\pN"), ["web-1", "web-2"]);
  await loadRe2();
  const errors: Record<string, string> = {
    "(": "missing closing ): `^($`",
    "a**": "invalid nested repetition operator: `**`",
    "[z-a]": "invalid character class range: `z-a`",
    "a{1001}": "invalid repeat count: `{1001}`",
    "(?=x)": "invalid or unsupported Perl syntax: `(?=`",
  };
  for (const [expression, cause] of Object.entries(errors)) {
    for (const bad of [request(expression), request("", expression), request("", "", { t: expression })]) {
      throws(() => runToEnd(new MemberFilter(STILL).select(bad, MEMBERS)), {
        name: "RpcError",
        message: `Failed to compile regex: error parsing regexp: ${cause}`,
      });
    }
  }
});

Deno.test("MemberFilter refuses expressions that are too large, but accepts plain words of any length", async () => {
  await loadRe2();
  const tooLarge = /expression too large$/;
  throws(() => select("(?:.{20}){50}".repeat(10)), tooLarge); // refused before compilation
  throws(() => select("(.?){1000}(.?){1000}"), tooLarge);
  throws(() => select("a+".repeat(1_100)), /more than 2048 characters$/);
  // Each expression is small enough, but all of them together are too large.
  const tags = Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`t${i}`, ".{200}"]));
  throws(() => select("", "", tags), RpcError);
  deepEqual(select("[a-z0-9-]{1,63}(\\.[a-z0-9-]{1,63})*"), ["web-1", "web-2", "db.1"]);
  deepEqual(select("x".repeat(100_000)), []);
});

Deno.test("MemberFilter: requests of many clients wait for each other, but are not refused", async () => {
  await loadRe2();
  let nowMs = 0;
  const filter = new MemberFilter({ nowMs: () => nowMs });
  const slow = Array.from({ length: 10 }, () => ({
    ...fakeMember("slow"),
    get name() {
      nowMs += 20;
      return "slow";
    },
  }));
  const clients = Array.from({ length: 20 }, () => filter.select(request(".+"), slow));
  const counts: number[] = [];
  while (counts.length < clients.length) {
    for (const steps of clients) {
      const beganMs = nowMs;
      const { done, value } = steps.next();
      ok(nowMs - beganMs <= 20, "the filter yields after each slow member");
      if (done === true && value !== undefined) counts.push(value.length);
    }
    // Plain words never wait.
    equal(runToEnd(filter.select(request("web-1"), MEMBERS)).length, 1);
    nowMs += filter.waitMs;
  }
  deepEqual(counts, Array(20).fill(10));
  ok(nowMs >= 20 * 10 * 20 / 0.25 - 1000, `expressions take a quarter of the time: ${nowMs}`);
});

Deno.test("MemberFilter takes linear time for hostile expressions", async () => {
  await loadRe2();
  const steps = new MemberFilter(STILL).select(request("(x+x+)+y"), [fakeMember("x".repeat(50_000))]);
  deepEqual(runToEnd(steps), []);
});
