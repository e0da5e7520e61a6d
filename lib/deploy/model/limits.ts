/** Defines the default and maximum timeouts for deploying to one host. */
import { ROLLOUT_OPTIONS } from "./options.ts";

export interface RunLimits {
  /** How long to wait for the health checks to pass after the handlers finish. */
  readonly checkMs: number;
  /** How long the checks must then keep passing. */
  readonly observeMs: number;
  /** How long the restart may take, if a handler sets `restarts`. */
  readonly restartMs: number;
}

const { checkTimeout, observe, restartTimeout } = ROLLOUT_OPTIONS;

/** Used for catch-ups, and for rollouts whose leader sends no limits. */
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

/** Clamps limits received from another member. */
export function boundedLimits(limits: RunLimits): RunLimits {
  const bound = (key: keyof RunLimits) =>
    Math.min(LIMITS_MAX[key], Math.max(0, limits[key])) || DEFAULT_LIMITS[key];
  return { checkMs: bound("checkMs"), observeMs: bound("observeMs"), restartMs: bound("restartMs") };
}
