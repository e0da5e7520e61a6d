/** The time limits of a run on a host. */

export interface RunLimits {
  /** The time that the checks have to pass after the handlers. */
  readonly checkMs: number;
  /** The time for which they must then keep passing. */
  readonly observeMs: number;
  /** The time that a handler with `restarts` has for the restart. */
  readonly restartMs: number;
}

/** For a catch-up, and for a leader that names none. */
export const DEFAULT_LIMITS: RunLimits = { checkMs: 60_000, observeMs: 0, restartMs: 600_000 };
export const LIMITS_MAX: RunLimits = { checkMs: 3_600_000, observeMs: 3_600_000, restartMs: 86_400_000 };

/** Bounds the limits that another member has sent. */
export function boundedLimits(limits: RunLimits): RunLimits {
  const bound = (key: keyof RunLimits) =>
    Math.min(LIMITS_MAX[key], Math.max(0, limits[key])) || DEFAULT_LIMITS[key];
  return { checkMs: bound("checkMs"), observeMs: bound("observeMs"), restartMs: bound("restartMs") };
}
