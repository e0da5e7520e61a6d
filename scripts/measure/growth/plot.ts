/**
 * Plots how an agent's costs grow with cluster size, as an SVG image for light and dark backgrounds. Each cost gets a
 * log-log chart.
 */
import { type Box, lineAt, px, svgPage, textAt } from "../../../lib/sim/experiments/svg_axes.ts";
import { type Cost, COSTS, type MeasuredPoint } from "./figures.ts";

const COLUMNS = 3;
const PLOT = { width: 236, height: 178 };
const GAP = { x: 66, y: 78 };
const MARGIN = { left: 62, top: 118, right: 24, bottom: 66 };
const WIDTH = MARGIN.left + COLUMNS * PLOT.width + (COLUMNS - 1) * GAP.x + MARGIN.right;
const SERIES = [
  { side: "ours", color: "#2f81f7", label: "this Serf" },
  { side: "peer", color: "#d29922", label: "HashiCorp's Serf" },
] as const;

const STYLE = `  .head { font-size: 13.5px; }
  .label, .tick, .note { font-size: 11.5px; }
  .grid { stroke-opacity: 0.22; }
  .linear { stroke: #8c959f; stroke-width: 1.5; stroke-dasharray: 4 4; fill: none; }
  .curve { stroke-width: 2.25; }
`;

/** The range of a logarithmic axis, as exponents of ten. */
interface Scale {
  readonly from: number;
  readonly to: number;
}

/** Draws the whole picture. @param points the results for at least two cluster sizes, ascending. */
export function renderGrowthSvg(points: readonly MeasuredPoint[]): string {
  const rows = Math.ceil(COSTS.length / COLUMNS);
  const height = MARGIN.top + rows * PLOT.height + (rows - 1) * GAP.y + MARGIN.bottom;
  const plots = COSTS.flatMap((cost, index) => {
    const x = MARGIN.left + (index % COLUMNS) * (PLOT.width + GAP.x);
    const y = MARGIN.top + Math.floor(index / COLUMNS) * (PLOT.height + GAP.y);
    return drawPlot(cost, points, { x, y, ...PLOT });
  });
  const page = svgPage(WIDTH, height, STYLE, [
    textAt(MARGIN.left - 38, 34, "What a larger cluster costs an agent", "title"),
    ...drawLegend(points, MARGIN.left - 38, 62),
    ...plots,
    textAt(WIDTH / 2, height - 18, "members of the cluster", "label", "middle"),
  ]);
  return `${page}\n`;
}

function drawLegend(points: readonly MeasuredPoint[], x: number, y: number): string[] {
  const measured = SERIES.filter(({ side }) => points.every((point) => point[side] !== undefined));
  const entries = measured.map(({ color, label }) => [
    `<line class="curve" stroke="${color}" x1="0" x2="22" y1="-4" y2="-4"/>` +
    `<circle cx="11" cy="-4" r="3.5" fill="${color}"/>`,
    label,
  ]);
  entries.push([`<line class="linear" x1="0" x2="22" y1="-4" y2="-4"/>`, "linear growth"]);
  return entries.map(([mark, label], i) =>
    `<g transform="translate(${x + i * 160} ${y})">${mark}${textAt(30, 0, label!, "note")}</g>`
  );
}

function drawPlot(cost: Cost, points: readonly MeasuredPoint[], box: Box): string[] {
  const curves = SERIES.flatMap(({ side, color }) => {
    if (points.some((point) => point[side] === undefined)) return [];
    // Zero has no place on a logarithmic axis. It is drawn as 0.001.
    return [{ color, values: points.map((point) => Math.max(1e-3, cost.of(point[side]!, point.members))) }];
  });
  const all = curves.flatMap((curve) => curve.values);
  const sizes = points.map((point) => point.members);
  const across = { from: Math.log10(sizes[0]!), to: Math.log10(sizes.at(-1)!) };
  const up = { from: Math.floor(Math.log10(Math.min(...all))), to: Math.ceil(Math.log10(Math.max(...all))) };
  if (up.to - up.from < 2) up.to = up.from + 2;
  const at = (n: number, value: number): string =>
    `${px(box.x + share(across, n) * box.width)},${px(box.y + (1 - share(up, value)) * box.height)}`;
  const title = cost.title.replaceAll("`", "");
  return [
    textAt(box.x - 38, box.y - 16, `${title}, ${cost.unit.replace("us", "\u00b5s")}`, "head"),
    ...drawGrid(box, sizes, across, up),
    drawLinear(across, up, at),
    ...curves.flatMap(({ color, values }) => {
      const dots = values.map((value, i) => at(sizes[i]!, value));
      return [
        `<polyline class="curve" stroke="${color}" points="${dots.join(" ")}"/>`,
        ...dots.map((dot) => `<circle cx="${dot.replace(",", '" cy="')}" r="3.5" fill="${color}"/>`),
      ];
    }),
  ];
}

/** Draws linear growth for comparison: a line from the lower left corner to the edge of the diagram. */
function drawLinear(across: Scale, up: Scale, at: (n: number, value: number) => string): string {
  const powers = Math.min(across.to - across.from, up.to - up.from);
  const start = at(10 ** across.from, 10 ** up.from);
  const end = at(10 ** (across.from + powers), 10 ** (up.from + powers));
  return `<polyline class="linear" points="${start} ${end}"/>`;
}

function share(scale: Scale, value: number): number {
  return (Math.log10(value) - scale.from) / (scale.to - scale.from);
}

function drawGrid(box: Box, sizes: readonly number[], across: Scale, up: Scale): string[] {
  const bottom = box.y + box.height;
  const columns = sizes.flatMap((n) => {
    const x = box.x + share(across, n) * box.width;
    return [
      lineAt("grid", { ...box, x, width: 0 }),
      textAt(x, bottom + 16, shortNumber(n), "tick", "middle"),
    ];
  });
  const rows = Array.from({ length: up.to - up.from + 1 }, (_, i) => {
    const y = box.y + (1 - i / (up.to - up.from)) * box.height;
    const label = textAt(box.x - 7, y + 4, shortNumber(10 ** (up.from + i)), "tick", "end");
    return [lineAt("grid", { ...box, y, height: 0 }), label];
  });
  const axes = [{ ...box, y: bottom, height: 0 }, { ...box, width: 0 }].map((axis) => lineAt("axis", axis));
  return [...columns, ...rows.flat(), ...axes];
}

/** Shortens a number for the label of an axis: 10000 becomes "10k". */
function shortNumber(value: number): string {
  if (value >= 1e6) return `${value / 1e6}M`;
  return value >= 1e3 ? `${value / 1e3}k` : String(Number(value.toPrecision(3)));
}
