/** What a restarted node does with the members in its snapshot. */
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { MemberStatus } from "../../../../lib/serf/members/member.ts";
import { encodeMeta } from "../../../../lib/serf/members/tags.ts";
import { Recovery } from "../../../../lib/serf/snapshot/recovery.ts";
import { SIM_EPOCH_MS, SimClock } from "../../../../lib/sim/sim_clock.ts";
import { SimProcess } from "../../../../lib/sim/sim_process.ts";
import { SimDisk } from "../../../../lib/sim/sim_storage.ts";
import { makeNode } from "../../../support/fakes/serf.ts";
import { makeEngine } from "../../../support/fakes/serf_parts.ts";

const TIMEOUT_MS = 60_000;
const alive = (name: string, host: number) => `alive: ${name} 10.0.0.${host}:7946\n`;
const failed = (name: string, host: number, atMs = SIM_EPOCH_MS) =>
  `# failed: ${name} 10.0.0.${host}:7946\n# failed-at: ${name} ${atMs}\n`;

function restart(content: string, { isFromImage = false, wallSkewMs = 0, hasKeyOrLabel = false } = {}) {
  const world = new SimClock();
  world.runFor(1_000);
  const clock = Object.assign(new SimProcess(world), { wallSkewMs: wallSkewMs - 1_000 });
  const disk = Object.assign(new SimDisk(), { content: new TextEncoder().encode(content) });
  const engine = makeEngine({
    ports: { clock, isFromImage },
    options: { reconnectTimeoutMs: TIMEOUT_MS },
    memberlist: { hasKeyOrLabel, local: { name: "me", address: Address.fromHost("10.0.0.99", 7946) } },
  });
  const tried: string[] = [];
  const recovery = new Recovery(engine, disk.open(), ({ name }) => void tried.push(name));
  recovery.restore();
  return {
    ...{ world, clock, disk, engine, recovery, tried },
    missing: () => recovery.missing.list().map(({ name }) => name).join(" "),
    /** Stops the node. @returns its snapshot. */
    saved: () => (recovery.stop(), new TextDecoder().decode(disk.content)),
  };
}

Deno.test("The search for missing members lists live ones before failed ones, newest first, and skips the local node", () => {
  const { missing, engine } = restart(
    alive("a", 1) + failed("x", 2) + alive("b", 3) + failed("y", 4) + alive("known", 5) +
      `${alive("former", 6)}# self: former\n${alive("old", 7)}# abandoned: old\n${alive("here", 99)}`,
  );
  engine.table.add(makeNode("known"), MemberStatus.alive, 0n);
  equal(missing(), "b a y x");
});

Deno.test("A missing member is forgotten exactly reconnect_timeout after its failure", () => {
  const { world, recovery, saved } = restart(alive("a", 1) + failed("x", 2));
  world.runFor(TIMEOUT_MS - 1);
  deepEqual(recovery.missing.forgetExpired(), []);
  world.runFor(1);
  deepEqual([recovery.missing.forgetExpired(), recovery.missing.forgetExpired()], [["x"], []]);
  equal(restart(saved()).missing(), "a");
});

Deno.test("A missing member is forgotten after the longest per-tag timeout, unless the cluster has a key or label", () => {
  for (const hasKeyOrLabel of [false, true]) {
    const { world, engine, recovery } = restart(failed("x", 2), { hasKeyOrLabel });
    engine.options.reconnectTimeoutByTag = [1, 2 * TIMEOUT_MS].map((timeoutMs) => ({ timeoutMs }));
    world.runFor(2 * TIMEOUT_MS - 1);
    deepEqual(recovery.missing.forgetExpired(), []);
    world.runFor(1);
    deepEqual(recovery.missing.forgetExpired(), hasKeyOrLabel ? [] : ["x"]);
  }
});

Deno.test("A failed member stays in the snapshot while it is listed, even if the clock was set back", () => {
  const { clock, engine, recovery, saved } = restart("", { wallSkewMs: 10 * TIMEOUT_MS });
  clock.wallSkewMs = 0;
  const member = engine.table.add(makeNode("listed"), MemberStatus.failed, 0n);
  recovery.onEvent({ type: "member-failed", members: [member] });
  deepEqual(recovery.missing.forgetExpired(), []);
  recovery.missing.forgetFailed();
  equal(restart(saved()).missing(), "listed");
});

Deno.test("A failure time is replaced at startup only if it is missing, or was recorded before the clock was set", () => {
  const setMs = Date.UTC(2025, 0);
  const content = failed("zero", 1, 0) + failed("unset", 2, setMs - 1) + failed("set", 3, setMs) +
    failed("future", 4, 2 * SIM_EPOCH_MS) + "# failed: none 10.0.0.5:7946\n";
  const stampedAt = (wallMs: number) =>
    restart(content, { wallSkewMs: wallMs - SIM_EPOCH_MS }).saved().slice(content.length);
  equal(stampedAt(5_000), "# failed-at: none 5000\n");
  equal(
    stampedAt(setMs),
    ["zero", "unset", "none"].map((name) => `# failed-at: ${name} ${setMs}\n`).join(""),
  );
});

Deno.test("After the search is abandoned, members that were alive are tried only at startup", () => {
  const { recovery, missing, saved } = restart(alive("a", 1) + failed("x", 2));
  recovery.missing.abandon();
  recovery.missing.abandon();
  equal(missing(), "");
  const text = saved();
  ok(text.endsWith("\nnot-alive: x\n# abandoned: a\n"), text);
  const next = restart(text);
  next.recovery.rejoin(() => {});
  deepEqual([next.tried, next.missing()], [["a"], ""]);
});

Deno.test("A snapshot says how the previous run ended, unless it came from an image", () => {
  const peer = `${alive("a", 1)}event-clock: 4\n`;
  deepEqual(restart(peer).recovery.earlier, { ending: "stopped", eventTime: 4n });
  deepEqual(restart(peer, { isFromImage: true }).recovery.earlier, { ending: "none", eventTime: 4n });
  equal(restart(`${peer}leave\n`).recovery.earlier.ending, "left");
  equal(restart("").recovery.earlier.ending, "none");
});

Deno.test("The Lamport clocks continue after the times in the snapshot", () => {
  const { engine } = restart("clock: 7\nevent-clock: 5\nquery-clock: 3\n");
  deepEqual([engine.memberClock.time, engine.eventClock.time, engine.queryClock.time], [8n, 6n, 4n]);
  ok(engine.queryBuffer.record(3n, 1) !== "new", "the last query is not answered again");
});

Deno.test("The snapshot saves all three Lamport clocks, and user events and queries add no other lines", () => {
  const { world, disk, engine, recovery } = restart("");
  for (const clock of [engine.queryClock, engine.eventClock, engine.memberClock]) clock.witness(5n);
  engine.queryBuffer.record(5n, 1);
  recovery.onEventTime(5n);
  for (const type of ["user", "query"]) recovery.onEvent({ type });
  world.runFor(1_000);
  equal(new TextDecoder().decode(disk.content), "query-clock: 5\nevent-clock: 5\nclock: 5\n");
});

Deno.test("A snapshot that cannot be written is reported", () => {
  const { disk, recovery } = restart("");
  disk.capacityBytes = 0;
  recovery.leave();
  ok(recovery.fault?.text.endsWith("no space left on device"));
});

Deno.test("A node stops rejoining when it leaves or stops", () => {
  for (const end of ["leave", "stop"] as const) {
    const { world, recovery, tried } = restart(alive("a", 1) + alive("b", 2));
    recovery.rejoin(() => {});
    recovery[end]();
    world.runFor(5_000);
    equal(tried.length, 1, end);
  }
});

const partner = (name: string, goneAtMs?: number) =>
  `# partner: ${JSON.stringify({ name, tags: { web: "80" }, goneAtMs })}\n`;
const partnersOf = ({ recovery }) => recovery.missing.partners().map(({ name }) => name).join(" ");

Deno.test("A partner expires after reconnect_timeout, counted from the startup unless its failure has a valid time", () => {
  const content = partner("early", SIM_EPOCH_MS - 1_000) + partner("alive") + partner("unset", 5) +
    partner("future", 2 * SIM_EPOCH_MS) + "# partner: {damaged\n";
  const node = restart(content);
  equal(partnersOf(node), "early alive unset future");
  node.world.runFor(TIMEOUT_MS - 1);
  equal(partnersOf(node), "alive unset future");
  node.world.runFor(1);
  equal(partnersOf(node), "");
  equal(partnersOf(restart(node.saved(), { wallSkewMs: TIMEOUT_MS })), "future");
});

Deno.test("A partner outlasts the search for its address, but not a machine image or a 'not-alive' line", () => {
  const node = restart(failed("x", 2) + partner("x", SIM_EPOCH_MS));
  node.recovery.missing.abandon();
  const saved = node.saved();
  deepEqual([restart(saved).missing(), partnersOf(restart(saved))], ["", "x"]);
  equal(partnersOf(restart(saved, { isFromImage: true })), "");
  equal(partnersOf(restart(`${saved}not-alive: x\n`)), "");
});

Deno.test("The snapshot has at most 64 partners, prefers failed ones, and ignores hosts of other services", () => {
  const { engine, recovery, saved } = restart("");
  const report = (type, name: string, service = "web") => {
    const meta = encodeMeta(new Map(), 4, [{ service, value: "80", state: "failing", weight: 100 }]);
    const member = engine.table.get(name) ??
      engine.table.add(makeNode(name, undefined, undefined, meta), MemberStatus.alive, 0n);
    recovery.onEvent({ type, members: [member] });
  };
  report("member-join", "me");
  report("member-join", "db", "db");
  for (let i = 0; i < 70; i++) report("member-join", `w${i}`);
  report("member-failed", "w69");
  const names = partnersOf(restart(saved())).split(" ");
  deepEqual([names.length, names[0], names.at(-1)], [64, "w1", "w69"]);
});
