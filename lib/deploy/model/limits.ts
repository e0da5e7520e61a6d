/** Defines the default and maximum timeouts for deploying to one host. */
import { ROLLOUT_OPTIONS } from "./options.ts";

export interface RunLimits {
  /** The time that the checks have to pass after the handlers. */
  readonly checkMs: number;
  /** The time for which they must then keep passing. */
  readonly observeMs: number;
  /** The time that a handler with `restarts` has for the restart. */
  readonly restartMs: number;
}

const { checkTimeout, observe, restartTimeout } = ROLLOUT_OPTIONS;

/** The limits of a catch-up, and of a roll-out whose leader sends none. */
export const DEFAULT_LIMITS: RunLimits = {
  checkMs: checkTimeout.defaultMs,
  observeMs: 0,
  restartMs: restartTimeout.defaultMs,
};
export const LIMITS_MAX: RunLimits = {
  checkMs: checkTimeout.msMax,
  observeMs: observe.msMax,
  restartMs: restartTimeout.msMax,
};

/** Bounds the limits that another member has sent. */
export function boundedLimits(limits: RunLimits): RunLimits {
  const bound = (key: keyof RunLimits) =>
    Math.min(LIMITS_MAX[key], Math.max(0, limits[key])) || DEFAULT_LIMITS[key];
  return { checkMs: bound("checkMs"), observeMs: bound("observeMs"), restartMs: bound("restartMs") };
}
