/**
 * Kleene's logic with three values. A fault or a race can leave open whether something has happened. A rule then allows
 * the results of both cases.
 */

export const NO = 0;
export const MAYBE = 1;
export const YES = 2;
export type Certainty = typeof NO | typeof MAYBE | typeof YES;

export function sure(isTrue: boolean): Certainty {
  return isTrue ? YES : NO;
}

export function all(values: readonly Certainty[]): Certainty {
  return Math.min(YES, ...values) as Certainty;
}

/** The answer on which several readings agree; else MAYBE. */
export function common(values: readonly Certainty[]): Certainty {
  return values.every((value) => value === values[0]) ? values[0]! : MAYBE;
}
