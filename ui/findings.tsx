/** Shows the findings: the problems that the agent has found in the cluster. */
import type { ComponentChildren, RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Finding } from "../lib/health/finding.ts";
import type { ClusterState } from "./cluster.ts";
import { ageText, countText, numberText } from "./format.ts";
import { Icon } from "./icons.tsx";
import { Name } from "./name.tsx";
import { Sentence } from "./visible_text.tsx";

/** The maximum number of members that a finding shows as buttons. */
const MEMBERS_MAX = 6;

interface FindingsProps {
  readonly cluster: ClusterState;
  readonly nowMs: number;
  readonly onCheck: () => void;
  readonly onMember: (name: string) => void;
}

/** Shows one line for a healthy cluster, else one entry per finding. */
export function Findings({ cluster, nowMs, onCheck, onMember }: FindingsProps) {
  const { diagnosis, isChecking, checkError } = cluster;
  const findings = diagnosis?.findings ?? [];
  const isCalm = diagnosis !== undefined && findings.length === 0 && checkError === "";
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
      {diagnosis?.unchecked !== undefined && (
        <p class="unchecked quiet">
          <Sentence text={diagnosis.unchecked} />
        </p>
      )}
      {findings.length > 0 && <FindingList findings={findings} onMember={onMember} />}
    </section>
  );
}

function FindingList(
  { findings, onMember }: { findings: readonly Finding[] } & Pick<FindingsProps, "onMember">,
) {
  const list = useRef<HTMLUListElement>(null);
  const hidden = useHiddenBelow(list, findings);
  return (
    <>
      <ul ref={list}>
        {findings.map((finding) => (
          <FindingEntry key={`${finding.code} ${finding.text}`} finding={finding} onMember={onMember} />
        ))}
      </ul>
      {hidden > 0 && (
        <button
          type="button"
          class="plain more"
          onClick={() => list.current!.scrollBy({ top: list.current!.clientHeight, behavior: "smooth" })}
        >
          {numberText(hidden)} more below
        </button>
      )}
    </>
  );
}

/** Counts the entries of a scrolled list that cannot be read without scrolling down. */
function useHiddenBelow(list: RefObject<HTMLUListElement | null>, entries: unknown): number {
  const [hidden, setHidden] = useState(0);
  useLayoutEffect(() => {
    const element = list.current!;
    const count = () => {
      const { bottom } = element.getBoundingClientRect();
      setHidden([...element.children].filter((entry) => middleOf(entry) > bottom).length);
    };
    const observer = new ResizeObserver(count);
    observer.observe(element);
    element.addEventListener("scroll", count, { passive: true });
    return () => {
      observer.disconnect();
      element.removeEventListener("scroll", count);
    };
  }, [entries]);
  return hidden;
}

function middleOf(element: Element): number {
  const { top, bottom } = element.getBoundingClientRect();
  return (top + bottom) / 2;
}

function titleOf({ diagnosis, checkError }: ClusterState): string {
  if (checkError !== "") return `The check failed: ${checkError}`;
  if (diagnosis === undefined) return "Looking for problems\u2026";
  const errors = diagnosis.findings.filter(({ severity }) => severity === "error").length;
  const warnings = diagnosis.findings.length - errors;
  const counts = [errors && countText(errors, "error"), warnings && countText(warnings, "warning")];
  return counts.filter((each) => each !== 0).join(", ") || "No problems found";
}

/** Formats the commands in advice as code. In other texts, a backtick can be part of a name. */
function withCode(text: string): ComponentChildren[] {
  return text.split("`").map((part, index) =>
    index % 2 === 0 ? <Sentence key={index} text={part} /> : <code key={index}>{part}</code>
  );
}

function FindingEntry({ finding, onMember }: { finding: Finding; onMember: (name: string) => void }) {
  const { severity, text, advice, evidence, members, code } = finding;
  return (
    <li class={`finding is-${severity}`}>
      <Icon name={severity} />
      <div>
        <p class="text">
          <strong class="severity">{severity === "error" ? "Error" : "Warning"}</strong>
          <Sentence text={text} />
        </p>
        <p class="advice">{withCode(advice)}</p>
        <details>
          <summary>
            {countText(evidence.length, "observation")} <code>{code}</code>
          </summary>
          <ul>
            {evidence.map((each) => (
              <li key={each}>
                <Sentence text={each} />
              </li>
            ))}
          </ul>
        </details>
      </div>
      <div class="members">
        {members.slice(0, MEMBERS_MAX).map((name) => (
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
        {members.length > MEMBERS_MAX && <span class="quiet">and {members.length - MEMBERS_MAX} more</span>}
      </div>
    </li>
  );
}
