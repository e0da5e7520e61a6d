/** What hosts go through at the edges of a membership. Each case needs five members, and has two old deployments. */
import { ANY_HOST, CutKind } from "../../../lib/sim/faults.ts";
import { SIM_EPOCH_MS } from "../../../lib/sim/sim_clock.ts";
import type { EventWorld, Node } from "./world.ts";

const HOUR_MS = 3_600_000;

export interface Edge {
  readonly name: string;
  /** The number of members that begin with the rules of HashiCorp's agents. */
  readonly standard?: number;
  /** The number of events that members must report as missed. */
  readonly missed?: number;
  /** @param host the last member. */
  play(world: EventWorld, host: Node, seed: Node): void;
}

/** Sends coalescing events, with pauses in which each of them runs. */
export function deploy(world: EventWorld, node: Node, count: number): void {
  for (let i = 0; i < count; i++) {
    world.send(node, "deploy", true);
    world.cluster.runFor(5_000);
  }
}

function burst(world: EventWorld, node: Node, count: number): void {
  for (let i = 0; i < count; i++) world.send(node, "note");
  world.cluster.runFor(5_000);
}

function stop(world: EventWorld, node: Node, leaves = false): void {
  world.stop(node, undefined, leaves);
  world.cluster.runUntil(() => !node.running, 60_000);
}

function start(world: EventWorld, node: Node, via?: Node): void {
  world.restart(node, via);
  world.cluster.runFor(70_000);
}

function restart(world: EventWorld, node: Node, via?: Node): void {
  stop(world, node);
  start(world, node, via);
}

function rebuild(world: EventWorld, node: Node): void {
  world.kill(node);
  world.damage(node, "rebuild");
}

/** A new host sends two events before its join. Their Lamport times are 1 and 2. */
function sendEarly(world: EventWorld, seed: Node): void {
  const node = world.cluster.node(1);
  stop(world, node, true);
  world.damage(node, "rebuild");
  world.restart(node);
  burst(world, node, 2);
  world.join(node, seed);
  world.cluster.runFor(5_000);
}

export const EDGES: readonly Edge[] = [
  {
    name: "a host reboots, and restarts later",
    play(world, host, seed) {
      stop(world, host, true);
      start(world, host, seed);
      restart(world, host, seed);
    },
  },
  {
    name: "a new host restarts",
    play(world, host, seed) {
      rebuild(world, host);
      start(world, host, seed);
      restart(world, host, seed);
    },
  },
  {
    name: "a new host loses its saved event log positions",
    play(world, host, seed) {
      rebuild(world, host);
      start(world, host, seed);
      stop(world, host);
      world.damage(host, "no positions");
      start(world, host);
    },
  },
  ...[0, 60_000].map((downMs): Edge => ({
    name: `a host is rebuilt within ${downMs} ms, and the cluster reconnects to it`,
    play(world, host) {
      rebuild(world, host);
      world.cluster.runFor(downMs);
      start(world, host);
    },
  })),
  {
    name: "a rebuilt host has joined its own address, and the cluster reconnects to it",
    play(world, host) {
      rebuild(world, host);
      start(world, host, host);
    },
  },
  ...[-SIM_EPOCH_MS, 100_000 * HOUR_MS].map((skewMs): Edge => ({
    name: `a host starts once with its clock ${skewMs < 0 ? "at 1970" : "eleven years ahead"}`,
    play(world, host, seed) {
      stop(world, host);
      world.setClock(host, skewMs);
      start(world, host, seed);
      world.setClock(host, 0);
      world.cluster.runFor(70_000);
      restart(world, host, seed);
      restart(world, host, seed);
    },
  })),
  {
    name: "a new host sends events before it joins a cluster with an upgraded member",
    standard: 1,
    play(world, host, seed) {
      world.host(host).isStandard = false;
      restart(world, host);
      sendEarly(world, seed);
    },
  },
  ...[3, 1].map((hours): Edge => ({
    name:
      `a new host sends events before it joins, while a member that joined ${hours} h ago is down for 2 h`,
    // Only its wall clock tells the younger member that the events are not from before its join.
    missed: hours < 2 ? 2 : 0,
    play(world, host, seed) {
      rebuild(world, host);
      start(world, host, seed);
      world.rest(hours * HOUR_MS);
      stop(world, host);
      sendEarly(world, seed);
      world.rest(2 * HOUR_MS);
      start(world, host);
    },
  })),
  ...[2, 30, 70].map((hours): Edge => ({
    name: `a member is down during 605 events, and returns after ${hours} h`,
    missed: 93,
    play(world, host, seed) {
      stop(world, host);
      burst(world, world.cluster.node(1), 5);
      burst(world, seed, 600);
      world.rest(hours * HOUR_MS);
      start(world, host);
    },
  })),
  {
    name: "a power failure empties the snapshot",
    play(world, host, seed) {
      world.kill(host, true);
      world.damage(host, "no snapshot");
      burst(world, seed, 5);
      start(world, host, seed);
    },
  },
  ...[0, 80].map((hours): Edge => ({
    name: `a cluster with a newer deployment joins one whose deployments are ${hours} h old`,
    play(world, host, seed) {
      const other = world.cluster.node(3);
      world.rest(hours * HOUR_MS);
      for (const node of [host, other]) rebuild(world, node);
      world.cluster.runFor(30_000);
      world.split([host, other], () => deploy(world, host, 1), () => world.join(host, seed));
    },
  })),
  {
    name: "two hosts reboot together, and meet each other first",
    play(world, host, seed) {
      const other = world.cluster.node(3);
      for (const node of [host, other]) stop(world, node, true);
      world.split([host, other], () => {}, () => world.join(seed, host));
    },
  },
  {
    name: "two hosts are rebuilt together, and meet each other first",
    play(world, host, seed) {
      const other = world.cluster.node(3);
      for (const node of [host, other]) rebuild(world, node);
      world.cluster.runFor(60_000);
      world.restart(other);
      start(world, host, other);
      world.join(seed, host);
    },
  },
  {
    name: "a rebuilt host joins a member that has been down for hours",
    play(world, host, seed) {
      const stale = world.cluster.node(3);
      stop(world, stale);
      deploy(world, seed, 2);
      rebuild(world, host);
      world.rest(5 * HOUR_MS);
      world.restart(stale);
      start(world, host, stale);
    },
  },
  {
    name: "a new host sends events before it joins, after a member of a quiet cluster was killed",
    play(world, host, seed) {
      rebuild(world, host);
      start(world, host, seed);
      world.rest(10 * HOUR_MS);
      world.kill(host);
      sendEarly(world, seed);
      world.cluster.runFor(120_000);
      start(world, host);
    },
  },
  ...[0, 3_000].map((cutMs): Edge => ({
    name: `an event with a low Lamport time follows a join at once, and TCP is cut for ${cutMs} ms`,
    play(world, host, seed) {
      const { cluster } = world;
      const { faults } = cluster.world;
      const behind = cluster.node(1);
      faults.cut(ANY_HOST, behind.host);
      rebuild(world, host);
      burst(world, seed, 3);
      world.restart(host, seed);
      cluster.runUntil(() => !host.memberlist.isNew, 1_000, 0);
      faults.cut(host.host, ANY_HOST, CutKind.exchanges);
      cluster.runFor(1);
      world.send(behind, "note");
      cluster.runFor(cutMs);
      faults.heal();
    },
  })),
  {
    name: "a sender is quiet for 73 h, and leaves",
    play(world, _host, seed) {
      world.rest(73 * HOUR_MS);
      stop(world, seed, true);
      world.cluster.runFor(10_000);
    },
  },
  {
    name: "only one member still has the events that another one has missed",
    play(world, host, seed) {
      stop(world, host);
      burst(world, seed, 5);
      for (const node of world.cluster.nodes.slice(0, 3)) restart(world, node);
      start(world, host);
    },
  },
  {
    name: "a member restarts after reporting five missed events",
    missed: 5,
    play(world, host, seed) {
      stop(world, host);
      burst(world, seed, 5);
      for (const node of world.cluster.running) restart(world, node);
      start(world, host);
      restart(world, host);
    },
  },
];
