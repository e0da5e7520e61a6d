/** The table of members. It renders only the rows that can be seen. */
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Finding } from "../lib/health/finding.ts";
import type { MemberReport } from "../lib/health/report.ts";
import { type Problems, type Sort, type SortKey, toggleTag } from "./filter.ts";
import { ageText, NONE, roundTripText } from "./format.ts";
import { Icon } from "./icons.tsx";
import { Name } from "./name.tsx";
import { isDrained, MissingCopies } from "./services.tsx";

/** The height of a row with one line, and with two lines. styles/members.css has the same numbers. */
const ROW_PX = 32;
const TALL_ROW_PX = 54;
/** The minimum width of a table with one line in each row. In a narrower table, each row has two lines. */
const NARROW_PX = 780;
/** The number of rows that are rendered above and below the visible rows, for smooth scrolling. */
const SPARE_ROWS = 6;

const COLUMNS: readonly (readonly [key: SortKey | "tags", title: string])[] = [
  ["status", "Status"],
  ["name", "Name"],
  ["address", "Address"],
  ["since", "Since"],
  ["failures", "Failures"],
  ["roundTrip", "Round trip"],
  ["version", "Version"],
  ["tags", "Tags"],
];

/** The word that the page shows for each status. */
export const STATUS_TEXT: Readonly<Record<MemberReport["status"], string>> = {
  alive: "Alive",
  failed: "Failed",
  leaving: "Leaving",
  left: "Left",
  none: "Unknown",
};

/** The filters, and the selected member. */
export interface Selection {
  readonly nowMs: number;
  readonly search: string;
  readonly onSearch: (search: string) => void;
  readonly status: string;
  /** The name of the member that the panel shows; "" if there is no panel. */
  readonly selected: string;
  readonly onSelect: (name: string) => void;
}

interface TableProps extends Selection {
  readonly rows: readonly MemberReport[];
  readonly problems: Problems;
  readonly sort: Sort;
  readonly onSort: (sort: Sort) => void;
}

/**
 * The table of members. A click on a heading sorts the table. The arrow keys move to a row, and Enter selects the row.
 */
export function MemberTable(props: TableProps) {
  const { rows, problems, nowMs, search, onSearch, selected, onSelect, sort, onSort } = props;
  const body = useRef<HTMLDivElement>(null);
  const [view, setView] = useState({ top: 0, height: 0, width: 0 });
  const [active, setActive] = useState(-1);
  const rowPx = view.width < NARROW_PX ? TALL_ROW_PX : ROW_PX;
  useLayoutEffect(() => observeView(body.current!, setView), []);
  // Another filter or order shows other rows, so the table begins at the top again.
  useEffect(() => {
    body.current!.scrollTop = 0;
    setActive(-1);
  }, [search, props.status, sort]);

  const first = Math.max(0, Math.floor(view.top / rowPx) - SPARE_ROWS);
  const visible = rows.slice(first, Math.ceil((view.top + view.height) / rowPx) + SPARE_ROWS);
  const activate = (index: number) => {
    const next = Math.max(0, Math.min(rows.length - 1, index));
    setActive(next);
    scrollTo(body.current!, next * rowPx, rowPx);
    if (selected !== "" && rows[next] !== undefined) onSelect(rows[next].name);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const page = Math.floor(view.height / rowPx);
    const steps: Record<string, number> = {
      ArrowDown: active + 1,
      ArrowUp: active - 1,
      PageDown: active + page,
      PageUp: active - page,
      Home: 0,
      End: rows.length - 1,
    };
    if (event.target !== event.currentTarget) return;
    if (event.key === "Enter" && rows[active] !== undefined) onSelect(rows[active].name);
    else if (steps[event.key] !== undefined) activate(steps[event.key]!);
    else return;
    event.preventDefault();
  };
  return (
    <div
      class={rowPx === TALL_ROW_PX ? "table is-narrow" : "table"}
      role="grid"
      tabIndex={0}
      aria-label="Members"
      aria-rowcount={rows.length + 1}
      aria-activedescendant={active < 0 ? undefined : `row-${active}`}
      onKeyDown={onKeyDown}
    >
      <div role="rowgroup">
        <div role="row" aria-rowindex={1} class="head" style={{ width: `${view.width}px` }}>
          {COLUMNS.map(([key, title]) => (
            <Heading key={key} column={key} title={title} sort={sort} onSort={onSort} />
          ))}
        </div>
      </div>
      <div class="body" role="rowgroup" tabIndex={-1} ref={body}>
        <div class="space" role="presentation" style={{ height: `${rows.length * rowPx}px` }}>
          {visible.map((member, offset) => {
            const index = first + offset;
            return (
              <Row
                // Do not use the member's name as the key. Rows would then move in the document, and Chromium 156
                // sometimes paints moved rows wrongly.
                key={index}
                member={member}
                problem={problems.get(member.name)}
                nowMs={nowMs}
                index={index}
                topPx={index * rowPx}
                isActive={index === active}
                isSelected={member.name === selected}
                onClick={() => {
                  setActive(index);
                  onSelect(member.name);
                }}
                onTag={(tag) => onSearch(toggleTag(search, tag))}
              />
            );
          })}
        </div>
        {rows.length === 0 && search + props.status !== "" && <p class="empty">No member matches.</p>}
      </div>
    </div>
  );
}

interface HeadingProps {
  readonly column: SortKey | "tags";
  readonly title: string;
  readonly sort: Sort;
  readonly onSort: (sort: Sort) => void;
}

function Heading({ column, title, sort, onSort }: HeadingProps) {
  if (column === "tags") return <div role="columnheader" class="tags">{title}</div>;
  const isSorted = sort.key === column;
  const order = !isSorted ? "none" : sort.isDescending ? "descending" : "ascending";
  return (
    <div role="columnheader" class={column} aria-sort={order}>
      <button
        type="button"
        onClick={() => onSort({ key: column, isDescending: isSorted && !sort.isDescending })}
      >
        {title}
      </button>
    </div>
  );
}

interface RowProps {
  readonly member: MemberReport;
  readonly problem: Finding | undefined;
  readonly nowMs: number;
  readonly index: number;
  readonly topPx: number;
  readonly isActive: boolean;
  readonly isSelected: boolean;
  readonly onClick: () => void;
  readonly onTag: (tag: string) => void;
}

function Row({ member, problem, nowMs, index, topPx, isActive, isSelected, onClick, onTag }: RowProps) {
  const { name, address, status, statusAtMs, failures, roundTripMs, version, tags } = member;
  return (
    <div
      role="row"
      id={`row-${index}`}
      class={`row is-${status}${problem === undefined ? "" : ` has-${problem.severity}`}${
        isActive ? " is-active" : ""
      }`}
      aria-rowindex={index + 2}
      aria-selected={isSelected}
      style={{ transform: `translateY(${topPx}px)` }}
      onClick={onClick}
    >
      <div role="gridcell" class="status" title={problem?.text}>
        <Icon
          name={status === "alive" && problem !== undefined
            ? problem.severity
            : isDrained(member)
            ? "leave"
            : status}
        />{" "}
        <span>{isDrained(member) ? "Drained" : STATUS_TEXT[status]}</span>
      </div>
      <div role="gridcell" class="name" title={name}>
        <Name name={name} />
      </div>
      <div role="gridcell" class="address" title={address}>{address}</div>
      <div role="gridcell" class="since">{ageText(statusAtMs, nowMs)}</div>
      <div role="gridcell" class={failures > 0 ? "failures" : "failures is-zero"}>
        {failures} <span class="unit">{failures === 1 ? "failure" : "failures"}</span>
      </div>
      <div role="gridcell" class="roundTrip">{status === "alive" ? roundTripText(roundTripMs) : NONE}</div>
      <div role="gridcell" class="version">{version || NONE}</div>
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

/**
 * Reports the visible part of a scrolled element, at most once per frame.
 * @returns a function that stops the reports.
 */
function observeView(
  element: HTMLElement,
  onView: (view: { top: number; height: number; width: number }) => void,
): () => void {
  const report = () => {
    onView({ top: element.scrollTop, height: element.clientHeight, width: element.clientWidth });
  };
  const observer = new ResizeObserver(report);
  observer.observe(element);
  element.addEventListener("scroll", report, { passive: true });
  return () => {
    observer.disconnect();
    element.removeEventListener("scroll", report);
  };
}

/** Scrolls just far enough to make a row visible. */
function scrollTo(element: HTMLElement, topPx: number, heightPx: number): void {
  const lowest = topPx + heightPx - element.clientHeight;
  element.scrollTop = Math.min(topPx, Math.max(lowest, element.scrollTop));
}
