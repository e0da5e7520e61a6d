/** Formats a rollout's plan, progress and results. */
import { outputToShow } from "../../base/failure_output.ts";
import { printableLine } from "../../base/printable.ts";
import { shellCommand } from "../../base/shell_command.ts";
import type { FailedRun } from "../../deploy/model/inventory.ts";
import { absentTexts, MINORITY_TEXT } from "../../deploy/model/outcome.ts";
import type { HostResult, RolloutPlan, RunningHost } from "../../deploy/model/progress.ts";
import { versionText } from "../../deploy/model/run_text.ts";
import { listNames } from "../../base/human_text.ts";
import { type Paint, quotedLines } from "../paint.ts";

const STATUS_TEXT = { ok: "ok     ", failed: "FAILED ", unknown: "UNKNOWN" } as const;
/** How many failed hosts the reason for a failure names. */
const REASONS_MAX = 3;
const NAME_WIDTH_MAX = 40;
const DETAIL_WIDTH_MIN = 24;

export function planLines(plan: RolloutPlan): string[] {
  const { targets, failing, current, batch } = plan;
  const hosts = targets.length === 1 ? "1 host" : `${targets.length} hosts`;
  const [skipped, fails] = plan.wayBack === undefined
    ? ["it has this payload", "a check fails already"]
    : ["it has nothing to take back", "it is failing already"];
  const noteOf = (name: string) =>
    current.includes(name) ? `  (skipped: ${skipped})` : failing.includes(name) ? `  (${fails})` : "";
  return [
    ...targets.map((name) => name + noteOf(name)),
    ...plan.kept ? [keptText(plan.kept)] : [],
    [
      `Plan: ${hosts}, ${Math.min(batch, targets.length)} at a time`,
      ...absentTexts(plan),
      ...plan.secrets ? [`It changes ${listNames(plan.secrets)}`] : [],
      ...plan.retainsByDefault ? ["It replaces the retained version"] : [],
      ...plan.fallback
        ? [
          `After a failure, it goes back to ${
            [versionText(plan.fallback), ...plan.fallback.others ?? []].join(" or ")
          }`,
        ]
        : [],
    ].join(". "),
  ].map((line) => printableLine(line));
}

/** Such as `Kept from v1@3fa9c1d2: .env, app.conf`. */
export function keptText({ from, names }: NonNullable<RolloutPlan["kept"]>): string {
  if (names.length > 0) return printableLine(`Kept${from && ` from ${from}`}: ${names.join(", ")}`);
  return from === ""
    ? "No file is kept, because the targets have no version with files"
    : printableLine(`No file is kept, because -file names all of ${from}`);
}

/**
 * Returns the warnings to show before the first host starts deploying.
 * @param outOfService the other hosts of the interrupted services, as in `web2 is drained`; "" if there are none.
 */
export function planWarnings(
  plan: RolloutPlan,
  name: string,
  outOfService: string,
): [text: string, prefix?: string][] {
  const { withOnce, interrupted, failing, batch } = plan;
  const once = `Rollouts skip handlers that set 'once'. To run them on ${listNames(withOnce)}, send an event`;
  const secondHost = failing.length > 0
    ? "make sure that a second host is healthy"
    : outOfService !== ""
    ? `first bring another host back into service: ${outOfService}`
    : "run the service on a second host";
  const outage = `no host may be left to serve ${listNames(interrupted)} during a drain` +
    (failing.length > 0 ? ", unless a failing host recovers first" : "") +
    `. To avoid downtime, ${batch > 1 ? "keep -batch below the number of healthy hosts" : secondHost}`;
  const restart =
    "The agent leading this rollout restarts last. The restart may kill this command, but the rollout will continue. " +
    `To see the result, run \`${shellCommand("serf rollout -watch", { name })}\``;
  const warnings = (isDue: boolean, text: string, prefix?: string): [string, string?][] =>
    !isDue ? [] : prefix === undefined ? [[text]] : [[text, prefix]];
  return [
    ...plan.warnings.flatMap((text) => warnings(true, text)),
    ...warnings(withOnce.length > 0, once, ""),
    ...warnings(interrupted.length > 0, outage),
    ...warnings(plan.isMinority, `this version will not be retained, because ${MINORITY_TEXT}`),
    ...warnings(plan.restartsLeader, restart, ""),
  ];
}

/**
 * Says why a rollout did not succeed, apart from its leader's own reason.
 * @param summary undefined if the command did not wait for the end.
 */
export function reasonsOf(summary: string | undefined, results: readonly HostResult[]): string[] {
  const failures = results.filter(({ status }) => status !== "ok").slice(0, REASONS_MAX);
  return [
    summary ?? "The command was interrupted before the rollout ended",
    ...failures.map(({ member, failure }) => `${member}: ${failure}`),
  ];
}

export function nameWidth(names: readonly string[]): number {
  return Math.min(
    NAME_WIDTH_MAX,
    names.reduce((width, name) => Math.max(width, printableLine(name).length), 0),
  );
}

/** The host's result line. After a failure, the {@linkcode outputLines} follow. */
export function resultLines(
  { member, status, durationMs, failure, output, explanation = [] }: HostResult,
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
  return [
    head.join("  ").trimEnd(),
    ...outputLines({ failure, output: status === "ok" ? [] : output, explanation }, paint),
  ];
}

/** A failed run's output, followed by the output of the health check's `explain` command. */
export function outputLines(
  { failure, output, explanation }: Pick<FailedRun, "failure" | "output" | "explanation">,
  paint: Paint,
): string[] {
  return [
    ...outputToShow(failure, output).map((line) => paint("dim", `    ${printableLine(line)}`)),
    ...quotedLines(explanation, paint),
  ];
}

/**
 * Formats a status line such as `2 of 7 done. web3 draining 2 s, web4 running 14 s`.
 * @param columns the terminal width. Long details are truncated in the middle, because the cause comes at the end.
 */
export function progressText(
  done: number,
  total: number,
  running: readonly RunningHost[],
  columns = Infinity,
): string {
  const observed = running.filter(({ step }) => step === "observing");
  const atWork = running.filter(({ step }) => step !== "observing");
  const more = atWork.length > 0 ? observed.length : observed.length - 1;
  const hosts = (atWork.length > 0 ? atWork : observed.slice(-1)).map((
    { member, step, durationMs, failure, lastLine },
  ) => ({
    head: `${member} ${step} ${secondsText(durationMs)}`,
    detail: printableLine(failure || (step === "running" ? lastLine : "")),
  }));
  const textWith = (cut: (detail: string) => string) =>
    `${done} of ${total} done${more > 0 ? `, ${more} observed` : ""}. ` +
    hosts.map(({ head, detail }) => `${head}${detail && ` (${cut(detail)})`}`).join(", ");
  const room = (columns - 1 - textWith(() => "").length) / hosts.filter(({ detail }) => detail !== "").length;
  return textWith((detail) => withEnd(detail, Math.max(DETAIL_WIDTH_MIN, Math.floor(room))));
}

/** Truncates the middle of `text` to fit `width`. The end of the text gets two thirds of the space. */
function withEnd(text: string, width: number): string {
  const chars = [...text];
  const head = Math.floor((width - 3) / 3);
  return chars.length <= width
    ? text
    : `${chars.slice(0, head).join("")}...${chars.slice(head + 3 - width).join("")}`;
}

function secondsText(ms: number): string {
  return `${Math.round(ms / 1_000)} s`;
}
