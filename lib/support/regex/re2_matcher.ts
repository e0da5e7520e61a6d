/** Matches query filters using RE2 regular expressions. */
import type { RegexMatcher } from "../../base/ports.ts";
import { errorText } from "../../base/error_text.ts";
import type { WorkClock } from "../../base/time_share.ts";
import {
  ExpressionBudget,
  type ExpressionLimits,
  type Expressions,
  isLiteral,
  isRe2Loaded,
  loadRe2,
  PEER_LIMITS,
} from "./re2_engine.ts";

/**
 * The time limit for compiling one regular expression and comparing it with several texts. The limit is checked only
 * between two texts, so the comparison with one text can take longer.
 */
const MATCH_MS_MAX = 50;
/**
 * The time limit applies only beyond this many steps (instructions times characters), because on a slow machine, RE2's
 * first use can exceed the limit by itself. This is less than half the work that a single text can cause.
 */
const UNTIMED_STEPS = 1_000_000;

type Done = Parameters<RegexMatcher["matches"]>[2];

/**
 * Matches texts with regular expressions. Loads the RE2 library only when an expression has special characters. An
 * expression that exceeds the limits is an error.
 */
export class Re2Matcher implements RegexMatcher {
  readonly #budget: ExpressionBudget;

  constructor(clock: WorkClock, limits: ExpressionLimits = PEER_LIMITS) {
    this.#budget = new ExpressionBudget(clock, limits);
  }

  matches(expression: string, texts: readonly string[], done: Done): void {
    if (isLiteral(expression)) return done(texts.map((text) => text.includes(expression)));
    if (isRe2Loaded()) return this.#match(expression, texts, done);
    loadRe2().then(
      () => this.#match(expression, texts, done),
      (error) => done(undefined, errorText(error)),
    );
  }

  #match(expression: string, texts: readonly string[], done: Done): void {
    let matched: boolean[];
    try {
      matched = this.#budget.use((expressions) => matchAll(expressions, expression, texts));
    } catch (error) {
      return done(undefined, errorText(error));
    }
    done(matched);
  }
}

/** Matches each distinct text only once, because even in a large cluster, a tag has only a few distinct values. */
function matchAll(expressions: Expressions, expression: string, texts: readonly string[]): boolean[] {
  const compiled = expressions.compile(expression, expression);
  const results = new Map<string, boolean>();
  let steps = 0;
  for (const text of new Set(texts)) {
    steps += compiled.programSize() * (text.length + 1);
    if (results.size > 0 && steps > UNTIMED_STEPS && expressions.elapsedMs() > MATCH_MS_MAX) {
      throw new Error("the expression takes too much time");
    }
    results.set(text, compiled.matcher(text).find());
  }
  return texts.map((text) => results.get(text)!);
}
