/** Formats the plan, the progress and the results of a roll-out. */
import { printableLine } from "../../base/printable.ts";
import { shellCommand } from "../../base/shell_command.ts";
import type { RetainedValue } from "../../deploy/inventory.ts";
import { NOT_RETURNED_TEXT } from "../../deploy/labels.ts";
import { absentTexts, MINORITY_TEXT, type Outcome } from "../../deploy/rollout/outcome.ts";
import type { HostResult, RolloutPlan, RunningHost } from "../../deploy/rollout/progress.ts";
import { listNames } from "../../health/text.ts";
import type { Paint } from "../paint.ts";
import { shortPayload } from "./retained_text.ts";

const STATUS_TEXT = { ok: "ok     ", failed: "FAILED ", unknown: "UNKNOWN" } as const;
const NAME_WIDTH_MAX = 40;

export function planLines(plan: RolloutPlan): string[] {
  const { targets, failing, current, batch } = plan;
  const hosts = targets.length === 1 ? "1 host" : `${targets.length} hosts`;
  const noteOf = (name: string) =>
    failing.includes(name)
      ? "  (a check fails already)"
      : current.includes(name)
      ? "  (skipped: it has this payload)"
      : "";
  return [
    ...targets.map((name) => name + noteOf(name)),
    [`Plan: ${hosts}, ${Math.min(batch, targets.length)} at a time`, ...absentTexts(plan)].join(". "),
  ].map((line) => printableLine(line));
}

/** What the user should know before the first host starts. */
export function planWarnings(plan: RolloutPlan, name: string): string[] {
  const { withOnce, interrupted, failing, batch } = plan;
  const once = `A handler with 'once' does not run in a roll-out: ${
    listNames(withOnce)
  }. Send an event for it`;
  const outage = `Warning: no host may be left to serve ${listNames(interrupted)} during a drain` +
    (failing.length > 0 ? ", unless a failing host recovers first" : "") +
    `. To avoid that, keep ${
      batch > 1 ? "-batch below the number of healthy hosts" : "a further host healthy"
    }`;
  const restart = "The leading agent restarts last. If that ends this command, the roll-out goes on, and " +
    `\`${shellCommand("serf rollout -watch", { name })}\` shows its result`;
  return [
    ...plan.warnings.map((text) => `Warning: ${text}`),
    ...withOnce.length > 0 ? [once] : [],
    ...interrupted.length > 0 ? [outage] : [],
    ...plan.isMinority ? [`Warning: it will not be retained, because ${MINORITY_TEXT}`] : [],
    ...plan.restartsLeader ? [restart] : [],
  ].map((line) => printableLine(line));
}

/** Says what to do after a roll-out in which a host has failed. @param back undefined if no earlier version is known. */
export function failureText(
  { results, notStarted }: Pick<Outcome, "results" | "notStarted">,
  hasPayload: boolean,
  back: string | undefined,
): string {
  const rest = notStarted.length === 0 ? [] : [`Not started: ${listNames(notStarted)}`];
  const away = results.filter(({ failure }) => failure.startsWith(NOT_RETURNED_TEXT)).map(({ member }) =>
    member
  );
  // Going back cannot reach these hosts, and could restart further ones.
  if (away.length > 0) {
    return printableLine(
      [...rest, `Bring ${listNames(away)} back before you restart further hosts`].join(". "),
    );
  }
  const state = [...rest, ...hasPayload ? [] : ["The payload was empty"], "Nothing is undone"].join(". ");
  const advice = `To go back, ${back === undefined ? "roll out the earlier version" : `run: ${back}`}`;
  return `${printableLine(state)}\n${printableLine(advice)}`;
}

/** For a roll-out after which a different payload stays retained. */
export function stillRetainedText(retained: RetainedValue): string {
  return printableLine(
    `Warning: '${
      shortPayload(retained)
    }' is still retained, so new hosts will get it. To replace it, roll out to all hosts with -retain`,
  );
}

export function nameWidth(names: readonly string[]): number {
  return Math.min(
    NAME_WIDTH_MAX,
    names.reduce((width, name) => Math.max(width, printableLine(name).length), 0),
  );
}

/** One line for the host. After a failure, the earlier lines of its output follow. */
export function resultLines(
  { member, status, durationMs, failure, output }: HostResult,
  width: number,
  paint: Paint,
): string[] {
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
export function progressText(done: number, total: number, running: readonly RunningHost[]): string {
  const observed = running.filter(({ step }) => step === "observing");
  const atWork = running.filter(({ step }) => step !== "observing");
  const hosts = (atWork.length > 0 ? atWork : observed.slice(-1)).map(
    ({ member, step, durationMs, failure, lastLine }) => {
      const detail = failure || (step === "running" ? lastLine : "");
      return `${member} ${step} ${secondsText(durationMs)}${detail && ` (${detail})`}`;
    },
  );
  const more = atWork.length > 0 ? observed.length : observed.length - 1;
  return `${done} of ${total} done${more > 0 ? `, ${more} observed` : ""}. ${hosts.join(", ")}`;
}

function secondsText(ms: number): string {
  return `${Math.round(ms / 1_000)} s`;
}
