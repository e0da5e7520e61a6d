/** A small simulated cluster whose user events a {@linkcode Ledger} follows. */
import { readU32, writeU32 } from "../../lib/base/bytes.ts";
import { Timer } from "../../lib/base/timer_heap.ts";
import type { UserEvent } from "../../lib/serf/events.ts";
import { UserCoalescer } from "../../lib/serf/events/user_coalescer.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import type { SerfLife, SerfLifeOptions } from "../../lib/sim/serf_life.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";
import { SimDisk } from "../../lib/sim/sim_storage.ts";
import { type Breach, Ledger, Life, Membership, type Sent, TWIN_NAME } from "./ledger.ts";

export type Node = SimNode<SerfLife>;

/** The deliveries of this time before a kill may not be on the disk. */
const UNSAVED_MS = 15;
/** An event that was sent this long before a join may still count as new: gossip has not brought it everywhere. */
const ON_ITS_WAY_MS = 60_000;
/** Members get what they lack within this time after the last fault. It includes the repair of the member lists. */
const SETTLE_MS = 150_000;
/** The time in which members report gaps and end the coalescing of events. */
const QUIET_MS = 6_000;
/** What older agents log about a message that they do not understand. */
const NOISE = /unknown type|decod|malformed/i;

export interface WorldOptions {
  readonly seed: number;
  readonly size: number;
  /** The number of members that follow the rules of HashiCorp's agents for events. They are the last ones. @default {0} */
  readonly older?: number;
  /** True if the older members are held to the promise too, which they cannot keep. @default {false} */
  readonly isStrict?: boolean;
}

export class EventWorld {
  readonly cluster: SerfCluster;
  readonly ledger: Ledger;
  readonly #options: WorldOptions;
  readonly #disks = new Map<Node, readonly [snapshot: SimDisk, events: SimDisk]>();
  readonly #lives = new Map<Node, Life>();
  readonly #coalescers = new Map<Node, UserCoalescer>();

  /** Starts all members, each with a snapshot, and waits until they know each other. */
  constructor(options: WorldOptions) {
    const { seed, size, older = 0, isStrict = false } = options;
    this.#options = options;
    this.ledger = new Ledger(isStrict || older === 0);
    this.cluster = new SerfCluster(
      { seed, size, checked: false, traced: false },
      (node) => this.#configure(node),
    );
    for (const node of this.cluster.nodes) this.#start(node);
    this.cluster.form();
    for (const { member } of this.#lives.values()) member.joinedMs = this.nowMs;
    this.cluster.runFor(1);
  }

  get nowMs(): number {
    return this.cluster.world.clock.nowMs();
  }

  later(delayMs: number, action: () => void): void {
    this.cluster.world.clock.arm(new Timer(action), delayMs);
  }

  /** @param onAnswered called when the sender has acknowledged the event. */
  send(node: Node, name: string, coalesce = false, bytes = 4, onAnswered?: (sent: Sent) => void): Sent {
    const sent = this.ledger.onSent(this.#lives.get(node)!, name, coalesce, this.nowMs);
    node.life.serf.userEvent(name, payloadOf(sent, bytes), coalesce, () => onAnswered?.(sent));
    return sent;
  }

  /** Lets two members send the same name and payload. */
  sendTwins(first: Node, second: Node): Sent {
    const sent = this.ledger.onSent(this.#lives.get(first)!, TWIN_NAME, false, this.nowMs);
    sent.copies = 2;
    for (const { life } of [first, second]) life.serf.userEvent(TWIN_NAME, payloadOf(sent, 4), false);
    return sent;
  }

  kill(node: Node): void {
    this.#end(node);
    this.ledger.onKilled(this.#lives.get(node)!, node.process.blocked ? 0 : this.nowMs - UNSAVED_MS);
    node.crash();
  }

  /** Ends a member in an orderly way, without a leave. */
  stop(node: Node, done: () => void = () => {}): void {
    node.life.serf.handOver(() =>
      this.later(0, () => {
        if (!node.running) return;
        node.shutdown();
        this.#end(node);
        done();
      })
    );
  }

  /** From now on, the events that this process has sent must reach all members, even if it ends. */
  promiseSent(node: Node): void {
    for (const sent of this.#lives.get(node)!.sent) sent.isPromised = true;
  }

  /** Starts a member again, and lets it join `via` as `-join` does. Without its snapshot, it is a new member. */
  restart(node: Node, hasSnapshot: boolean, via?: Node): void {
    if (!hasSnapshot) this.#disks.delete(node);
    const { member } = this.#start(node);
    if (via === undefined) return;
    const { life } = node;
    const join = (seed: Node) =>
      life.serf.join([seed.address], true, ({ contacted }) => {
        const isMember = this.#lives.get(seed)!.member.joinedMs < this.nowMs &&
          life.serf.members().length > 2;
        if (contacted > 0 && isMember) member.joinedMs = Math.min(member.joinedMs, this.nowMs);
        if (contacted === 0) this.later(1_000, () => node.running && node.life === life && join(seed));
      });
    join(via);
  }

  /** Ends all faults of the network, and waits until the members have all events. @returns the breaches of the run. */
  settle(): readonly Breach[] {
    const { cluster, ledger } = this;
    cluster.world.faults.heal();
    cluster.world.faults.setEverywhere({ lossRatio: 0, reorderRatio: 0, duplicateRatio: 0, breakRatio: 0 });
    const lives = cluster.running.map((node) => this.#lives.get(node)!);
    const isAsked = (life: Life, { sender }: Sent) =>
      this.#options.isStrict || !life.isOlder && !sender.isOlder;
    const isWhole = () => ledger.lacking(lives, isAsked).length === 0;
    const endMs = this.nowMs + SETTLE_MS;
    // A member can deliver events in the quiet time that a gap has held back. The others then need them too.
    do {
      cluster.runUntil(isWhole, endMs - this.nowMs, 2_000);
      cluster.runFor(QUIET_MS);
    } while (!isWhole() && this.nowMs < endMs);
    ledger.checkNewest(lives);
    return [...ledger.breaches, ...ledger.lacking(lives, isAsked), ...this.#falseGaps(), ...this.#noise()];
  }

  /** Finds members that still report more events as missed than they lack. */
  #falseGaps(): Breach[] {
    // An event that an older member has passed on has lost its number.
    if (this.#options.older) return [];
    return this.cluster.running.flatMap((node) => {
      const { member } = this.#lives.get(node)!;
      const open = [...node.life.serf.events.missed.values()].reduce(
        (sum, { missed, late }) => sum + missed - late,
        0,
      );
      const lacking = this.ledger.sent.filter(({ atMs }) => atMs >= member.earliestMs)
        .reduce(
          (sum, sent) =>
            sum + sent.copies - (member.unsaved.has(sent) ? 0 : member.delivered.get(sent)?.count ?? 0),
          0,
        );
      return open > lacking
        ? [{ kind: "false gap", text: `at ${node.name}: ${open} reported, ${lacking} lacking` }]
        : [];
    });
  }

  #noise(): Breach[] {
    return this.cluster.nodes.flatMap(({ name, logger }) =>
      logger.lines.filter((line) => NOISE.test(line)).map((line): Breach => ({
        kind: "noise",
        text: `at ${name}: ${line}`,
      }))
    );
  }

  #start(node: Node): Life {
    const { size, older = 0 } = this.#options;
    const isOlder = this.cluster.nodes.indexOf(node) >= size - older;
    const isNew = !this.#disks.has(node);
    if (isNew) this.#disks.set(node, [new SimDisk(), new SimDisk()]);
    const member = isNew
      ? new Membership(node.name, this.nowMs - ON_ITS_WAY_MS)
      : this.#lives.get(node)!.member;
    const life = new Life(member, isOlder);
    this.#lives.set(node, life);
    node.start();
    node.life.serf.events.onGap = ({ sender, count }) => member.onReported(sender, count);
    return life;
  }

  /** The queue of the handlers survives a restart, with the events that wait to be coalesced. */
  #end(node: Node): void {
    this.#coalescers.get(node)!.deliverNow();
  }

  #configure(node: Node): SerfLifeOptions {
    const life = this.#lives.get(node)!, [snapshot, events] = this.#disks.get(node)!;
    const onHandled = (event: UserEvent) => this.ledger.onHandled(life, serialOf(event));
    const coalescer = new UserCoalescer(this.cluster.world.clock, onHandled);
    this.#coalescers.set(node, coalescer);
    return {
      options: { userEventBytesMax: 9_216, replayOnReturn: false },
      // With Serf protocol 2, a member cannot tell that it is current, and follows the old rules.
      memberlist: { compression: false, ...life.isOlder && { delegateProtocol: 2 } },
      storage: snapshot.open(),
      eventStorage: events.open(),
      onEvent: (event) => {
        if (event.type !== "user") return;
        this.ledger.onDelivered(life, serialOf(event), this.nowMs);
        coalescer.onEvent(event);
      },
    };
  }
}

function payloadOf({ serial }: Sent, bytes: number): Uint8Array {
  const payload = new Uint8Array(bytes);
  writeU32(payload, 0, serial);
  return payload;
}

function serialOf({ payload }: UserEvent): number {
  return readU32(payload!, 0);
}
