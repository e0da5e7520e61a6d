/** Shows each host's secrets, using the same wording as `serf deployed`. */
import { needsAttention, secretRows } from "../report/secret_rows.ts";
import type { SecretGroup } from "../report/secrets.ts";
import { Icon } from "./icons.tsx";
import { MemberLinks, type OnMember } from "./member_links.tsx";
import { useFirst } from "./use_first.tsx";
import { Sentence } from "./visible_text.tsx";

/** The number of rows shown until the user expands the list. */
const ROWS_MAX = 4;
const ICONS = {
  current: "ok",
  trying: "running",
  missed: "warning",
  waiting: "warning",
  unknown: "left",
} as const;

export function Secrets(
  { name, groups, onMember }: { name: string; groups: readonly SecretGroup[] } & OnMember,
) {
  const all = secretRows(groups);
  // The button takes as much room as a row.
  const [rows, more] = useFirst(all, all.length > ROWS_MAX + 1 ? ROWS_MAX : Infinity, "secret");
  return (
    <article class="versions secrets">
      <h3>
        <span class="quiet">Secrets of</span> <bdi>{name}</bdi>
      </h3>
      <ul>
        {rows.map((row, index) => (
          <li key={index}>
            <Icon name={ICONS[row.state]} />
            <code>{row.file}</code>
            <p>
              <MemberLinks names={row.members} onMember={onMember} />
            </p>
            <p class={needsAttention(row) ? "detail reason" : "detail quiet"}>
              <Sentence text={row.text} />
            </p>
          </li>
        ))}
      </ul>
      {more}
    </article>
  );
}
