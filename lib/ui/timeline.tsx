/**
 * The dashboard's timeline. It shows cluster events both as a list and as a chart of the last hour, with one chart row
 * per event type.
 */
import type { ComponentChildren } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { type Activity, type ActivityKind, isMessage, membersText } from "./activity.ts";
import { countText, numberText } from "./format.ts";
import { Name } from "./name.tsx";
import { LogEntry } from "./log_entry.tsx";
import { useSize } from "./use_size.ts";
import { Sentence } from "./visible_text.tsx";

/** The period that the chart of events shows. */
const STRIP_MS = 3_600_000;
const LANE_PX = 16;
/** The bar height for a single event, and the extra height for each tenfold increase in events. */
const BAR_PX = 8;
const BAR_PX_PER_DECADE = 2;
/** The number of entries that the list shows at first, and that each click on "Show more" adds. */
const PAGE = 100;
/** The number of member names shown in a timeline entry. If only one more name remains, it is shown too. */
const NAMES_SHOWN = 3;

const LANES: readonly (readonly [kind: ActivityKind, title: string])[] = [
  ["join", "Joined"],
  ["fail", "Failed"],
  ["leave", "Left"],
  ["event", "Events"],
  ["query", "Queries"],
];

interface TimelineProps {
  readonly activities: readonly Activity[];
  readonly nowMs: number;
  readonly onMember: (name: string) => void;
}

/** Shows the events of the cluster in a chart and in a list. */
export function Timeline({ activities, nowMs, onMember }: TimelineProps) {
  const [length, setLength] = useState(PAGE);
  return (
    <section class="pane timeline" aria-label="Timeline">
      <header>
        <h2>Timeline</h2>
      </header>
      <Strip activities={activities} nowMs={nowMs} />
      {activities.length === 0 && <p class="empty">Nothing has happened yet.</p>}
      <ol class="log" tabIndex={0} aria-label="Latest activity">
        {activities.slice(0, length).map((activity) => (
          <LogEntry key={activity.id} atMs={activity.atMs} nowMs={nowMs} icon={activity.kind}>
            {isMessage(activity)
              ? <Message {...activity} />
              : activity.names.length === 0
              ? <Sentence text={activity.payload} />
              : <Change {...activity} onMember={onMember} />}
          </LogEntry>
        ))}
        {activities.length > length && (
          <li>
            <button type="button" class="plain" onClick={() => setLength(length + PAGE)}>Show more</button>
          </li>
        )}
      </ol>
    </section>
  );
}

const VERBS: Readonly<Partial<Record<ActivityKind, string>>> = {
  join: "joined",
  fail: "failed",
  leave: "left",
  reap: "removed from the list",
};

function Change({ onMember, ...activity }: Activity & { onMember: (name: string) => void }) {
  const { kind, count, names, payload } = activity;
  const what = <Sentence text={VERBS[kind] ?? payload} />;
  const shown = names.slice(0, names.length > NAMES_SHOWN + 1 ? NAMES_SHOWN : NAMES_SHOWN + 1);
  const buttons = shown.flatMap((name, index): ComponentChildren[] => [
    index === 0 ? "" : ", ",
    <button type="button" class="link" key={name} title={name} onClick={() => onMember(name)}>
      <Name name={name} />
    </button>,
  ]);
  if (names.length === 1) return <>{buttons} {what}{count > 1 && ` ${numberText(count)} times`}</>;
  const rest = names.length - shown.length;
  return <>{membersText(activity)} {what}: {buttons}{rest > 0 && ", \u2026"}</>;
}

function Message({ kind, names, payload, count }: Activity) {
  if (names.length === 0) return <>{countText(count, "event")} with other names</>;
  return (
    <>
      {kind === "event" ? "Event" : "Query"}{" "}
      <b>
        <bdi>{names[0]}</bdi>
      </b>
      {payload !== "" && <code>{payload}</code>}
      {count > 1 && <span class="quiet">{numberText(count)} times</span>}
    </>
  );
}

function Strip({ activities, nowMs }: Omit<TimelineProps, "onMember">) {
  const element = useRef<HTMLDivElement>(null);
  const { width } = useSize(element);
  const recent = activities.filter(({ atMs }) => atMs > nowMs - STRIP_MS);
  const lanes = useMemo(() => {
    return LANES.map(([kind, title]) => ({
      kind,
      title,
      entries: recent.filter((each) => each.kind === kind),
    })).filter(({ entries }) => entries.length > 0);
  }, [activities, nowMs]);
  return (
    <div class="strip" hidden={lanes.length === 0}>
      {lanes.map(({ kind, title, entries }) => {
        const count = entries.reduce((sum, { count }) => sum + count, 0);
        return (
          <div class={`lane is-${kind}`} key={kind}>
            <span>{title}</span>
            <svg width={width} height={LANE_PX} aria-hidden="true">
              <path d={entries.map((each) => barOf(each, nowMs, width)).join("")} />
            </svg>
            <b>{numberText(count)}</b>
          </div>
        );
      })}
      <div class="axis" aria-hidden="true" ref={element}>
        <span>1 h ago</span>
        <span>30 min</span>
        <span>now</span>
      </div>
    </div>
  );
}

/** Draws an entry of the timeline as a vertical line. The line is longer for more events. */
function barOf({ atMs, count }: Activity, nowMs: number, width: number): string {
  const x = Math.min(width - 1, width * (1 - (nowMs - atMs) / STRIP_MS));
  const height = Math.min(LANE_PX - 2, BAR_PX + BAR_PX_PER_DECADE * Math.log10(count));
  return `M${x.toFixed(1)} ${LANE_PX - 1}v${-height.toFixed(1)}`;
}
