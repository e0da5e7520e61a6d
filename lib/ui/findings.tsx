/** Shows the cluster problems (findings) that the agent has detected. */
import type { ComponentChildren } from "preact";
import type { Diagnosis } from "../doctor/finding.ts";
import type { FindingGroup } from "../doctor/finding_groups.ts";
import { isAllClear, verdictOf } from "../doctor/verdict.ts";
import type { ClusterState } from "./cluster.ts";
import { type Faults, splitCause } from "./faults.ts";
import { ageText, countText } from "./format.ts";
import { Icon } from "./icons.tsx";
import { Name } from "./name.tsx";
import { Output } from "./output.tsx";
import { useFirst } from "./use_first.tsx";
import { Sentence } from "./visible_text.tsx";

/** The maximum number of members that a finding shows as buttons. */
const MEMBERS_MAX = 6;
/** The number of entries shown until the user expands the list. Entries are never truncated. */
const ENTRIES_MAX = 3;

interface FindingsProps {
  readonly cluster: ClusterState;
  readonly faults: Faults;
  /** The problems that the page knows about, even if the last diagnosis predates them. */
  readonly troubles: readonly string[];
  /** True for a small cluster. Its member table takes little space, so the list shows twice as many entries. */
  readonly isSmall: boolean;
  readonly nowMs: number;
  readonly onCheck: () => void;
  readonly onMember: (name: string) => void;
}

/** Shows one line for a healthy cluster, else one entry for each problem. */
export function Findings({ cluster, faults, troubles, isSmall, nowMs, onCheck, onMember }: FindingsProps) {
  const { diagnosis, isChecking, checkError } = cluster;
  const isCalm = diagnosis !== undefined && isAllClear(diagnosis) && checkError === "" &&
    troubles.length === 0;
  const [groups, more] = useFirst(faults.groups, isSmall ? 2 * ENTRIES_MAX : ENTRIES_MAX, "problem");
  return (
    <section class={isCalm ? "findings calm" : "findings"} aria-labelledby="findings-title">
      <header>
        <h2 id="findings-title">
          {isCalm && <Icon name="ok" />}
          {groups.length === 0 && troubles.length > 0 && <Icon name="warning" />}
          <span role="status">{titleOf(cluster, faults, troubles)}</span>
        </h2>
        {checkError === "" && diagnosis !== undefined && !isChecking && (
          <span class="quiet">checked {ageText(diagnosis.writtenAtMs, nowMs)} ago</span>
        )}
        {/* With `disabled`, the button would lose the focus. */}
        <button type="button" class="plain" aria-disabled={isChecking} onClick={onCheck}>
          {isChecking ? "Checking\u2026" : "Check now"}
        </button>
      </header>
      <ul>
        {groups.map((group) => <FindingEntry key={keyOf(group)} group={group} onMember={onMember} />)}
      </ul>
      {more}
      {diagnosis && <Notes diagnosis={diagnosis} />}
    </section>
  );
}

/** Shows the diagnosis notes. Omits reduced services, because the top of the page has fresher data about them. */
function Notes({ diagnosis: { notes = [], remarks = [], unchecked } }: { diagnosis: Diagnosis }) {
  const paragraph = (style: string) => (text: string) => (
    <p class={style} key={text}>
      <Sentence text={text} />
    </p>
  );
  return (
    <div class="notes">
      {notes.map(paragraph("note"))}
      {remarks.filter(({ code }) => code !== "service-reduced").map(({ text }) => text).map(
        paragraph("note quiet"),
      )}
      {unchecked !== undefined && paragraph("unchecked quiet")(unchecked)}
    </div>
  );
}

/** Builds a key that ignores durations, which change with each diagnosis, so that an expanded entry stays open. */
function keyOf([{ code, text, members }]: FindingGroup): string {
  return JSON.stringify([code, members, text.replace(/\d[\d.]* (?:ms|s|min|h|days)\b/g, "")]);
}

function titleOf(
  { diagnosis, checkError }: ClusterState,
  { findings }: Faults,
  troubles: readonly string[],
): string {
  if (checkError !== "") return `The check failed: ${checkError}`;
  if (findings.length === 0 && troubles.length > 0) return troubles[0]!;
  return diagnosis === undefined ? "Looking for problems\u2026" : verdictOf({ ...diagnosis, findings });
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
  const { headline, cause } = splitCause(text);
  const explanation = group.find((finding) => finding.explanation)?.explanation ?? [];
  return (
    <li class={`finding is-${severity}`}>
      <Icon name={severity} />
      <div>
        <p class="text">
          <strong class="severity">{severity === "error" ? "Error" : "Warning"}</strong>
          <b>
            <Sentence text={headline} />
          </b>
          <Sentence text={cause} />
          {members.length > group[0].members.length &&
            ` Also on ${countText(members.length - group[0].members.length, "other member")}.`}
        </p>
        <Output lines={explanation} />
        <p class="advice">{withCode(advice)}</p>
        <details>
          <summary>
            {details.length > 0 && countText(details.length, "observation")} <code>{code}</code>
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
