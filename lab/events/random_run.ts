/** One random run: a few members send events under loss, cuts, pauses and restarts. The seed decides everything. */
import { SeededRandom } from "../../lib/base/seeded_random.ts";
import { ANY_HOST, CutKind } from "../../lib/sim/faults.ts";
import type { Breach } from "./ledger.ts";
import { EventWorld, type Node } from "./world.ts";

const STEPS = 24;
/** One of this number of runs has older members, and one of this number has a healthy network. */
const MIXED_EVERY = 5;
const CALM_EVERY = 4;

export interface RunResult {
  readonly breaches: readonly Breach[];
  readonly deliveries: number;
  /** The number of events that members have reported as missed. */
  readonly reported: number;
  /** What was done, with the times. */
  readonly story: readonly string[];
}

/** @param isAllOlder true to hold members that follow the old rules to the promise. */
export function runEvents(seed: number, isAllOlder = false): RunResult {
  return new Run(seed, isAllOlder).run();
}

class Run {
  readonly #random: SeededRandom;
  readonly #world: EventWorld;
  readonly #isCalm: boolean;
  readonly #story: string[] = [];
  /** The members that are ending or down. At most one in a calm run, and never all. */
  readonly #away = new Set<Node>();

  constructor(seed: number, isAllOlder: boolean) {
    const random = this.#random = new SeededRandom(seed, "events");
    const size = 3 + random.below(4);
    const older = isAllOlder ? size : random.below(MIXED_EVERY) === 0 ? 1 + random.below(size - 2) : 0;
    this.#isCalm = random.below(CALM_EVERY) === 0;
    this.#world = new EventWorld({ seed, size, older, isStrict: isAllOlder });
    this.#tell(`${size} members, ${older} older, ${this.#isCalm ? "healthy" : "faulty"} network`);
  }

  run(): RunResult {
    const { cluster, ledger } = this.#world;
    for (let step = 0; step < STEPS; step++) {
      const die = this.#random.below(10), node = this.#pick();
      if (node !== undefined && die < 6) this.#send(node);
      else if (node !== undefined && die < 7) this.#restart(node);
      else if (node !== undefined && !this.#isCalm) this.#disturb(node);
      cluster.runFor(this.#oneOf(0, 1, 20, 300, 1_500) * this.#random.uniform());
    }
    cluster.runUntil(() => this.#away.size === 0, 60_000, 100);
    const breaches = this.#world.settle();
    const reported = cluster.running.flatMap(({ life }) => [...life.serf.events.missed.values()])
      .reduce((sum, { missed }) => sum + missed, 0);
    return { breaches, deliveries: ledger.deliveries, reported, story: this.#story };
  }

  #send(node: Node): void {
    const world = this.#world, die = this.#random.below(40), other = this.#pick();
    if (die < 2 && other !== undefined && other !== node) {
      const { serial } = world.sendTwins(node, other);
      return this.#tell(`${node.name} and ${other.name} send event ${serial}`);
    }
    const count = die < 28 ? 1 : die < 39 ? 2 + this.#random.below(40) : this.#oneOf(100, 100, 600);
    const coalesce = count < 10 && this.#random.below(2) === 0;
    const name = coalesce ? this.#oneOf("deploy", "deploy", "purge") : "note";
    const bytes = count < 10 ? this.#oneOf(4, 4, 100, 3_000) : 20;
    this.#tell(
      `${node.name} sends ${count} of ${name} with ${bytes} bytes, from event ${world.ledger.sent.length} on`,
    );
    for (let i = 0; i < count; i++) world.send(node, name, coalesce, bytes);
  }

  #restart(node: Node): void {
    const world = this.#world, via = this.#pick();
    if (via === undefined || via === node || this.#away.size >= (this.#isCalm ? 1 : 2)) return;
    const isKilled = this.#random.below(2) === 0, hasSnapshot = this.#random.below(4) > 0;
    const joins = !hasSnapshot || this.#random.below(2) === 0, downMs = this.#oneOf(10, 1_000, 8_000);
    const start = () =>
      world.later(downMs, () => {
        this.#tell(
          `${node.name} starts ${hasSnapshot ? "with" : "without"} its snapshot${
            joins ? `, joins ${via.name}` : ""
          }`,
        );
        world.restart(node, hasSnapshot, joins ? via : undefined);
        this.#away.delete(node);
      });
    this.#away.add(node);
    this.#tell(`${node.name} ${isKilled ? "is killed" : "stops"}`);
    // The hand-over of an orderly end reaches nobody under some faults, or if the member has not found its cluster yet.
    const knowsAll = node.life.serf.memberlist.aliveCount === world.cluster.nodes.length;
    if (!isKilled && this.#isCalm && knowsAll) world.promiseSent(node);
    if (!isKilled) return world.stop(node, start);
    world.kill(node);
    start();
  }

  #disturb(node: Node): void {
    const { cluster } = this.#world, { faults } = cluster.world, { name, host } = node;
    const ms = this.#oneOf(300, 1_000, 4_000, 12_000), die = this.#random.below(5);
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
    const nodes = this.#world.cluster.running.filter((node) =>
      !this.#away.has(node) && !node.process.blocked
    );
    return nodes.length === 0 ? undefined : this.#oneOf(...nodes);
  }

  #oneOf<T>(...choices: T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }

  #tell(text: string): void {
    this.#story.push(`${Math.round(this.#world.nowMs)} ms: ${text}`);
  }
}
