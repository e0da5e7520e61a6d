/** The regular expression matcher used in simulations. */
import type { RegexMatcher } from "../base/ports.ts";

/**
 * Matches regular expressions with JavaScript's `RegExp`. An agent uses RE2 instead, so simulations use only syntax
 * that both have.
 */
export const SIM_REGEX: RegexMatcher = {
  matches(expression, texts, done) {
    const compiled = compile(expression);
    if (compiled === undefined) done(undefined, "no regular expression");
    else done(texts.map((text) => compiled.test(text)));
  },
};

function compile(expression: string): RegExp | undefined {
  try {
    return new RegExp(expression, "u");
  } catch {
    return undefined;
  }
}
