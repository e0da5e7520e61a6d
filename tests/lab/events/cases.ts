/** Known ways in which gossip alone loses, repeats or reorders user events. Each case needs seven members. */
import { ANY_HOST } from "../../../lib/sim/faults.ts";
import type { BreachKind } from "./ledger.ts";
import type { Sent } from "./membership.ts";
import type { EventWorld } from "./world.ts";

export interface Case {
  readonly name: string;
  /** What goes wrong with the rules of HashiCorp's agents. */
  readonly breach: BreachKind;
  play(world: EventWorld): void;
}

const promise = (sent: Sent) => sent.isPromised = true;

function burst(world: EventWorld, index: number, count: number, onAnswered?: (sent: Sent) => void): void {
  for (let i = 0; i < count; i++) world.send(world.cluster.node(index), "note", false, 100, onAnswered);
}

export const CASES: readonly Case[] = [{
  name: "a member is cut off during the first of two deployments",
  breach: "outdated",
  play(world) {
    const { cluster } = world;
    const { faults } = cluster.world;
    faults.cut(ANY_HOST, cluster.node(6).host);
    world.send(cluster.node(0), "deploy", true);
    cluster.runFor(1_500);
    faults.heal();
    world.send(cluster.node(0), "deploy", true);
    cluster.runFor(2_000);
  },
}, {
  name: "a member restarts three times with a snapshot and a join",
  // HashiCorp's agents also lose events here. A simulated standard member shares the correction of the join.
  breach: "order",
  play(world) {
    const { cluster } = world;
    const node = cluster.node(6);
    for (let i = 0; i < 112; i++) {
      if (i % 30 === 10) world.stop(node);
      if (i % 30 === 20 && !node.running) world.restart(node, cluster.node(1));
      if (i === 111 && !node.running) world.restart(node, cluster.node(1));
      world.send(cluster.node(0), "note");
      cluster.runFor(250);
    }
  },
}, {
  name: "a member with a snapshot is down during 700 events",
  breach: "lost",
  play(world) {
    const { cluster } = world;
    const node = cluster.node(6);
    // A standard member without an event in its snapshot would return as a new member, and be owed nothing.
    if (world.host(node).isStandard) world.send(cluster.node(0), "note");
    cluster.runFor(2_000);
    world.kill(node);
    for (let i = 0; i < 700; i++) {
      world.send(cluster.node(0), "note");
      cluster.runFor(20);
    }
    cluster.runFor(30_000);
    world.restart(node);
  },
}, {
  name: "the sender is killed right after it acknowledges an event",
  breach: "lost",
  play(world) {
    const node = world.cluster.node(0);
    // The first event uses up the early round of gossip.
    world.send(node, "note");
    world.cluster.runFor(1);
    world.send(node, "note", false, 4, (sent) => {
      promise(sent);
      world.later(0, () => world.kill(node));
    });
    world.cluster.runFor(100);
  },
}, {
  name: "the sender is killed right after it acknowledges 2000 events",
  breach: "lost",
  play(world) {
    let answered = 0;
    burst(world, 0, 2_000, (sent) => {
      promise(sent);
      if (++answered === 2_000) world.later(0, () => world.kill(world.cluster.node(0)));
    });
    world.cluster.runFor(1_000);
  },
}, {
  name: "the sender stops right after 1000 events",
  breach: "lost",
  play(world) {
    burst(world, 0, 1_000);
    world.ledger.sent.forEach(promise);
    world.stop(world.cluster.node(0));
    world.cluster.runFor(3_000);
  },
}, {
  name: "one member sends 100 events at once",
  breach: "order",
  play: (world) => burst(world, 0, 100),
}, {
  name: "one member sends 2000 events at once",
  breach: "lost",
  play: (world) => burst(world, 0, 2_000),
}, {
  name: "the two sides of a partition send 700 and 5 events",
  breach: "lost",
  play(world) {
    const { cluster } = world;
    cluster.partition([[0, 1, 2, 3], [4, 5, 6]]);
    for (let i = 0; i < 700; i++) {
      world.send(cluster.node(0), "note");
      if (i < 5) world.send(cluster.node(6), "note");
      cluster.runFor(14);
    }
  },
}, {
  name: "two members send the same name and payload at the same moment",
  breach: "lost",
  play: (world) => promise(world.sendTwins(world.cluster.node(0), world.cluster.node(1))),
}];
