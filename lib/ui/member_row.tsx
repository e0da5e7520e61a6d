/** Renders one row of the member table. */
import type { Finding } from "../doctor/finding.ts";
import type { MemberReport } from "../report/report.ts";
import type { Column } from "./columns.ts";
import { ageText, NONE, roundTripText } from "./format.ts";
import { type HostVersion, VersionList, versionsText } from "./host_versions.tsx";
import { Icon } from "./icons.tsx";
import { Name } from "./name.tsx";
import { isBroken, isDrained, MissingCopies, missingCopiesOf } from "./services.tsx";

/** The word that the page shows for each status. */
export const STATUS_TEXT: Readonly<Record<MemberReport["status"], string>> = {
  alive: "Alive",
  failed: "Failed",
  leaving: "Leaving",
  left: "Left",
  none: "Unknown",
};

/** What a row shows besides the name, the address and the tags, so that a search can find it. */
export function shownTexts(member: MemberReport, versions: readonly HostVersion[] | undefined): string[] {
  const copies = missingCopiesOf(member).map(({ name, text }) => `${name} ${text}`);
  return [STATUS_TEXT[member.status], member.version, versionsText(versions), ...copies];
}

interface RowProps {
  readonly member: MemberReport;
  readonly columns: readonly Column[];
  readonly versions: readonly HostVersion[] | undefined;
  readonly problem: Finding | undefined;
  readonly nowMs: number;
  readonly index: number;
  readonly topPx: number;
  readonly isActive: boolean;
  readonly isSelected: boolean;
  readonly onClick: () => void;
  readonly onTag: (tag: string) => void;
}

export function Row(props: RowProps) {
  const { member, columns, versions, problem, nowMs, index, topPx, isActive, isSelected, onClick, onTag } =
    props;
  const severity = problem?.severity ?? (isBroken(member) ? "warning" : undefined);
  const has = (column: Column["key"]) => columns.some(({ key }) => key === column);
  const { name, address, status, statusAtMs, failures, roundTripMs, version, tags } = member;
  return (
    <div
      role="row"
      id={`row-${index}`}
      class={`row is-${status}${severity === undefined ? "" : ` has-${severity}`}${
        isActive ? " is-active" : ""
      }`}
      aria-rowindex={index + 2}
      aria-selected={isSelected}
      style={{ transform: `translateY(${topPx}px)` }}
      onClick={onClick}
    >
      <div role="gridcell" class="status" title={problem?.text}>
        <Icon
          name={status === "alive" && severity !== undefined
            ? severity
            : isDrained(member)
            ? "leave"
            : status}
        />{" "}
        <span>{isDrained(member) ? "Drained" : STATUS_TEXT[status]}</span>
      </div>
      <div role="gridcell" class="name" title={name}>
        <Name name={name} />
      </div>
      {has("deployed") && (
        <div role="gridcell" class="deployed" title={versionsText(versions)}>
          <VersionList versions={versions} />
        </div>
      )}
      <div role="gridcell" class="address" title={address}>{address}</div>
      <div role="gridcell" class="since">{ageText(statusAtMs, nowMs)}</div>
      {has("failures") && (
        <div role="gridcell" class={failures > 0 ? "failures" : "failures is-zero"}>
          {failures} <span class="unit">{failures === 1 ? "failure" : "failures"}</span>
        </div>
      )}
      {has("roundTrip") && (
        <div role="gridcell" class="roundTrip">{status === "alive" ? roundTripText(roundTripMs) : NONE}</div>
      )}
      {has("version") && <div role="gridcell" class="version">{version || NONE}</div>}
      <div role="gridcell" class="tags">
        <MissingCopies member={member} />
        {Object.entries(tags).map(([key, value]) => (
          <button
            type="button"
            class="tag"
            tabIndex={-1}
            key={key}
            title={`Show members with ${key}=${value}`}
            onClick={(event) => {
              event.stopPropagation();
              onTag(`${key}=${value}`);
            }}
          >
            {key}={value}
          </button>
        ))}
      </div>
    </div>
  );
}
