/** Shows the findings: the problems that the agent has found in the cluster. */
import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { Finding } from "../lib/health/finding.ts";
import { type FindingGroup, groupAlike } from "../lib/health/finding_groups.ts";
import { isAllClear, verdictOf } from "../lib/health/verdict.ts";
import type { ClusterState } from "./cluster.ts";
import { ageText, countText } from "./format.ts";
import { Icon } from "./icons.tsx";
import { Name } from "./name.tsx";
import { Sentence } from "./visible_text.tsx";

/** The maximum number of members that a finding shows as buttons. */
const MEMBERS_MAX = 6;
/** The number of entries that the list shows until the user asks for all. Each entry is always shown whole. */
const ENTRIES_MAX = 3;
/** A cluster of up to this many members needs little room for its table. The list then shows twice as many entries. */
const SMALL_CLUSTER_MAX = 12;

interface FindingsProps {
  readonly cluster: ClusterState;
  readonly nowMs: number;
  readonly onCheck: () => void;
  readonly onMember: (name: string) => void;
}

/** Shows one line for a healthy cluster, else one entry for each problem. */
export function Findings({ cluster, nowMs, onCheck, onMember }: FindingsProps) {
  const { diagnosis, isChecking, checkError } = cluster;
  const findings = diagnosis?.findings ?? [];
  const isCalm = diagnosis !== undefined && isAllClear(diagnosis) && checkError === "";
  const entriesMax = cluster.members.size <= SMALL_CLUSTER_MAX ? 2 * ENTRIES_MAX : ENTRIES_MAX;
  return (
    <section class={isCalm ? "findings calm" : "findings"} aria-labelledby="findings-title">
      <header>
        <h2 id="findings-title">
          {isCalm && <Icon name="ok" />}
          <span role="status">{titleOf(cluster)}</span>
        </h2>
        {checkError === "" && diagnosis !== undefined && !isChecking && (
          <span class="quiet">{ageText(diagnosis.writtenAtMs, nowMs)} ago</span>
        )}
        <button type="button" class="plain" disabled={isChecking} onClick={onCheck}>
          {isChecking ? "Checking\u2026" : "Check now"}
        </button>
      </header>
      {diagnosis?.notes?.map((note) => (
        <p class="note" key={note}>
          <Sentence text={note} />
        </p>
      ))}
      {diagnosis?.remarks?.map(({ text }) => (
        <p class="note quiet" key={text}>
          <Sentence text={text} />
        </p>
      ))}
      {diagnosis?.unchecked !== undefined && (
        <p class="unchecked quiet">
          <Sentence text={diagnosis.unchecked} />
        </p>
      )}
      {findings.length > 0 && <FindingList findings={findings} entriesMax={entriesMax} onMember={onMember} />}
    </section>
  );
}

interface ListProps extends Pick<FindingsProps, "onMember"> {
  readonly findings: readonly Finding[];
  readonly entriesMax: number;
}

function FindingList({ findings, entriesMax, onMember }: ListProps) {
  const [isExpanded, setExpanded] = useState(false);
  const groups = useMemo(() => groupAlike(findings), [findings]);
  return (
    <>
      <ul>
        {(isExpanded ? groups : groups.slice(0, entriesMax)).map((group) => (
          <FindingEntry key={`${group[0].code} ${group[0].text}`} group={group} onMember={onMember} />
        ))}
      </ul>
      {groups.length > entriesMax && (
        <button
          type="button"
          class="plain more"
          aria-expanded={isExpanded}
          onClick={() => setExpanded(!isExpanded)}
        >
          {isExpanded
            ? "Show fewer problems"
            : `Show ${countText(groups.length - entriesMax, "more problem")}`}
        </button>
      )}
    </>
  );
}

function titleOf({ diagnosis, checkError }: ClusterState): string {
  if (checkError !== "") return `The check failed: ${checkError}`;
  return diagnosis === undefined ? "Looking for problems\u2026" : verdictOf(diagnosis);
}

/** Formats the commands in advice as code. In other texts, a backtick can be part of a name. */
function withCode(text: string): ComponentChildren[] {
  return text.split("`").map((part, index) =>
    index % 2 === 0 ? <Sentence key={index} text={part} /> : <code key={index}>{part}</code>
  );
}

interface EntryProps {
  readonly group: FindingGroup;
  /** If it is missing, the entry has no buttons for its members. */
  readonly onMember?: (name: string) => void;
}

/** Shows the first finding of a group. The texts of the other findings are among its details. */
export function FindingEntry({ group, onMember }: EntryProps) {
  const [{ severity, text, advice, evidence, code }, ...others] = group;
  const details = [...evidence, ...others.flatMap((other) => [other.text, ...other.evidence])];
  const members = [...new Set(group.flatMap(({ members }) => members))];
  return (
    <li class={`finding is-${severity}`}>
      <Icon name={severity} />
      <div>
        <p class="text">
          <strong class="severity">{severity === "error" ? "Error" : "Warning"}</strong>
          <Sentence text={text} />
          {members.length > 1 && others.length > 0 &&
            ` Also on ${countText(members.length - 1, "other member")}.`}
        </p>
        <p class="advice">{withCode(advice)}</p>
        <details>
          <summary>
            {countText(details.length, "observation")} <code>{code}</code>
          </summary>
          <ul>
            {details.map((each, index) => (
              <li key={index}>
                <Sentence text={each} />
              </li>
            ))}
          </ul>
        </details>
      </div>
      {onMember !== undefined && <MemberButtons names={members} onMember={onMember} />}
    </li>
  );
}

function MemberButtons({ names, onMember }: { names: readonly string[] } & Pick<FindingsProps, "onMember">) {
  return (
    <div class="members">
      {names.slice(0, MEMBERS_MAX).map((name) => (
        <button
          type="button"
          class="tag"
          key={name}
          title={name}
          onClick={() => onMember(name)}
        >
          <Name name={name} />
        </button>
      ))}
      {names.length > MEMBERS_MAX && <span class="quiet">and {names.length - MEMBERS_MAX} more</span>}
    </div>
  );
}
