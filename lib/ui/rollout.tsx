/** Shows a running or failed rollout, with the current step, elapsed time and last line of output for each host. */
import { useState } from "preact/hooks";
import { outputToShow } from "../base/failure_output.ts";
import type { FailedRun } from "../deploy/model/inventory.ts";
import type { HostResult, RolloutView, RunningHost } from "../deploy/model/progress.ts";
import { requesterText, versionText } from "../deploy/model/run_text.ts";
import { filesText } from "../transfer/file_set.ts";
import { countText, numberText, shortDuration } from "./format.ts";
import { Icon, type IconName } from "./icons.tsx";
import { MemberLink, type OnMember } from "./member_links.tsx";
import { RunOutput } from "./output.tsx";
import { RollbackAdvice } from "./rollback_advice.tsx";
import { useAnswer } from "./use_answer.ts";
import { Sentence } from "./visible_text.tsx";

/** The number of hosts that the list shows until the user asks for more. */
const ROWS_MAX = 4;
const RESULT_ICONS = { ok: "ok", failed: "failed", unknown: "warning" } as const;

interface HostRow extends Partial<RunningHost> {
  readonly member: string;
  readonly icon: IconName;
  /** The output to show instead of `lastLine`. */
  readonly output?: readonly string[];
}

export interface IsNew {
  /** False for an error that another part of the page shows. */
  readonly isNew: (failure: string) => boolean;
}

interface RolloutProps extends IsNew, OnMember {
  readonly view: RolloutView;
  /** True if any host has this rollout's version. If none does, a rollback would undo an earlier rollout. */
  readonly hasBegun: boolean;
  /** A host's record of the failed run, which has more detail than `view`. */
  readonly failedRun: FailedRun | undefined;
  /** Describes the outcome of all deployments. */
  readonly state: string;
}

export function Rollout({ view, hasBegun, failedRun, state, isNew, onMember }: RolloutProps) {
  const { name, version, label, total, done, waiting, end } = view;
  const sending = view.sending?.isOver === false ? view.sending : undefined;
  const reason = end?.fault ??
    (sending ? `Sending ${filesText(sending)} to ${countText(sending.hosts, "host")}` : waiting);
  // A rollout's size and age are unknown if its leader is unavailable.
  const isKnown = total > 0 || end !== undefined;
  const rows = rowsOf({ ...view, results: useWholeResults(view) }).map((row) => {
    if (row.member === failedRun?.member) return { ...row, ...failedRun, lastLine: "" };
    const { failure = "", output = [] } = row;
    // A finding has the error and the check's explanation, but not the handler's output.
    return isNew(failure)
      ? row
      : { ...row, failure: "", lastLine: "", explanation: [], output: outputToShow(failure, output) };
  });
  const age = shortDuration(view.ageMs);
  return (
    <article class={end && view.autoRollback?.end?.exitCode !== 0 ? "rollout has-failed" : "rollout"}>
      <h3>
        <Icon name={end ? "error" : "running"} /> {titleOf(view)} <bdi>{name}</bdi> {view.rollback && "to "}
        <bdi>{label ?? version}</bdi>
      </h3>
      <p class="quiet">
        {isKnown &&
          (end ? `${age} ago, ` : `${numberText(done)} of ${numberText(total)} done after ${age}, `)}
        <Sentence text={requesterText(view)} />
      </p>
      {end
        ? (
          <p>
            <Sentence text={end.summary} />
          </p>
        )
        : sending
        ? <progress max={1} value={sending.share} aria-label="Files transferred" />
        : isKnown && <progress max={total} value={done} aria-label="Hosts completed" />}
      {reason !== "" && (
        <p class="reason">
          <Sentence text={reason} />
        </p>
      )}
      <AutoRollback view={view} />
      <Hosts
        rows={rows}
        total={end ? 0 : total}
        onMember={onMember}
      />
      <RollbackAdvice {...{ view, hasBegun, state }} />
    </article>
  );
}

/** A rollout's view has only the last line of each host's output, so the failed hosts are requested from its leader. */
function useWholeResults({ from, id, results }: RolloutView): readonly HostResult[] {
  const failed = results.filter(({ status }) => status !== "ok").map(({ member }) => member);
  const path = `failed-hosts?${new URLSearchParams({ leader: from, id: String(id) })}`;
  const whole = useAnswer<{ results: HostResult[] }>(
    failed.length > 0 && id !== 0 ? path : undefined,
    failed.join(),
  );
  return results.map((result) =>
    whole?.results.findLast(({ member, status }) => member === result.member && status === result.status) ??
      result
  );
}

function titleOf({ rollback, end }: RolloutView): string {
  if (rollback !== undefined) return end ? "Failed rollback of" : "Rolling back";
  return end ? "Failed rollout of" : "Rolling out";
}

function AutoRollback({ view: { autoRollback } }: Pick<RolloutProps, "view">) {
  if (autoRollback?.end === undefined) return null;
  const { summary, fault, exitCode } = autoRollback.end;
  return (
    <p class="auto-rollback">
      <Icon name={exitCode === 1 ? "error" : "ok"} /> Automatic rollback to{" "}
      <code>{versionText(autoRollback)}</code>.{" "}
      <Sentence text={[summary, fault].filter(Boolean).join(". ")} />
    </p>
  );
}

/** There can be fewer rows than `total`, because the agent truncates its lists and omits skipped hosts. */
function Hosts({ rows, total, onMember }: { rows: readonly HostRow[]; total: number } & OnMember) {
  const [isExpanded, setExpanded] = useState(false);
  const shown = isExpanded ? rows : rows.slice(0, ROWS_MAX);
  return (
    <>
      <ul>{shown.map((row) => <Host key={row.member} row={row} onMember={onMember} />)}</ul>
      {shown.length === rows.length && total > rows.length && (
        <p class="quiet">and {countText(total - rows.length, "other host")}</p>
      )}
      {rows.length > ROWS_MAX && (
        <button
          type="button"
          class="plain"
          aria-expanded={isExpanded}
          onClick={() => setExpanded(!isExpanded)}
        >
          {isExpanded ? "Show fewer hosts" : "Show more hosts"}
        </button>
      )}
    </>
  );
}

function Host({ row, onMember }: { row: HostRow } & OnMember) {
  const { member, icon, step, durationMs, failure = "", lastLine = "", output = [], explanation = [] } = row;
  return (
    <li class={`is-${icon}`}>
      <Icon name={icon} />
      <MemberLink name={member} onMember={onMember} />
      <span class="step">{step}</span>
      <span class="time">{durationMs !== undefined && `${Math.round(durationMs / 1000)} s`}</span>
      {outputToShow(failure, [lastLine]).length > 0 && <samp title={lastLine}>{lastLine}</samp>}
      {failure !== "" && (
        <p>
          <Sentence text={failure} />
        </p>
      )}
      <RunOutput {...{ failure, output, explanation }} />
    </li>
  );
}

/** Failed hosts come first. A running rollout then lists active hosts, the latest successes, and the next hosts. */
function rowsOf({ results, running, pending, sending, end }: RolloutView): HostRow[] {
  const fetching = sending?.isOver === false ? sending.lacking : [];
  const idle = pending.filter((name) => !fetching.some(({ member }) => member === name));
  const ended = results.map(resultRow).reverse();
  const failed = ended.filter(({ step }) => step !== "ok");
  return end ? failed : [
    ...failed,
    ...running.map((host): HostRow => ({ ...host, icon: "running" })),
    ...ended.filter(({ step }) => step === "ok"),
    ...fetching.map(({ member, share, failure }): HostRow => ({
      member,
      icon: failure === "" ? "running" : "warning",
      step: "fetching",
      lastLine: `${Math.floor(100 * share)} %`,
      failure,
    })),
    ...idle.map((member): HostRow => ({ member, icon: "left", step: "not started" })),
  ];
}

function resultRow({ member, status, durationMs, failure, output, explanation = [] }: HostResult): HostRow {
  return {
    member,
    icon: RESULT_ICONS[status],
    step: status,
    durationMs,
    failure,
    explanation,
    ...status === "ok" ? { lastLine: output.at(-1) ?? "" } : { output },
  };
}
