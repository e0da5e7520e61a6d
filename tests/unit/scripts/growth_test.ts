/** The parts of the growth measurement (scripts/measure/growth), without agents: table, picture and sent packets. */
import { type Measured, type MeasuredPoint, renderGrowth } from "../../../scripts/measure/growth/figures.ts";
import { gossipPackets } from "../../../scripts/measure/growth/measure.ts";
import { renderGrowthSvg } from "../../../scripts/measure/growth/plot.ts";
import { repliesTo } from "../../../scripts/measure/bench/responder_answers.ts";
import { createAlive, decodeAlive, MessageType } from "../../../lib/memberlist/messages/messages.ts";
import { decodeCompound } from "../../../lib/wire/compound.ts";
import { equal, ok } from "../../support/assert.ts";

const measured = (factor: number): Measured => ({
  restCpuMs: 1,
  restBytes: 100,
  memoryKib: 1_024 * factor,
  membersMs: factor,
  mergeCpuMs: 3 * factor,
  mergeBytes: 150 * factor,
  packetCpuUs: 50,
});
const POINTS: readonly MeasuredPoint[] = [10, 100, 10_000].map((members) => ({
  members,
  ours: measured(members),
  peer: measured(2),
}));

Deno.test("renderGrowth() has the values of both programs, and adds the cost of push/pulls at the interval for each cluster size", () => {
  const lines = renderGrowth(POINTS).split("\n");
  equal(lines[0], "| members | 10 | 100 | 10 000 |");
  // The values are 1 + 30 * 2 / 30, 1 + 300 * 2 / 90 and 1 + 30000 * 2 / 300; for HashiCorp's, 6 replaces the first ones.
  equal(lines[2], "| CPU per second, ms | 3.00 / 1.40 | 7.67 / 1.13 | 201 / 1.04 |");
  equal(lines.length, 8);
});

Deno.test("renderGrowthSvg() draws a curve for every value of both programs, without invalid numbers", () => {
  const svg = renderGrowthSvg(POINTS);
  equal(svg.match(/<polyline class="curve"/g)!.length, 12);
  ok(!/NaN|Infinity|undefined/.test(svg));
  ok(svg.startsWith("<svg ") && svg.endsWith("</svg>\n"));
  const alone = renderGrowthSvg(POINTS.map(({ members, ours }) => ({ members, ours, peer: undefined })));
  equal(alone.match(/<polyline class="curve"/g)!.length, 6);
  ok(!alone.includes("HashiCorp"));
});

Deno.test("gossipPackets() returns packets about all members of the cluster, and each packet has one ping", () => {
  const names = new Set<string>();
  const alive = createAlive();
  for (const packet of gossipPackets(1_000, 5_000)) {
    equal(repliesTo(packet).length, 1);
    decodeCompound(packet, 1, packet.length, (start, end) => {
      if (packet[start] !== MessageType.alive) return;
      decodeAlive(packet, start + 1, end, alive);
      names.add(alive.node);
    });
  }
  equal(names.size, 1_000);
});
