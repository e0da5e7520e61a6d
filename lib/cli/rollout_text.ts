/** Formats the plan, the progress and the results of a roll-out. */
import { printableLine } from "../base/printable.ts";
import {
  absentTexts,
  type HostResult,
  type RetainedValue,
  type RolloutPlan,
  type RolloutProgress,
} from "../health/deployments.ts";
import { listNames } from "../health/text.ts";
import type { Paint } from "./paint.ts";
import { shortPayload } from "./retained_text.ts";

const STATUS_TEXT = { ok: "ok     ", failed: "FAILED ", unknown: "UNKNOWN" } as const;
const NAME_WIDTH_MAX = 40;

export function planLines({ targets, failing, batch, ...plan }: RolloutPlan): string[] {
  const hosts = targets.length === 1 ? "1 host" : `${targets.length} hosts`;
  return [
    ...targets.map((name) => failing.includes(name) ? `${name}  (a check fails already)` : name),
    [
      `Plan: ${hosts}, ${Math.min(batch, targets.length)} at a time`,
      ...absentTexts({ targets, failing, batch, ...plan }),
    ].join(". "),
  ].map((line) => printableLine(line));
}

/** What the user should know before the first host starts. */
export function planWarnings({ withOnce, interrupted, failing, batch }: RolloutPlan): string[] {
  const once = `A handler with 'once' does not run in a roll-out: ${
    listNames(withOnce)
  }. Send an event for it`;
  const outage = `Warning: no host may be left to serve ${listNames(interrupted)} during a drain` +
    (failing.length > 0 ? ", unless a failing host recovers first" : "") +
    `. To avoid that, keep ${
      batch > 1 ? "-batch below the number of healthy hosts" : "a further host healthy"
    }`;
  return [...withOnce.length > 0 ? [once] : [], ...interrupted.length > 0 ? [outage] : []].map((line) =>
    printableLine(line)
  );
}

/** Says what to do after a roll-out in which a host has failed. */
export function failureText(notStarted: readonly string[], hasPayload: boolean): string {
  return printableLine([
    ...notStarted.length === 0 ? [] : [`Not started: ${listNames(notStarted)}`],
    ...hasPayload ? [] : ["The payload was empty"],
    "Nothing is undone. To go back, roll out the earlier version",
  ].join(". "));
}

/** For a roll-out after which a different payload stays retained. */
export function stillRetainedText(retained: RetainedValue): string {
  return printableLine(
    `Warning: '${
      shortPayload(retained)
    }' is still retained, so new hosts will get it. To replace it, roll out to all hosts with -retain`,
  );
}

/** One line for the host. After a failure, the earlier lines of its output follow. */
export function resultLines(
  { member, status, durationMs, failure, output }: HostResult,
  { targets }: RolloutPlan,
  paint: Paint,
): string[] {
  const width = Math.min(
    NAME_WIDTH_MAX,
    targets.reduce((width, name) => Math.max(width, printableLine(name).length), 0),
  );
  const last = output.at(-1) ?? "";
  const text = status === "ok" ? last : failure;
  const head = [
    printableLine(member).padEnd(width),
    paint(status === "ok" ? "green" : "red", STATUS_TEXT[status]) + secondsText(durationMs).padStart(6),
    printableLine(text),
  ];
  const isTold = status === "ok" || output.length === 1 && failure.endsWith(last);
  return [
    head.join("  ").trimEnd(),
    ...isTold ? [] : output.map((line) => paint("dim", `    ${printableLine(line)}`)),
  ];
}

/** Such as `2 of 7 done. web3 draining 2 s, web4 running 14 s`. */
export function progressText(done: number, { targets }: RolloutPlan, { running }: RolloutProgress): string {
  const hosts = running.map(({ member, step, durationMs, failure }) =>
    `${member} ${step} ${secondsText(durationMs)}${failure && ` (${failure})`}`
  );
  return `${done} of ${targets.length} done. ${hosts.join(", ")}`;
}

function secondsText(ms: number): string {
  return `${Math.round(ms / 1_000)} s`;
}
