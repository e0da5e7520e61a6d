/** Renders a single entry in the timeline or in a member's history. */
import type { ComponentChildren } from "preact";
import { clockText } from "./format.ts";
import { Icon, type IconName } from "./icons.tsx";

interface LogEntryProps {
  readonly atMs: number;
  readonly nowMs: number;
  readonly icon: IconName;
  readonly children: ComponentChildren;
}

/** Shows a time, an icon and a text in one line. */
export function LogEntry({ atMs, nowMs, icon, children }: LogEntryProps) {
  const date = new Date(atMs);
  return (
    <li>
      <time dateTime={date.toISOString()} title={date.toLocaleString()}>{clockText(atMs, nowMs)}</time>
      <Icon name={icon} />
      <span>{children}</span>
    </li>
  );
}
