/**
 * Evaluates RE2 regular expressions from peers and clients. The RE2 engine is a separate package, loaded on first use.
 *
 * The engine runs on the agent's only thread and cannot be interrupted. Three safeguards keep the agent responsive:
 *
 * - Before compiling, the expression's length and estimated compilation cost are checked.
 * - After compiling, the program size is checked. This bounds the matching time.
 * - {@linkcode TimeShare} limits the fraction of time spent on regular expressions.
 *
 * Plain literals bypass both the engine and these safeguards.
 */
import type { RE2JS } from "npm:re2js@2.11.0";
import { TimeShare, type WorkClock } from "../../base/time_share.ts";

/**
 * The maximum number of instructions in all compiled regular expressions of one request. 5000 instructions take about
 * 50 ms to match 512 characters.
 */
const INSTRUCTIONS_MAX = 5_000;

/** The limits for regular expressions from members, or from RPC clients. */
export interface ExpressionLimits {
  /** The maximum number of characters in all regular expressions of one request. */
  readonly lengthMax: number;
  /** The maximum sum of {@linkcode effortOf} for all regular expressions of one request. */
  readonly effortMax: number;
  /** The average fraction of the agent's time that regular expressions may use, between 0 and 1. */
  readonly timeShare: number;
}

/**
 * The limits for the filters in members' queries. At worst, one regular expression takes 20 ms to compile and 50 ms to
 * match.
 */
export const PEER_LIMITS: ExpressionLimits = { lengthMax: 512, effortMax: 5_000, timeShare: 0.05 };
/**
 * The limits for RPC clients. They are higher than for members, because clients are trusted more. At worst, the regular
 * expressions of a request take 130 ms to compile.
 */
export const CLIENT_LIMITS: ExpressionLimits = { lengthMax: 2_048, effortMax: 50_000, timeShare: 0.25 };
/**
 * The time that regular expressions can use without a pause. After this time, {@linkcode ExpressionBudget.use} throws
 * until the average is below {@linkcode ExpressionLimits.timeShare} again.
 */
const BURST_MS = 200;

const FAULT = "error parsing regexp: ";
export const TOO_LARGE_TEXT = `${FAULT}expression too large`;
/** Matches expressions in which no character has a special meaning. */
const PLAIN = /^[\w \-:/@,=%~!"'&;<>#]*$/;

let engine: typeof RE2JS | undefined;

/** True if an expression has no special characters. A search for such an expression does not need RE2. */
export function isLiteral(expression: string): boolean {
  return PLAIN.test(expression);
}

/** True if {@linkcode Expressions.compile} can be called. */
export function isRe2Loaded(): boolean {
  return engine !== undefined;
}

export async function loadRe2(): Promise<void> {
  engine ??= (await import("npm:re2js@2.11.0")).RE2JS;
}

/** Limits the time that the agent spends on regular expressions. Members and RPC clients have different limits. */
export class ExpressionBudget {
  readonly #limits: ExpressionLimits;
  readonly #time: TimeShare;

  constructor(clock: WorkClock, limits: ExpressionLimits) {
    this.#limits = limits;
    this.#time = new TimeShare(clock, limits.timeShare, BURST_MS);
  }

  /** The time until {@linkcode use} accepts work again; 0 if it accepts work now. */
  get waitMs(): number {
    return this.#time.waitMs;
  }

  /**
   * Calls `work` for one request, and adds its duration to the used time.
   * @throws {Error} if no time is left. In this case, `work` is not called.
   */
  use<T>(work: (expressions: Expressions) => T): T {
    const { waitMs } = this;
    if (waitMs > 0) {
      const seconds = Math.ceil(waitMs / 1000);
      throw new Error(
        `regular expressions take too much time: use plain words, or try again in ${seconds} s`,
      );
    }
    return this.#time.spend((elapsedMs) => work(new Expressions(this.#limits, elapsedMs)));
  }
}

/** Compiles the regular expressions of one request, and limits their size. */
export class Expressions {
  readonly #limits: ExpressionLimits;
  #length = 0;
  #effort = 0;
  #instructions = 0;

  /** @param elapsedMs returns the time of work since {@linkcode ExpressionBudget.use} was called. */
  constructor(limits: ExpressionLimits, readonly elapsedMs: () => number) {
    this.#limits = limits;
  }

  /**
   * Compiles a regular expression, if the limits allow it.
   * @param expression the expression that the user wrote.
   * @param source the text to compile, for example `expression` with anchors.
   * @throws {Error} `error parsing regexp: ...`.
   */
  compile(expression: string, source: string): RE2JS {
    const { lengthMax, effortMax } = this.#limits;
    this.#length += expression.length;
    if (this.#length > lengthMax) throw new Error(`${FAULT}more than ${lengthMax} characters`);
    this.#effort += effortOf(expression);
    if (this.#effort > effortMax) throw new Error(TOO_LARGE_TEXT);
    const compiled = engine!.compile(source);
    this.#instructions += compiled.programSize();
    if (this.#instructions > INSTRUCTIONS_MAX) throw new Error(TOO_LARGE_TEXT);
    return compiled;
  }
}

/** The estimated effort to compile a class such as `\pL`, which has hundreds of ranges. */
const UNICODE_CLASS_EFFORT = 100;

/**
 * Estimates the effort to compile a regular expression. An effort of 1000 takes at most 4 ms. The effort depends on the
 * length of the whole expression, multiplied by {@linkcode copiesOf}, on the number of Unicode classes such as `\pL`,
 * and on {@linkcode foldedCodePoints}.
 */
function effortOf(expression: string): number {
  const unicodeClasses = expression.match(/\\p/gi)?.length ?? 0;
  return expression.length * copiesOf(expression) + unicodeClasses * UNICODE_CLASS_EFFORT +
    foldedCodePoints(expression) / 64;
}

/** The highest number of repetitions that RE2 allows, as in `a{1000}`. */
const COPIES_MAX = 1_000;

/**
 * Returns an upper bound for the copies that RE2 makes of a repeated part. For example, `(a{3}){4}` has 12 copies of
 * `a`. The repetition counts of all groups are multiplied, as if all groups were nested.
 */
function copiesOf(expression: string): number {
  let ofOne = 1;
  let ofGroups = 1;
  for (const [, group, least, most] of expression.matchAll(/(\)?)\{(\d+)(?:,(\d*))?\}/g)) {
    const count = Math.max(1, Number(least), Number(most ?? 0));
    if (group === "") ofOne = Math.max(ofOne, count);
    else ofGroups *= count;
  }
  return Math.min(COPIES_MAX, ofOne * ofGroups);
}

/** The last code point that has an upper or lower case. */
const CASED_MAX = 0x1e943;

/**
 * Estimates how many code points RE2 examines one by one. RE2 does this for each range, such as `[a-\x{10FFFF}]`, if
 * the regular expression is case-insensitive.
 */
function foldedCodePoints(expression: string): number {
  if (!/\(\?[A-Za-z-]*i/.test(expression)) return 0;
  let count = 0;
  for (const [, hex, character] of expression.matchAll(/-(?:\\x\{?([\da-f]+)|([^\0-\x7f]))/giu)) {
    const last = character === undefined ? Number.parseInt(hex!, 16) : character.codePointAt(0)!;
    count += Math.min(CASED_MAX, last);
  }
  return count;
}
