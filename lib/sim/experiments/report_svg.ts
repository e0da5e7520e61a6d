/**
 * Renders simulation results as an SVG chart that works on light and dark backgrounds. The chart shows how long the
 * cluster took to spread user events and to detect crashes.
 */
import { describeScenario, time } from "./report_text.ts";
import { type Box, lineAt, percentAxis, px, svgPage, textAt, timeAxis } from "./svg_axes.ts";
import type { DeathReach, EventReach, TrialReport } from "./trial_report.ts";

const WIDTH = 900;
const LEFT = 80;
const RIGHT = 30;
const PLOT_WIDTH = WIDTH - LEFT - RIGHT;
const CURVES_HEIGHT = 240;
const ROW_HEIGHT = 24;
/** Maximum numbers of user events and of killed members that are drawn. */
const EVENTS_MAX = 6;
const DEATHS_MAX = 12;
const COLORS = ["#2f81f7", "#d29922", "#3fb950", "#db61a2", "#8957e5", "#f0883e"];

const STYLE = `  .head { font-size: 14px; }
  .label, .tick, .note { font-size: 12px; }
  .grid { stroke-opacity: 0.2; }
  .curve { stroke-width: 2; }
  .unnoticed { fill: #8c959f; fill-opacity: 0.45; }
  .spreading { fill: #d29922; }
  .open { fill-opacity: 0.35; }
  .known { fill: #3fb950; }
  .positive { stroke: #f85149; stroke-width: 1.5; }
  .cut { fill: #f85149; fill-opacity: 0.1; }
`;

/** Returns the SVG text, without a newline at the end. */
export function renderReportSvg(report: TrialReport): string {
  const curves: Box = { x: LEFT, y: 118, width: PLOT_WIDTH, height: CURVES_HEIGHT };
  const rows = Math.max(1, Math.min(report.deaths.length, DEATHS_MAX)) + 1;
  const timeline: Box = {
    x: LEFT,
    y: curves.y + curves.height + 112,
    width: PLOT_WIDTH,
    height: rows * ROW_HEIGHT + 8,
  };
  const height = timeline.y + timeline.height + 60;
  const title = "Simulated Serf cluster";
  return svgPage(WIDTH, height, STYLE, [
    textAt(LEFT, 36, title, "title"),
    textAt(LEFT, 57, describeScenario(report.scenario), "note"),
    ...drawSpread(report, curves),
    ...drawTimeline(report, timeline),
  ]);
}

function drawSpread({ events, scenario }: TrialReport, box: Box): string[] {
  const drawn = events.slice(0, EVENTS_MAX);
  // End the time axis soon after the events reach 99 % of the members. The rest can take much longer, for example after
  // a partition, so including them would squash the curves.
  const spreadMs = drawn.map((event) => event.p99 ?? event.p50 ?? event.curve.at(-1)?.[0] ?? 0);
  // The time from an event to the end of the simulation.
  const lastsMs = (event: EventReach) => scenario.durationMs - event.atMs;
  const watchedMs = Math.max(0, ...drawn.map(lastsMs));
  const maxMs = Math.max(100, Math.min(watchedMs, Math.max(...spreadMs.map((ms) => ms * 1.3))));
  const hidden = events.length - drawn.length;
  return [
    textAt(box.x, box.y - 30, "Spread of user events", "head"),
    ...drawLegend(drawn.map((_, i) => [COLORS[i]!, `event-${i + 1}`]), box.x + 190, box.y - 30),
    ...percentAxis(box),
    ...timeAxis(box, maxMs, "time since the event was sent"),
    ...drawn.map((event, i) => drawCurve(event, box, maxMs, Math.min(maxMs, lastsMs(event)), COLORS[i]!)),
    events.length === 0
      ? textAt(box.x + 12, box.y + 24, "no events were sent", "note")
      : summarize(drawn[0]!, hidden, box),
  ];
}

/** Describes how fast the first event spread. The text is at the lower right, where it covers few curves. */
function summarize(event: EventReach, hidden: number, box: Box): string {
  const all = event.all === null
    ? `${event.reached} of ${event.members} reached`
    : `all after ${time(event.all)}`;
  const more = hidden > 0 ? `; ${hidden} not drawn` : "";
  const shares = [["half of the members", event.p50], ["99%", event.p99]] as const;
  const reached = shares.filter(([, ms]) => ms !== null).map(([share, ms]) => `${share} after ${time(ms)}, `);
  const text = `event-1: ${reached.join("")}${all}${more}`;
  return textAt(box.x + box.width - 8, box.y + box.height - 10, text, "note", "end");
}

function drawCurve(
  { curve, members }: EventReach,
  box: Box,
  maxMs: number,
  endMs: number,
  color: string,
): string {
  const point = (ms: number, count: number) =>
    `${px(box.x + ms / maxMs * box.width)} ${px(box.y + box.height * (1 - count / Math.max(1, members)))}`;
  const seen = curve.filter(([ms]) => ms <= maxMs);
  const ends = [...seen, [endMs, seen.at(-1)?.[1] ?? 0] as const];
  const path = ends.map(([ms, count]) => `L${point(ms, count)}`).join("");
  return `<path class="curve" stroke="${color}" d="M${point(0, 0)}${path}"/>`;
}

function drawTimeline(
  { scenario, deaths, falsePositives, falsePositivesMs }: TrialReport,
  box: Box,
): string[] {
  const { durationMs } = scenario;
  const at = (ms: number) => box.x + Math.min(1, ms / durationMs) * box.width;
  const parts = [
    textAt(box.x, box.y - 30, "Detection of deaths", "head"),
    ...drawLegend(
      [["#b9bec4", "unnoticed"], ["#d29922", "spreading"], ["#3fb950", "all know"], [
        "#f85149",
        "false positive",
      ]],
      box.x + 190,
      box.y - 30,
    ),
    ...timeAxis(box, durationMs, "time of the run"),
  ];
  if (scenario.partitionRatio > 0) parts.push(drawPartition(at(0), at(scenario.partitionMs), box));
  const drawn = deaths.slice(0, DEATHS_MAX);
  drawn.forEach((death, row) =>
    parts.push(...drawDeath(death, box.y + 4 + row * ROW_HEIGHT, at, durationMs))
  );
  if (drawn.length === 0) parts.push(textAt(box.x + 12, box.y + 20, "no member was killed", "note"));
  const y = box.y + box.height - ROW_HEIGHT;
  const hidden = deaths.length - drawn.length;
  const more = hidden > 0 ? `${hidden} deaths not drawn; ` : "";
  parts.push(
    ...falsePositivesMs.map((ms) => lineAt("positive", { x: at(ms), y: y + 4, width: 0, height: 16 })),
    textAt(box.x + box.width, box.y - 30, `${more}${falsePositives.all} false positives`, "note", "end"),
  );
  return parts;
}

function drawDeath(death: DeathReach, y: number, at: (ms: number) => number, durationMs: number): string[] {
  const { atMs, first, all, member } = death;
  const bar = (style: string, fromMs: number, toMs: number) =>
    `<rect class="${style}" x="${px(at(fromMs))}" y="${px(y + 4)}" width="${
      px(at(toMs) - at(fromMs))
    }" height="14"/>`;
  const firstMs = first === null ? durationMs : atMs + first;
  const allMs = all === null ? durationMs : atMs + all;
  const parts = [textAt(at(0) - 8, y + 16, member, "tick", "end"), bar("unnoticed", atMs, firstMs)];
  if (first !== null) {
    // The bar spans the first to the last detection. That interval is usually short, so enforce a minimum width.
    parts.push(
      bar(
        all === null ? "spreading open" : "spreading",
        firstMs,
        Math.max(allMs, firstMs + durationMs / 400),
      ),
    );
    const last = all === null ? `${death.reached} of ${death.members} in the end` : `all ${time(all)}`;
    const words = `first ${time(first)}, median ${time(death.p50)}, ${last}`;
    parts.push(
      textAt(at(all === null ? firstMs : Math.min(allMs, durationMs * 0.7)) + 10, y + 16, words, "note"),
    );
  }
  if (all !== null) parts.push(`<circle class="known" cx="${px(at(allMs))}" cy="${px(y + 11)}" r="5"/>`);
  return parts;
}

function drawPartition(fromX: number, toX: number, box: Box): string {
  const area = `x="${px(fromX)}" y="${px(box.y)}" width="${px(toX - fromX)}" height="${px(box.height)}"`;
  return `<rect class="cut" ${area}/>` + textAt(toX - 6, box.y + box.height - 8, "partition", "note", "end");
}

/** Draws the legend: each colour with its label, in one line from `x`. */
function drawLegend(entries: readonly (readonly [string, string])[], x: number, y: number): string[] {
  return entries.map(([color, text], i) => {
    const left = x + i * 96;
    return `<rect x="${px(left)}" y="${px(y - 10)}" width="12" height="12" rx="2" fill="${color}"/>` +
      textAt(left + 18, y, text, "note");
  });
}
