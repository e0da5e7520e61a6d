/** The parts of the growth measurement (scripts/measure/growth), without agents: table, picture and sent packets. */
import { type Measured, type MeasuredPoint, renderGrowth } from "../../../scripts/measure/growth/figures.ts";
import { gossipPackets } from "../../../scripts/measure/growth/measure.ts";
import { renderGrowthSvg } from "../../../scripts/measure/growth/plot.ts";
import { repliesTo } from "../../../scripts/measure/bench/responder_answers.ts";
import { createAlive, decodeAlive, MessageType } from "../../../lib/memberlist/messages/messages.ts";
import { decodeCompound } from "../../../lib/wire/compound.ts";
import { equal, ok } from "../../support/assert.ts";

const measured = (factor: number): Measured => ({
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
  // The values are 100 + 1500 * 2 / 30, 100 + 15000 * 2 / 90 and 100 + 1500000 * 2 / 300. HashiCorp's push/pull has 300 bytes.
  equal(lines[2], "| bytes per second, B | 200 / 120 | 433 / 107 | 10100 / 102 |");
  equal(lines.length, 7);
});

Deno.test("renderGrowthSvg() draws a curve for every value of both programs, without invalid numbers", () => {
  const svg = renderGrowthSvg(POINTS);
  equal(svg.match(/<polyline class="curve"/g)!.length, 10);
  ok(!/NaN|Infinity|undefined/.test(svg));
  ok(svg.startsWith("<svg ") && svg.endsWith("</svg>\n"));
  const alone = renderGrowthSvg(POINTS.map(({ members, ours }) => ({ members, ours, peer: undefined })));
  equal(alone.match(/<polyline class="curve"/g)!.length, 5);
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
