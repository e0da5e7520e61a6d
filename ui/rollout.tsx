/** A roll-out that runs or has failed: each host's step, its time and its last line. */
import { useState } from "preact/hooks";
import type { HostResult, RolloutView, RunningHost } from "../lib/deploy/model/progress.ts";
import { requesterText } from "../lib/deploy/model/run_text.ts";
import { filesText } from "../lib/files/file_set.ts";
import { rollbackCommand } from "../lib/health/deployments.ts";
import { countText, numberText, shortDuration } from "./format.ts";
import { Icon, type IconName } from "./icons.tsx";
import { MemberLink, type OnMember } from "./member_links.tsx";
import { Output } from "./output.tsx";
import { Sentence } from "./visible_text.tsx";

/** The number of hosts that the list shows until the user asks for more. */
const ROWS_MAX = 4;
const RESULT_ICONS = { ok: "ok", failed: "failed", unknown: "warning" } as const;

interface HostRow extends Partial<RunningHost> {
  readonly member: string;
  readonly icon: IconName;
}

export interface IsNew {
  /** False for an error that another part of the page tells. */
  readonly isNew: (failure: string) => boolean;
}

interface RolloutProps extends IsNew, OnMember {
  readonly view: RolloutView;
  /** True if a host has its version. Otherwise a rollback would take back an earlier one. */
  readonly hasBegun: boolean;
}

export function Rollout({ view, hasBegun, isNew, onMember }: RolloutProps) {
  const { name, version, total, done, waiting, end } = view;
  const sending = view.sending?.isOver === false ? view.sending : undefined;
  const reason = end?.fault ??
    (sending ? `Sending ${filesText(sending)} to ${countText(sending.hosts, "host")}` : waiting);
  // Without its leader, neither the size nor the age of a roll-out is known.
  const isKnown = total > 0 || end !== undefined;
  const age = shortDuration(view.ageMs);
  return (
    <article class={end ? "rollout has-failed" : "rollout"}>
      <h3>
        <Icon name={end ? "error" : "running"} /> {end ? "Failed roll-out of" : "Rolling out"}{" "}
        <bdi>{name}</bdi> <bdi>{version}</bdi>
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
        ? <progress max={1} value={sending.share} aria-label="Files that have arrived" />
        : isKnown && <progress max={total} value={done} aria-label="Hosts that are done" />}
      {reason !== "" && (
        <p class="reason">
          <Sentence text={reason} />
        </p>
      )}
      <Hosts
        rows={rowsOf(view).map((row) =>
          isNew(row.failure ?? "") ? row : { ...row, failure: "", lastLine: "", explanation: [] }
        )}
        total={end ? 0 : total}
        onMember={onMember}
      />
      {end && !end.isFirst && hasBegun && (
        <p class="advice">
          To go back, run <code>{rollbackCommand(name)}</code>
        </p>
      )}
    </article>
  );
}

/** The agent cuts its lists, and leaves out skipped hosts. So there can be fewer rows than `total`. */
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
  const { member, icon, step, durationMs, failure = "", lastLine = "", explanation = [] } = row;
  return (
    <li class={`is-${icon}`}>
      <Icon name={icon} />
      <MemberLink name={member} onMember={onMember} />
      <span class="step">{step}</span>
      <span class="time">{durationMs !== undefined && `${Math.round(durationMs / 1000)} s`}</span>
      {!failure.endsWith(lastLine) && <samp title={lastLine}>{lastLine}</samp>}
      {failure !== "" && (
        <p>
          <Sentence text={failure} />
        </p>
      )}
      <Output lines={explanation} />
    </li>
  );
}

/** Failed hosts come first. Until the end, those at work follow, the newest successes, and the next hosts. */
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
    lastLine: output.at(-1) ?? "",
  };
}
