/** Each of Lifeguard's mechanisms can be disabled. If all are disabled, the failure detector is that of SWIM. */
import { deepEqual, equal, ok, throws } from "../../../support/assert.ts";
import { NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import {
  LIFEGUARD,
  type LifeguardOptions,
  resolveMemberlistOptions,
} from "../../../../lib/memberlist/options.ts";
import { suspicionMinMs } from "../../../../lib/memberlist/formulas.ts";
import { alive, dead, suspect, World } from "../../../support/fakes/memberlist.ts";

const without = (mechanism: keyof LifeguardOptions) => ({ lifeguard: { ...LIFEGUARD, [mechanism]: false } });

/** Creates a memberlist with "other" and `others` more nodes. No node answers. */
function silentWorld(others: number, options: object = {}): World {
  const world = new World({ options: { gossipIntervalMs: 1, ...options } });
  world.addNode("other", 2);
  for (let i = 0; i < others; i++) world.addNode(`h${i}`, 10 + i);
  for (let i = 0; i < 40; i++) world.clock.runFor(0.1);
  return world;
}

Deno.test("lifeguard: all mechanisms are enabled by default", () => {
  deepEqual({ ...resolveMemberlistOptions({ name: "a" }).lifeguard }, {
    probe: true,
    suspicion: true,
    buddy: true,
  });
});

Deno.test("lifeguard: a non-boolean option is rejected with an error that names it", () => {
  const lifeguard = { ...LIFEGUARD, buddy: undefined } as unknown as LifeguardOptions;
  throws(() => resolveMemberlistOptions({ name: "a", lifeguard }), {
    name: "OptionError",
    option: "lifeguard.buddy",
  });
});

Deno.test("lifeguard: with the probe option off, the health score stays 0, and no nacks are requested", () => {
  for (const [options, nacksWanted] of [[{}, true], [without("probe"), false]] as const) {
    const world = silentWorld(3, options);
    world.transport.take();
    world.runFor(3000);
    const requests = world.takeMessages().flatMap(({ indirectPing }) => indirectPing ?? []);
    ok(requests.length > 0);
    ok(requests.every(({ nack }) => nack === nacksWanted));
    equal(world.memberlist.healthScore > 0, nacksWanted);
  }
});

Deno.test("lifeguard: with the suspicion option off, every suspicion has the minimum timeout, and confirmations do not count", () => {
  for (
    const [options, lastsMs, confirmations] of [[{}, 24_000, 1], [without("suspicion"), 4000, 0]] as const
  ) {
    const world = new World({ options, isAnswering: true });
    const node = world.addNode("other", 2);
    for (let i = 3; i < 10; i++) world.addNode(`n${i}`, i);
    world.runFor(4000);
    world.receive(suspect("other", 1, "a"));
    equal(node.suspicion!.deadlineMs - world.clock.nowMs(), lastsMs);
    world.receive(suspect("other", 1, "b"));
    equal(node.suspicion!.confirmations, confirmations);
  }
});

Deno.test("lifeguard: with the buddy option off, a ping to a suspect does not include the suspicion", () => {
  for (const [options, isIncluded] of [[{}, true], [without("buddy"), false]] as const) {
    const world = silentWorld(0, { ...options, retransmitMult: 1 });
    world.receive(suspect("other", 1, "x"));
    world.runFor(100);
    equal(world.memberlist.node("other")!.status, NodeStatus.suspect);
    world.transport.take();
    world.runFor(1000);
    const sent = world.takeMessages();
    ok(sent.some(({ ping }) => ping?.node === "other"));
    equal(sent.some((message) => message.suspect?.node === "other"), isIncluded);
  }
});

Deno.test("suspicionMult 0: a suspect is declared dead at once", () => {
  const world = silentWorld(0, { suspicionMult: 0 });
  world.receive(suspect("other", 1, "x"));
  world.runFor(0.01);
  equal(world.memberlist.node("other")!.status, NodeStatus.dead);
  throws(() => resolveMemberlistOptions({ name: "a", suspicionMult: -1 }), { option: "suspicionMult" });
});

/** The duration of the suspicion after a dead message from another member, in a cluster of 11. */
const REPORTED_DEATH_SUSPICION_MS = suspicionMinMs(4, 11, 1000) - 500;

Deno.test("reported death: a dead message from another member begins a short suspicion, which the node can refute", () => {
  const world = silentWorld(9);
  const node = world.node("other");
  world.receive(dead("other", 1, "x"));
  equal(node.status, NodeStatus.suspect);
  equal(node.suspicion!.deadlineMs - world.clock.nowMs(), REPORTED_DEATH_SUSPICION_MS);
  world.receive(alive({ incarnation: 2 }));
  equal(node.status, NodeStatus.alive);
  world.receive(dead("other", 2, "x"));
  world.clock.runFor(REPORTED_DEATH_SUSPICION_MS - 1);
  equal(node.status, NodeStatus.suspect);
  world.clock.runFor(1);
  equal(node.status, NodeStatus.dead);
});

Deno.test("reported death: repeated dead messages do not shorten the suspicion further", () => {
  const world = silentWorld(9);
  const node = world.node("other");
  world.receive(dead("other", 1, "x"));
  for (const [incarnation, from] of [[1, "x"], [1, "y"], [1, "test"], [3, "x"]] as const) {
    world.runFor(50);
    world.receive(dead("other", incarnation, from));
    equal(node.status, NodeStatus.suspect, `dead(${incarnation}) from ${from}`);
  }
  world.transport.take();
  world.runFor(50);
  const incarnations = world.takeMessages().flatMap(({ suspect }) =>
    suspect?.node === "other" ? [suspect.incarnation] : []
  );
  deepEqual([...new Set(incarnations)], [3], "the node can refute the incarnation that it receives");
  world.receive(alive({ incarnation: 3 }));
  equal(
    node.status,
    NodeStatus.suspect,
    "an alive message with the incarnation of the dead message is no refutation",
  );
  world.receive(alive({ incarnation: 4 }));
  equal(node.status, NodeStatus.alive);
  world.receive(dead("other", 4, "x"));
  world.clock.runFor(REPORTED_DEATH_SUSPICION_MS - 1);
  world.receive(dead("other", 4, "x"));
  equal(node.status, NodeStatus.suspect);
  world.clock.runFor(1);
  equal(node.status, NodeStatus.dead, "and does not give it more");
});

Deno.test("reported death: the node's own leave ends the suspicion at once", () => {
  const world = silentWorld(9);
  world.receive(dead("other", 1, "x"));
  world.receive(dead("other", 1, "other"));
  equal(world.memberlist.node("other")!.status, NodeStatus.left);
});

Deno.test("reported death: a dead message shortens a running suspicion to the minimum timeout", () => {
  const world = silentWorld(9);
  const node = world.node("other");
  world.receive(suspect("other", 1, "y"));
  world.clock.runFor(200);
  world.receive(dead("other", 1, "x"));
  equal(node.status, NodeStatus.suspect, "it has had no time to refute");
  world.clock.runFor(REPORTED_DEATH_SUSPICION_MS - 201);
  equal(node.status, NodeStatus.suspect);
  world.clock.runFor(1);
  equal(node.status, NodeStatus.dead);
  const h0 = world.node("h0");
  world.receive(suspect("h0", 1, "y"));
  world.clock.runFor(REPORTED_DEATH_SUSPICION_MS);
  world.receive(dead("h0", 1, "x"));
  world.clock.runFor(0);
  equal(h0.status, NodeStatus.dead);
});

Deno.test("reported death: a dead message applies at once if the node itself sent it, or if refutableDeaths is off", () => {
  const world = silentWorld(3);
  world.receive(dead("h1", 1, "h1"));
  equal(world.memberlist.node("h1")!.status, NodeStatus.left);
  const direct = silentWorld(3, { refutableDeaths: false });
  direct.receive(dead("h0", 1, "x"));
  equal(direct.memberlist.node("h0")!.status, NodeStatus.dead);
});
