/** The dashboard section that contains the member table and its filters. */
import { useMemo, useState } from "preact/hooks";
import { filterMembers } from "../report/member_filter.ts";
import type { MemberReport } from "../report/report.ts";
import { columnsFor } from "./columns.ts";
import { type Problems, type Sort, sortMembers, tagChoices, toggleTag } from "./filter.ts";
import { numberText } from "./format.ts";
import { type HostVersions, versionsText } from "./host_versions.tsx";
import { Icon } from "./icons.tsx";
import { STATUS_TEXT } from "./member_row.tsx";
import { MemberTable, type Selection } from "./member_table.tsx";

const STATUSES = ["alive", "failed", "leaving", "left", "none"] as const;

interface MembersProps extends Selection {
  readonly members: readonly MemberReport[];
  /** The members that match the search, whatever their status. */
  readonly searched: readonly MemberReport[];
  readonly problems: Problems;
  readonly versions: HostVersions;
  readonly onStatus: (status: string) => void;
}

/** Shows the filters, and a table of the members that match them. */
export function Members(props: MembersProps) {
  const { members, searched, problems, versions, status } = props;
  const [sort, setSort] = useState<Sort>({ key: "status", isDescending: false });
  const rows = useMemo(
    () =>
      sortMembers(
        filterMembers(searched, "", status),
        sort,
        problems,
        (name) => versionsText(versions.get(name)),
      ),
    [
      searched,
      problems,
      versions,
      status,
      sort,
    ],
  );
  const columns = useMemo(() => columnsFor(members, versions), [members, versions]);
  return (
    <section class="pane members" aria-label="Members">
      <Filters {...props} />
      <MemberTable {...props} rows={rows} columns={columns} sort={sort} onSort={setSort} />
    </section>
  );
}

function Filters(props: MembersProps) {
  const { members, searched, search, onSearch, status, onStatus } = props;
  const choices = useMemo(() => tagChoices(members), [members]);
  const count = (wanted: string) => filterMembers(searched, "", wanted).length;
  const shown = STATUSES.filter((each) => each === "alive" || each === status || count(each) > 0);
  return (
    <div class="filters">
      <label class="search">
        <Icon name="search" />
        <input
          type="search"
          value={search}
          placeholder="Name, address or tag=value"
          aria-label="Search members"
          spellcheck={false}
          onInput={(event) => onSearch(event.currentTarget.value)}
        />
      </label>
      <select
        aria-label="Filter by tag"
        value=""
        onKeyDown={openInsteadOfChoosing}
        onChange={(event) => onSearch(toggleTag(search, event.currentTarget.value))}
      >
        <option value="">Tag</option>
        {[...choices].map(([key, tags]) => (
          <optgroup key={key} label={key}>
            {tags.map(({ tag, count }) => <option key={tag} value={tag}>{tag} ({numberText(count)})</option>)}
          </optgroup>
        ))}
      </select>
      <div class="statuses" role="group" aria-label="Filter by status">
        {["", ...shown].map((each) => (
          <button
            type="button"
            key={each}
            aria-pressed={status === each}
            onClick={() => onStatus(each)}
          >
            {each !== "" && <Icon name={each as MemberReport["status"]} />}
            {each === "" ? "All" : STATUS_TEXT[each as MemberReport["status"]]}{" "}
            <b>{numberText(count(each))}</b>
          </button>
        ))}
      </div>
    </div>
  );
}

/** On Windows and Linux, these keys choose an option of a closed menu, which would apply a filter that nobody saw. */
function openInsteadOfChoosing(event: KeyboardEvent): void {
  const menu = event.currentTarget as HTMLSelectElement;
  const chooses = /^(?:Arrow\w+|Page\w+|Home|End|\S)$/.test(event.key) && !event.ctrlKey && !event.metaKey &&
    !event.altKey;
  const isOpen = CSS.supports("selector(:open)") && menu.matches(":open");
  if (!chooses || isOpen || !("showPicker" in menu)) return;
  event.preventDefault();
  menu.showPicker();
}
