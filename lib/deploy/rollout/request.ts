/** What a client asks of a roll-out, and its defaults. */
import { formatGoDuration, parseGoDuration } from "../../base/go_duration.ts";
import { FLAG, NUMBER, objectOf, type Of, TEXT } from "../../base/schema.ts";
import { LIMIT_FIELDS } from "../calls.ts";
import { userOf, versionOf } from "../labels.ts";
import { DEFAULT_LIMITS, LIMITS_MAX } from "../limits.ts";
import { encodePayload } from "../retained/entry.ts";

const OBSERVE_MS = 10_000;
const WAIT_MS = 600_000;
const WAIT_MS_MAX = 86_400_000;

export interface Selection {
  readonly filterNodes: readonly string[];
  readonly filterTags: ReadonlyMap<string, string>;
}

/** "" and 0 stand for the defaults, because a client of version 1.3.0 sends only the first fields. */
export interface RolloutRequest extends Selection {
  readonly name: string;
  readonly payload: Uint8Array | null;
  /** Amounts of hosts, such as `2` or `25%`. */
  readonly batch: string;
  readonly maxFailures: string;
  readonly checkMs: number;
  readonly retain: boolean;
  readonly minHealthy?: string;
  /** Durations, such as `10s`. */
  readonly observe?: string;
  readonly wait?: string;
  readonly restartTimeout?: string;
  readonly skipCurrent?: boolean;
  readonly retainMinority?: boolean;
  readonly user?: string;
}

/** A valid request without its selection. `payload` is in base64. */
export const SETTINGS = objectOf({
  ...{ name: TEXT, payload: TEXT, version: TEXT, by: TEXT },
  ...{ batch: TEXT, maxFailures: TEXT, minHealthy: TEXT, waitMs: NUMBER, ...LIMIT_FIELDS },
  ...{ retain: FLAG, skipCurrent: FLAG, retainMinority: FLAG },
});
export type Settings = Of<typeof SETTINGS>;

/** @throws {Error} for an invalid request. */
export function settingsOf(request: RolloutRequest): Settings {
  const { name, payload, retain, minHealthy = "", skipCurrent = false, retainMinority = false } = request;
  const batch = checkAmount(request.batch || "1", "the batch");
  if (amountOf(batch, 100) === 0) throw new Error("The batch must be at least 1");
  const duration = (text: string | undefined, defaultMs: number) => text ? parseGoDuration(text) : defaultMs;
  return {
    ...{ name, batch, retain, skipCurrent, retainMinority },
    payload: encodePayload(payload),
    version: versionOf(payload),
    by: userOf(request.user ?? ""),
    maxFailures: checkAmount(request.maxFailures || "0", "the allowed failures"),
    minHealthy: minHealthy && checkAmount(minHealthy, "the healthy hosts"),
    checkMs: checkTime(request.checkMs || DEFAULT_LIMITS.checkMs, LIMITS_MAX.checkMs, "for the checks"),
    observeMs: checkTime(duration(request.observe, OBSERVE_MS), LIMITS_MAX.observeMs, "to observe"),
    waitMs: checkTime(duration(request.wait, WAIT_MS), WAIT_MS_MAX, "to wait"),
    restartMs: checkTime(duration(request.restartTimeout, 0), LIMITS_MAX.restartMs, "for a restart") ||
      DEFAULT_LIMITS.restartMs,
  };
}

/** Reads a valid amount, such as `2` or `25%`. @param round is for a share. */
export function amountOf(text: string, total: number, round: (share: number) => number = Math.floor): number {
  return text.endsWith("%") ? round(total * parseInt(text) / 100) : parseInt(text);
}

function checkAmount(text: string, what: string): string {
  if (/^\d{1,6}%?$/.test(text) && !(text.endsWith("%") && parseInt(text) > 100)) return text;
  throw new Error(`Write ${what} as a number such as 2, or a share such as 25%`);
}

function checkTime(ms: number, msMax: number, what: string): number {
  if (ms < 0) throw new Error(`The time ${what} is negative. Write a time such as 30s`);
  if (ms > msMax) {
    throw new Error(`The time ${what} must be at most ${formatGoDuration(msMax).replace("0m0s", "")}`);
  }
  return ms;
}
