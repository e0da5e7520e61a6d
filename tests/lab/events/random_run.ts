/**
 * One random run: a few members send events under loss, cuts and pauses, while their hosts restart, leave, lose files,
 * change their version and their clock, rest for days, and merge. The seed decides everything.
 *
 * Partitions and restarts make the members disagree about the member list, and so about the route and the relays.
 */
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { ANY_HOST, CutKind } from "../../../lib/sim/faults.ts";
import { SIM_EPOCH_MS } from "../../../lib/sim/sim_clock.ts";
import { DAMAGES } from "./host.ts";
import type { Breach } from "./ledger.ts";
import { EventWorld, type Node } from "./world.ts";

const STEPS = 30;
/** One of this number of runs has standard members, a healthy network, and wrong clocks. */
const MIXED_EVERY = 5;
const CALM_EVERY = 4;
const SKEWED_EVERY = 3;
/** One of this number of runs has 33 members, so that each departure and return crosses the limit for direct events. */
const LARGE_EVERY = 50;
const HOUR_MS = 3_600_000;
/** A member without an address to join gets one after this time, in case the cluster does not call it. */
const UNCALLED_MS = 20_000;

export interface RunResult {
  readonly breaches: readonly Breach[];
  readonly deliveries: number;
  /** The number of events that members have reported as missed. */
  readonly reported: number;
  /** The number of events that the members have sent through relays. */
  readonly relayed: number;
  /** What was done, with the times. */
  readonly story: readonly string[];
}

/** @param isAllStandard true to hold members that follow the old rules to the promise. */
export function runEvents(seed: number, isAllStandard = false): RunResult {
  return new Run(seed, isAllStandard).run();
}

/**
 * Large runs are slow, so half of the small runs lower the limit for direct events: to 0, or to just below their size.
 */
function routingOf(seed: number, size: number): { directMembersMax: number } {
  return { directMembersMax: size > 32 ? 32 : [0, size - 1, 32, 32][seed % 4]! };
}

class Run {
  readonly #random: SeededRandom;
  readonly #world: EventWorld;
  readonly #isCalm: boolean;
  readonly #isSkewed: boolean;
  readonly #changesVersions: boolean;
  readonly #story: string[] = [];
  /** The members that are ending or down. At most two, and never all. */
  readonly #away = new Set<Node>();
  /** The members that stay down until after the next rest. */
  readonly #parked: Node[] = [];
  #relayed = 0;
  /** The member that was started last. */
  #latest: Node | undefined = undefined;

  constructor(seed: number, isAllStandard: boolean) {
    const random = this.#random = new SeededRandom(seed, "events");
    const size = seed % LARGE_EVERY === 0 ? 33 : 3 + random.below(4);
    const standard = isAllStandard ? size : random.below(MIXED_EVERY) === 0 ? 1 + random.below(size - 2) : 0;
    this.#isCalm = random.below(CALM_EVERY) === 0;
    this.#isSkewed = random.below(SKEWED_EVERY) === 0;
    this.#changesVersions = standard > 0 && !isAllStandard;
    this.#world = new EventWorld({ seed, size, standard, isStrict: isAllStandard, ...routingOf(seed, size) });
    for (const node of this.#world.cluster.nodes) this.#world.host(node).rejoinsAfterLeave = this.#oneIn(2);
    this.#tell(`${size} members, ${standard} standard, ${this.#isCalm ? "healthy" : "faulty"} network`);
  }

  run(): RunResult {
    const { cluster, ledger } = this.#world;
    for (let step = 0; step < STEPS; step++) {
      const node = this.#pick();
      if (node !== undefined) this.#act(node);
      cluster.runFor(this.#oneOf(0, 1, 20, 300, 1_500, 8_000) * this.#random.uniform());
    }
    this.#unpark();
    const breaches = this.#world.settle();
    return {
      breaches,
      deliveries: ledger.deliveries,
      reported: ledger.reported,
      relayed: this.#relayed,
      story: this.#story,
    };
  }

  #act(node: Node): void {
    const die = this.#random.below(60);
    if (die < 28) this.#send(node);
    else if (die < 38) this.#restart(node);
    else if (die < 42) this.#restart(this.#isFree(this.#latest) ? this.#latest : node);
    else if (die < 44) this.#rest();
    else if (die < 45) this.#merge();
    else if (die < 48 && this.#isSkewed) this.#setClock(node);
    else if (!this.#isCalm) this.#disturb(node);
  }

  #send(node: Node): void {
    const world = this.#world;
    const die = this.#random.below(40);
    const other = this.#pick();
    const timeOf = ({ life }: Node) => life.serf.lamportTimes.event;
    if (die < 2 && other !== undefined && other !== node && timeOf(node) === timeOf(other)) {
      const { serial } = world.sendTwins(node, other);
      return this.#tell(`${node.name} and ${other.name} send event ${serial}`);
    }
    // A cluster gets only the last 512 events that a member has sent before its join.
    const longest = this.#isNew(node) ? 50 : 600;
    const count = die < 28 ? 1 : die < 38 ? 2 + this.#random.below(40) : this.#oneOf(50, longest);
    const coalesce = count < 10 && this.#oneIn(2);
    const name = coalesce ? this.#oneOf("deploy", "deploy", "purge") : "note";
    const bytes = count < 10 ? this.#oneOf(4, 4, 100, 3_000) : 20;
    this.#tell(
      `${node.name} sends ${count} of ${name} with ${bytes} bytes, from event ${world.ledger.sent.length} on`,
    );
    const { sentByRoute } = node.life.serf.events;
    const before = sentByRoute.relayed;
    for (let i = 0; i < count; i++) world.send(node, name, coalesce, bytes);
    this.#relayed += sentByRoute.relayed - before;
  }

  #restart(node: Node): void {
    const world = this.#world;
    const { nodes } = world.cluster;
    if (this.#away.size >= Math.min(2, nodes.length - 2)) return;
    const end = this.#oneOf("is killed", "loses power", "stops", "stops", "leaves", "leaves");
    const downMs = this.#oneOf(10, 10, 1_000, 8_000, Infinity);
    const onEnd = () =>
      downMs < Infinity ? world.later(downMs, () => this.#start(node)) : this.#parked.push(node);
    this.#away.add(node);
    this.#tell(`${node.name} ${end}`);
    if (end === "stops" || end === "leaves") return world.stop(node, onEnd, end === "leaves");
    world.kill(node, end === "loses power");
    onEnd();
  }

  /** Waits for the joins of others. Two new members that meet each other first are the case of {@linkcode #merge}. */
  #start(node: Node): void {
    const world = this.#world;
    const host = world.host(node);
    const via = this.#pick();
    const isSettled = (other: Node) => !this.#isNew(other) && !other.memberlist.isNew;
    if (via === undefined || !world.cluster.running.every(isSettled)) {
      return world.later(100, () => this.#start(node));
    }
    const damage = this.#oneIn(3) ? this.#oneOf(...DAMAGES) : undefined;
    const joinMs = this.#oneOf(0, 0, 0, 500, UNCALLED_MS);
    if (damage !== undefined) world.damage(node, damage);
    if (this.#changesVersions && this.#oneIn(host.isStandard ? 2 : 8)) host.isStandard = !host.isStandard;
    host.wasRolledBack ||= host.isStandard && !host.life.isStandard;
    if (this.#isSkewed && this.#oneIn(2)) this.#setClock(node);
    world.restart(node);
    const how = [
      host.isStandard ? "standard" : "extended",
      damage ?? "both files",
      this.#isNew(node) ? "new" : "returns",
    ];
    this.#tell(`${node.name} starts (${how.join(", ")}), and joins ${via.name} after ${joinMs} ms`);
    this.#joinAfter(joinMs, node, via);
    this.#away.delete(this.#latest = node);
    if (this.#oneIn(4)) this.#send(node);
  }

  /** Like `-retry-join` with several addresses. */
  #joinAfter(delayMs: number, node: Node, via: Node | undefined): void {
    const { life } = node;
    this.#world.later(delayMs, () => {
      if (!node.running || node.life !== life || life.serf.state !== "alive") return;
      if (delayMs > 0 && !life.memberlist.isNew) return;
      if (via !== undefined && via !== node) life.serf.join([via.address], true, () => {});
      this.#joinAfter(1_000, node, this.#pick());
    });
  }

  #rest(): void {
    const hours = this.#oneOf(0.02, 2, 30, 30, 80);
    this.#awaitStarts();
    this.#tell(`${hours} h pass`);
    this.#world.rest(hours * HOUR_MS);
    if (this.#oneIn(2)) this.#unpark();
  }

  /** Two members leave or are rebuilt, and meet each other before they find the others. */
  #merge(): void {
    const world = this.#world;
    const { cluster } = world;
    const isRebuilt = this.#oneIn(2);
    if (cluster.nodes.length < 4 || this.#changesVersions) return;
    this.#unpark();
    world.calm();
    const [other, ...pair] = cluster.nodes.slice(-3) as [Node, Node, Node];
    this.#tell(`${pair.map(({ name }) => name).join(" and ")} leave${isRebuilt ? ", and are rebuilt" : ""}`);
    for (const node of pair) {
      world.stop(node, () => isRebuilt && world.damage(node, "rebuild"), true);
      world.host(node).rejoinsAfterLeave = false;
    }
    cluster.runFor(30_000);
    world.split(pair, () => {
      for (let count = this.#random.below(6); count > 0; count--) {
        this.#send(this.#oneOf(other, pair[0]));
        cluster.runFor(1_500);
      }
    }, () => {
      const [from, to] = this.#oneIn(2) ? [other, pair[0]] : [pair[0], other];
      this.#tell(`${from.name} joins ${to.name}`);
      world.join(from, to);
    });
  }

  #setClock(node: Node): void {
    const skewMs = this.#oneOf(0, 0, -SIM_EPOCH_MS, -30 * HOUR_MS, 3 * HOUR_MS, 100_000 * HOUR_MS);
    this.#tell(`the clock of ${node.name} is ${skewMs / HOUR_MS} h ahead`);
    this.#world.setClock(node, skewMs);
  }

  #unpark(): void {
    this.#awaitStarts();
    for (const node of this.#parked.splice(0)) this.#start(node);
    this.#awaitStarts();
  }

  #awaitStarts(): void {
    const { cluster } = this.#world;
    cluster.runUntil(() => this.#away.size === this.#parked.length, 120_000, 100);
  }

  #disturb(node: Node): void {
    const { cluster } = this.#world;
    const { faults } = cluster.world;
    const { name, host } = node;
    const ms = this.#oneOf(300, 1_000, 4_000, 12_000);
    const die = this.#random.below(5);
    this.#world.isFaulty = true;
    if (die === 0) {
      this.#tell(`${name} pauses for ${ms} ms`);
      return node.process.blockFor(ms);
    }
    if (die === 1) {
      const lossRatio = this.#oneOf(0, 0.05, 0.3);
      this.#tell(`links lose ${lossRatio}, and reorder and repeat datagrams`);
      return faults.setEverywhere({
        lossRatio,
        reorderRatio: 0.2,
        duplicateRatio: 0.1,
        breakRatio: lossRatio / 3,
      });
    }
    const kind = this.#oneOf(CutKind.all, CutKind.all, CutKind.datagrams, CutKind.exchanges);
    const side = cluster.nodes.filter((other) => other === node || this.#random.below(3) === 0);
    const rest = cluster.nodes.filter((other) => !side.includes(other));
    const links = die === 2
      ? [[host, ANY_HOST]]
      : side.flatMap((a) => rest.flatMap((b) => [[a.host, b.host], [b.host, a.host]]));
    this.#tell(
      `cut of kind ${kind} for ${ms} ms: ${
        die === 2 ? `from ${name}` : `around ${side.map(({ name }) => name)}`
      }`,
    );
    for (const [from, to] of links) faults.cut(from!, to!, kind);
    this.#world.later(ms, () => links.forEach(([from, to]) => faults.repair(from!, to!, kind)));
  }

  /** A random member that runs and is not paused. */
  #pick(): Node | undefined {
    const nodes = this.#world.cluster.nodes.filter((node) => this.#isFree(node));
    return nodes.length === 0 ? undefined : this.#oneOf(...nodes);
  }

  #isFree(node: Node | undefined): node is Node {
    return node !== undefined && node.running && !this.#away.has(node) && !node.process.blocked;
  }

  #isNew(node: Node): boolean {
    return this.#world.host(node).life.member.joinedMs === Infinity;
  }

  #oneIn(count: number): boolean {
    return this.#random.below(count) === 0;
  }

  #oneOf<T>(...choices: T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }

  #tell(text: string): void {
    this.#story.push(`${Math.round(this.#world.nowMs)} ms: ${text}`);
  }
}
