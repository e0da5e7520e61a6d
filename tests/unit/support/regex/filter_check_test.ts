import { equal, rejects } from "../../../support/assert.ts";
import { FilterCheck } from "../../../../lib/support/regex/filter_check.ts";
import { Re2Matcher } from "../../../../lib/support/regex/re2_matcher.ts";

const CLOCK = { nowMs: () => 0 };
const check = (expression: string) =>
  new FilterCheck(CLOCK).check(new Map([["dc", "^east"], ["role", expression]]));

Deno.test("FilterCheck accepts exactly the expressions that members accept", async () => {
  const samples = ["a|".repeat(256), "a|".repeat(256) + "a", "a".repeat(900), "a{700}", "a{900}", "(", ""];
  const accepted: boolean[] = [];
  for (const expression of samples) {
    const isMatched = await new Promise<boolean>((resolve) => {
      new Re2Matcher(CLOCK).matches(expression, [""], (matched) => resolve(matched !== undefined));
    });
    equal(await check(expression).then(() => true, () => false), isMatched, expression);
    accepted.push(isMatched);
  }
  equal(accepted.join(), "true,false,true,true,false,false,true");
});

Deno.test("FilterCheck names the filter that is too large", async () => {
  const message = "the filter for the tag 'role' has 600 characters; shorten it to 512";
  await rejects(check("a|".repeat(300)), { message });
  await rejects(check("a{900}"), {
    message: /too large: use fewer repetitions in the filter for the tag 'role'/,
  });
});
