/** Regular expressions of RE2 for the filters of queries. */
import type { Clock, RegexMatcher } from "../../base/ports.ts";
import { errorText } from "../../base/error_text.ts";
import {
  ExpressionBudget,
  type ExpressionLimits,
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

type Done = Parameters<RegexMatcher["matches"]>[2];

/**
 * Matches texts with regular expressions. Loads the RE2 library only when an expression has special characters. An
 * expression that exceeds the limits is an error.
 */
export class Re2Matcher implements RegexMatcher {
  readonly #budget: ExpressionBudget;

  constructor(clock: Pick<Clock, "nowMs">, limits: ExpressionLimits = PEER_LIMITS) {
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
      matched = this.#budget.use((expressions) => {
        const compiled = expressions.compile(expression, expression);
        return texts.map((text, index) => {
          if (index > 0 && expressions.elapsedMs() > MATCH_MS_MAX) {
            throw new Error("the expression takes too much time");
          }
          return compiled.matcher(text).find();
        });
      });
    } catch (error) {
      return done(undefined, errorText(error));
    }
    done(matched);
  }
}
