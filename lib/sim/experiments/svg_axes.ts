/** Draws the background, labels and axes of an SVG chart, with support for light and dark themes. */

/** A rectangle in pixels. */
export interface Box {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

/** Approximate number of tick marks on an axis. */
const TICKS = 6;

/** CSS rules that all pictures share. */
const STYLE = `
  svg { font-family: system-ui, -apple-system, "Segoe UI", "DejaVu Sans", sans-serif; }
  .back { fill: #ffffff; }
  text { fill: #1f2328; }
  .title { font-size: 19px; font-weight: 600; }
  .head { font-weight: 600; }
  .label, .tick, .note { fill: #656d76; }
  .axis { stroke: #8c959f; stroke-width: 1; }
  .grid { stroke: #8c959f; stroke-width: 1; }
  .curve { fill: none; stroke-linejoin: round; }
  @media (prefers-color-scheme: dark) {
    .back { fill: #0d1117; }
    text { fill: #e6edf3; }
    .label, .tick, .note { fill: #8d96a0; }
  }
`;

/** Returns a complete SVG picture, without a newline at the end. @param style additional CSS rules, one per line. */
export function svgPage(width: number, height: number, style: string, parts: readonly string[]): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}">`,
    `<style>${STYLE}${style}</style>`,
    `<rect class="back" width="${width}" height="${height}" rx="6"/>`,
    ...parts,
    "</svg>",
  ].join("\n");
}

/** Escapes the characters `&<>"` for XML. */
export function escapeXml(text: string): string {
  return text.replace(/[&<>"]/g, (char) => `&#${char.charCodeAt(0)};`);
}

/** Rounds a coordinate to a tenth of a pixel. */
export function px(value: number): string {
  return String(Math.round(value * 10) / 10);
}

/** Draws one line of text. @param anchor how the text is aligned relative to `x`. */
export function textAt(
  x: number,
  y: number,
  text: string,
  style: string,
  anchor: "start" | "middle" | "end" = "start",
): string {
  return `<text x="${px(x)}" y="${px(y)}" class="${style}" text-anchor="${anchor}">${escapeXml(text)}</text>`;
}

/** Draws a line from one corner of a rectangle to the opposite one. */
export function lineAt(style: string, { x, y, width, height }: Box): string {
  const across = `x1="${px(x)}" x2="${px(x + width)}"`;
  return `<line class="${style}" ${across} y1="${px(y)}" y2="${px(y + height)}"/>`;
}

/** Returns round numbers from 0 to `max`, for the tick marks of an axis: 0, 500, 1000 ... */
export function niceTicks(max: number): number[] {
  const rough = max / TICKS;
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].map((factor) => factor * power).find((each) => each >= rough)!;
  const ticks: number[] = [];
  for (let i = 0; i * step <= max * (1 + 1e-9); i++) ticks.push(Number((i * step).toPrecision(12)));
  return ticks;
}

/** Draws a time axis below `box`, with a grid line for each tick mark. */
export function timeAxis(box: Box, maxMs: number, label: string): string[] {
  const bottom = box.y + box.height;
  const lines = niceTicks(maxMs).flatMap((ms) => {
    const x = box.x + ms / maxMs * box.width;
    return [
      lineAt("grid", { ...box, x, width: 0 }),
      textAt(x, bottom + 16, shortTime(ms, maxMs), "tick", "middle"),
    ];
  });
  return [
    ...lines,
    lineAt("axis", { ...box, y: bottom, height: 0 }),
    textAt(box.x + box.width / 2, bottom + 34, label, "label", "middle"),
  ];
}

/** Draws a percent axis to the left of `box`, with a grid line for each quarter. */
export function percentAxis(box: Box): string[] {
  return [0, 25, 50, 75, 100].flatMap((percent) => {
    const y = box.y + box.height * (1 - percent / 100);
    return [
      lineAt("grid", { ...box, y, height: 0 }),
      textAt(box.x - 8, y + 4, `${percent}%`, "tick", "end"),
    ];
  });
}

function shortTime(ms: number, maxMs: number): string {
  if (maxMs < 2_000) return `${ms} ms`;
  return maxMs < 600_000 ? `${ms / 1_000} s` : `${Number((ms / 60_000).toPrecision(4))} min`;
}
