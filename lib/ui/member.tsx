/** The member details panel, which shows the selected member's problems and history. */
import { useEffect, useRef } from "preact/hooks";
import type { Finding } from "../doctor/finding.ts";
import type { ClusterHistory } from "../history/schema.ts";
import type { MemberReport } from "../report/report.ts";
import type { Activity } from "./activity.ts";
import type { ClusterState } from "./cluster.ts";
import { faultsOf } from "./faults.ts";
import { FindingEntry } from "./findings.tsx";
import { ageText, countText, roundTripText } from "./format.ts";
import { historyOf } from "./history.ts";
import { type HostVersion, versionsText } from "./host_versions.tsx";
import { Icon } from "./icons.tsx";
import { LogEntry } from "./log_entry.tsx";
import { STATUS_TEXT } from "./member_row.tsx";
import { keepFocusInside } from "./panel_focus.ts";
import { MissingCopies } from "./services.tsx";
import { toldActivities } from "./told_history.ts";
import { useAnswer } from "./use_answer.ts";
import { Sentence } from "./visible_text.tsx";

/** How long a member must stay selected before the page requests its history. An arrow key selects many per second. */
export const SELECTION_MS = 150;

interface MemberProps {
  readonly name: string;
  /** Undefined if the member was removed from the list. */
  readonly member: MemberReport | undefined;
  readonly versions: readonly HostVersion[] | undefined;
  /** The findings of the whole cluster. */
  readonly findings: readonly Finding[];
  readonly cluster: ClusterState;
  readonly nowMs: number;
  readonly onClose: () => void;
}

/**
 * Shows one member in a panel beside the table, or below it. On a narrow screen the panel covers the
 * page.
 */
export function Member({ name, member, versions, findings, cluster, nowMs, onClose }: MemberProps) {
  const panel = useRef<HTMLElement>(null);
  useEffect(() => {
    panel.current!.scrollTo(0, 0);
    // A long list of findings can push the panel out of the window.
    panel.current!.scrollIntoView({ block: "nearest" });
  }, [name]);
  const own = faultsOf(findings.filter(({ members }) => members.includes(name))).groups;
  const activities = useActivities(name, cluster);
  return (
    <aside class="member" aria-label={`Member ${name}`} ref={panel} tabIndex={-1} onKeyDown={keepFocusInside}>
      <header>
        <h2>{name}</h2>
        <button type="button" class="plain" aria-label="Close" title="Close (Esc)" onClick={onClose}>
          <Icon name="close" />
        </button>
      </header>
      {cluster.link === "lost" && <p class="outdated">Disconnected. This may be out of date.</p>}
      {own.length > 0 && (
        <ul class="problems" aria-label="Problems">
          {own.map((group) => <FindingEntry key={`${group[0].code} ${group[0].text}`} group={group} />)}
        </ul>
      )}
      {member === undefined ? <p class="empty">This member is not in the list.</p> : (
        <div class="parts">
          <Facts
            member={member}
            deployed={versionsText(versions)}
            seenAtMs={cluster.members.get(name)?.statusAtMs ?? 0}
            nowMs={nowMs}
          />
          <History {...{ member, activities, nowMs }} />
        </div>
      )}
    </aside>
  );
}

/** Only a member itself records its checks and handlers, and in a large cluster the timeline doesn't ask every member. */
function useActivities(
  name: string,
  { activities, isHistoryPartial, self }: ClusterState,
): readonly Activity[] {
  const own = useAnswer<ClusterHistory>(
    isHistoryPartial ? `history?${new URLSearchParams({ member: name })}` : undefined,
    "",
    SELECTION_MS,
  );
  if (!own) return activities;
  const isSentence = ({ subjects }: Activity) => subjects !== undefined;
  return [
    ...activities.filter((each) => !isSentence(each) || each.atMs > own.writtenAtMs),
    ...toldActivities(own, self!.name, () => 0).filter(isSentence),
  ];
}

interface PartProps {
  readonly member: MemberReport;
  readonly nowMs: number;
}

/** @param seenAtMs when the agent learned of the member's status. */
function Facts({ member, deployed, seenAtMs, nowMs }: PartProps & { deployed: string; seenAtMs: number }) {
  const { status, statusAtMs, reason, tags } = member;
  const facts: readonly (readonly [title: string, value: string])[] = [
    ["Deployed", deployed],
    ["Address", member.address],
    ["Seen from", member.seenFrom],
    ["Round trip", roundTripsOf(member)],
    ["Serf version", member.version || "unknown"],
    ["Protocol", String(member.protocol)],
    ["Failed", countText(member.failures, "time")],
    ["Came back", countText(member.returns, "time")],
    ["Refuted", countText(member.refutations, "suspicion")],
    [
      "Last ping",
      member.heardAtMs === 0 ? "none has reached this agent" : `${ageText(member.heardAtMs, nowMs)} ago`,
    ],
  ];
  return (
    <div>
      <p class={`state is-${status}`}>
        <Icon name={status} /> {STATUS_TEXT[status]}
        {seenAtMs > 0 && (
          <span class="quiet">
            for {statusAtMs === 0 && "at least "}
            {ageText(statusAtMs || seenAtMs, nowMs)}
          </span>
        )}
      </p>
      {reason !== undefined && (
        <p class="reason">
          <Sentence text={`Reason: ${reason}.`} />
        </p>
      )}
      <dl>
        {facts.filter(([, value]) => value !== "").map(([title, value]) => (
          <div key={title}>
            <dt>{title}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      <h3>Tags</h3>
      <p class="tags">
        <MissingCopies member={member} />
        {Object.entries(tags).map(([key, value]) => <span class="tag" key={key}>{key}={value}</span>)}
        {Object.keys(tags).length === 0 && !member.copies?.length && <span class="quiet">None</span>}
      </p>
    </div>
  );
}

function roundTripsOf({ roundTripMs, roundTripMaxMs }: MemberReport): string {
  const longest = roundTripMaxMs === undefined ? "" : `, at most ${roundTripText(roundTripMaxMs)}`;
  return roundTripText(roundTripMs) + longest;
}

function History({ member, activities, nowMs }: PartProps & { activities: readonly Activity[] }) {
  const entries = historyOf(member, activities);
  return (
    <div>
      <h3>History</h3>
      {entries.length === 0 && <p class="quiet">This agent has seen no changes.</p>}
      <ol class="log">
        {entries.map(({ atMs, kind, text }) => (
          <LogEntry key={`${atMs} ${text}`} atMs={atMs} nowMs={nowMs} icon={kind}>
            <Sentence text={text} />
          </LogEntry>
        ))}
      </ol>
    </div>
  );
}
