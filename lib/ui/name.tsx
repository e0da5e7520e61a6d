/** Renders a member name, truncating it in the middle if it is too long. */
import { printableLine } from "../base/printable.ts";

/** The number of characters at the end of a long name that are always shown. */
const END_CHARS = 12;

/** Shows a member's name. Long names are truncated in the middle, because similar names tend to differ at the end. */
export function Name({ name }: { name: string }) {
  const chars = [...printableLine(name)];
  if (chars.length <= 2 * END_CHARS) return <bdi>{name}</bdi>;
  return (
    <span class="long-name">
      <span>{chars.slice(0, -END_CHARS).join("")}</span>
      <span>{chars.slice(-END_CHARS).join("")}</span>
    </span>
  );
}
