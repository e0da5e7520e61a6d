/** The dashboard's member table. Only the visible rows are rendered. */
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { MemberReport } from "../report/report.ts";
import { type Column, columnsWithin, gridOf } from "./columns.ts";
import { type Problems, type Sort, type SortKey, toggleTag } from "./filter.ts";
import type { HostVersions } from "./host_versions.tsx";
import { Row } from "./member_row.tsx";

/** The heights of single-line and two-line rows. These must match styles/members.css. */
const ROW_PX = 32;
const TALL_ROW_PX = 54;
/** The number of rows that are rendered above and below the visible rows, for smooth scrolling. */
const SPARE_ROWS = 6;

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
  readonly columns: readonly Column[];
  readonly problems: Problems;
  readonly versions: HostVersions;
  readonly sort: Sort;
  readonly onSort: (sort: Sort) => void;
}

/**
 * The table of members. A click on a heading sorts the table. The arrow keys move to a row, and Enter selects the row.
 */
export function MemberTable(props: TableProps) {
  const { rows, problems, versions, nowMs, search, onSearch, selected, onSelect, sort, onSort } = props;
  const body = useRef<HTMLDivElement>(null);
  const [view, setView] = useState({ top: 0, height: 0, width: 0 });
  const [active, setActive] = useState(-1);
  const fitting = columnsWithin(props.columns, view.width);
  const columns = fitting ?? props.columns;
  const rowPx = fitting === undefined ? TALL_ROW_PX : ROW_PX;
  useLayoutEffect(() => observeView(body.current!, setView), []);
  // Scroll back to the top when the filter or sort order changes, because the rows are then different.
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
      style={{ "--columns": gridOf(columns) }}
      role="grid"
      tabIndex={0}
      aria-label="Members"
      aria-rowcount={rows.length + 1}
      aria-activedescendant={active < 0 ? undefined : `row-${active}`}
      onKeyDown={onKeyDown}
    >
      <div role="rowgroup">
        <div role="row" aria-rowindex={1} class="head" style={{ width: `${view.width}px` }}>
          {columns.map(({ key, title }) => (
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
                columns={columns}
                versions={versions.get(member.name)}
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
        {rows.length === 0 && search + props.status !== "" && <p class="empty">No matching members.</p>}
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
