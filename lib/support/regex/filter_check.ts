/** Validates tag filters before a query is sent, because members silently ignore queries with invalid filters. */
import { printableLine } from "../../base/printable.ts";
import type { WorkClock } from "../../base/time_share.ts";
import {
  CLIENT_LIMITS,
  type ExpressionLimits,
  isLiteral,
  PEER_LIMITS,
  TOO_LARGE_TEXT,
} from "./re2_engine.ts";
import { Re2Matcher } from "./re2_matcher.ts";

export class FilterCheck {
  readonly #matcher: Re2Matcher;
  readonly #lengthMax: number;

  /** @param limits the size of the expressions that the receivers accept. */
  constructor(clock: WorkClock, limits: ExpressionLimits = PEER_LIMITS) {
    this.#matcher = new Re2Matcher(clock, { ...limits, timeShare: CLIENT_LIMITS.timeShare });
    this.#lengthMax = limits.lengthMax;
  }

  /**
   * @param filters the regular expressions by the name of the tag.
   * @throws {Error} `error parsing regexp: ...`, or one that names the filter that is too large.
   */
  async check(filters: ReadonlyMap<string, string>): Promise<void> {
    for (const [tag, expression] of filters) {
      const filter = `the filter for the tag '${printableLine(tag)}'`;
      if (expression.length > this.#lengthMax && !isLiteral(expression)) {
        throw new Error(`${filter} has ${expression.length} characters; shorten it to ${this.#lengthMax}`);
      }
      const fault = await new Promise<string | undefined>((resolve) => {
        this.#matcher.matches(expression, [""], (_, fault) => resolve(fault));
      });
      if (fault === TOO_LARGE_TEXT) throw new Error(`${fault}: use fewer repetitions in ${filter}`);
      if (fault !== undefined) throw new Error(fault);
    }
  }
}
