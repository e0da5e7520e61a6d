/**
 * Measures how an agent's costs grow with the size of its cluster, for our agent and for HashiCorp's agent. Only the
 * measured agents are real. A thread answers pings in place of all other members. Prints the table of
 * docs/large-clusters.md.
 *
 * ```
 * deno run --allow-all scripts/measure/growth.ts [--against PATH|NAME] [--sizes N,...] [--collect FILE] [--svg FILE]
 * ```
 * `--collect` adds the results to a file, so that sizes can be measured one at a time. `--svg` draws the picture
 * docs/growth.svg. It needs the results of two or more sizes.
 */
import { parseArgs } from "node:util";
import { measuredSerf } from "./measured_serf.ts";
import { findProgram } from "./bench/options.ts";
import { peerSide } from "./bench/subjects.ts";
import { type Measured, type MeasuredPoint, renderGrowth } from "./growth/figures.ts";
import { GrowthSubject } from "./growth/measure.ts";
import { renderGrowthSvg } from "./growth/plot.ts";
import { ROOT } from "../support/root.ts";
import type { Side } from "./bench/meter.ts";

async function measureSize(sides: readonly Side[], members: number): Promise<MeasuredPoint> {
  const subjects: GrowthSubject[] = [];
  try {
    for (const side of sides) subjects.push(await GrowthSubject.start(side, members));
    // Wait until all agents have sent their broadcasts. Then measure one agent at a time.
    await Promise.all(subjects.map((subject) => subject.settle()));
    const measured: Measured[] = [];
    for (const subject of subjects) measured.push(await subject.measure());
    return { members, ours: measured[0]!, peer: measured[1] };
  } finally {
    await Promise.all(subjects.map((subject) => subject.stop()));
  }
}

const { values } = parseArgs({
  options: {
    against: { type: "string" },
    sizes: { type: "string" },
    collect: { type: "string" },
    svg: { type: "string" },
  },
});
const peer = findProgram(values.against ?? "/usr/bin/serf", Deno.env.get("PATH") ?? "");
const sides: Side[] = [{ role: "ours", binary: measuredSerf(ROOT), isHashicorp: false, network: "127.0.60" }];
if (peer !== undefined) sides.push(await peerSide(peer));
const collected = values.collect;
const points = new Map<number, MeasuredPoint>();
if (collected !== undefined) {
  const kept = JSON.parse(await Deno.readTextFile(collected).catch(() => "[]")) as MeasuredPoint[];
  for (const point of kept) points.set(point.members, point);
}
const sizes = values.sizes ?? "10,100,1000,10000";
for (const members of sizes.split(",").filter((size) => size !== "").map(Number)) {
  const point = await measureSize(sides, members);
  console.error(JSON.stringify(point));
  points.set(members, point);
}
const all = [...points.values()].sort((a, b) => a.members - b.members);
if (collected !== undefined) await Deno.writeTextFile(collected, JSON.stringify(all, undefined, 2));
const svg = values.svg;
if (svg !== undefined && all.length > 1) await Deno.writeTextFile(svg, renderGrowthSvg(all));
console.log(renderGrowth(all));
