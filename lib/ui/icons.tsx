/**
 * The dashboard's icons. Each status and activity type has a distinct shape, so that color-blind users can tell them
 * apart.
 */

/** The SVG path for each icon, drawn on a 12x12 grid. */
const SHAPES = {
  alive: "M6 2.5a3.5 3.5 0 1 0 0 7a3.5 3.5 0 1 0 0-7z",
  failed: "M2.8 2.8l6.4 6.4M9.2 2.8l-6.4 6.4",
  left: "M6 2.8a3.2 3.2 0 1 0 0 6.4a3.2 3.2 0 1 0 0-6.4z",
  leaving: "M6 2.8a3.2 3.2 0 1 0 0 6.4zM6 2.8a3.2 3.2 0 0 1 0 6.4",
  none: "M3 6h6",
  join: "M6 2.2v7.6M2.2 6h7.6",
  fail: "M2.8 2.8l6.4 6.4M9.2 2.8l-6.4 6.4",
  leave: "M2.2 6h7.6",
  update: "M2 7.4c1.3-3.4 2.7-3.4 4-1.4s2.7 2 4-1.4",
  reap: "M2.5 4.2h7M2.5 7.8h7",
  event: "M6.8 1.5L3 6.8h2.8L5.2 10.5L9 5.2H6.2z",
  query: "M4 4.4a2 2 0 1 1 2.9 1.8Q6 6.7 6 7.5M6 9.6v.1",
  note: "M6 6v.1",
  error: "M6 1.5a4.5 4.5 0 1 0 0 9a4.5 4.5 0 1 0 0-9zM6 3.8v2.7M6 8.3v.1",
  warning: "M6 1.2L11.3 10.6H.7zM6 4.8v2.6M6 9v.1",
  ok: "M2.2 6.4l2.6 2.6L9.8 3.4",
  running: "M3.5 2.2v7.6L10 6z",
  close: "M2.8 2.8l6.4 6.4M9.2 2.8l-6.4 6.4",
  search: "M5.2 2a3.2 3.2 0 1 0 0 6.4a3.2 3.2 0 1 0 0-6.4zM7.6 7.6L10.4 10.4",
};

/** The icons that are filled instead of stroked. */
const FILLED: readonly IconName[] = ["alive", "event", "running"];

/** The names of the icons, among them each status and each kind of activity. */
export type IconName = keyof typeof SHAPES;

/** An icon. Screen readers skip it, so the text next to it must say the same. */
export function Icon({ name }: { name: IconName }) {
  return (
    <svg class={`icon is-${name}`} viewBox="0 0 12 12" aria-hidden="true">
      <path d={SHAPES[name]} class={FILLED.includes(name) ? "filled" : "line"} />
    </svg>
  );
}
