/** A small simulated cluster whose user events a {@linkcode Ledger} follows. */
import { readU32, writeU32 } from "../../../lib/base/bytes.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { Timer } from "../../../lib/base/timer_heap.ts";
import { isWrittenBy } from "../../../lib/serf/event_log/log_id.ts";
import type { UserEvent } from "../../../lib/serf/events.ts";
import { UserCoalescer } from "../../../lib/serf/events/user_coalescer.ts";
import { SerfCluster } from "../../../lib/sim/serf_cluster.ts";
import type { SerfLife, SerfLifeOptions } from "../../../lib/sim/serf_life.ts";
import type { SimNode } from "../../../lib/sim/sim_node.ts";
import { type Damage, Host } from "./host.ts";
import { type Breach, Ledger } from "./ledger.ts";
import { type Life, type Sent, TWIN_NAME } from "./membership.ts";

export type Node = SimNode<SerfLife>;

/** The deliveries of this time before a kill may not be written, and those before a power failure not synced. */
const UNWRITTEN_MS = 15;
const UNSYNCED_MS = 520;
/** Members get what they lack within this time after the last fault. It includes the repair of the member lists. */
const SETTLE_MS = 150_000;
/** The time in which members report gaps and end the coalescing of events. */
const QUIET_MS = 6_000;
/** Within this time after a merge, all members have noticed it, and have had a push/pull. */
const MERGE_MS = 65_000;
/** The time for which a datagram can be on its way, and for which an event can wait in a queue of gossip or a pause. */
const FLIGHT_MS = 1_000;
const QUEUED_MS = 30_000;
/** A join can take this long. */
const FIRST_JOIN_MS = 10_000;
/** What standard agents log about a message that they do not understand. */
const NOISE = /unknown type|decod|malformed/i;

export interface WorldOptions {
  readonly seed: number;
  readonly size: number;
  /** The number of members that begin with the rules of HashiCorp's agents. They are the last ones. @default {0} */
  readonly standard?: number;
  /** True if the standard members are held to the promise too, which they cannot keep. @default {false} */
  readonly isStrict?: boolean;
  /** A lower limit for direct events lets a small cluster spread events as a large one does. @default {32} */
  readonly directMembersMax?: number;
}

export class EventWorld {
  readonly cluster: SerfCluster;
  readonly ledger: Ledger;
  /** True after a fault of the network or a pause, until {@linkcode calm}. */
  isFaulty = false;
  readonly #options: WorldOptions;
  readonly #random: SeededRandom;
  readonly #hosts: ReadonlyMap<Node, Host>;
  readonly #coalescers = new Map<Node, UserCoalescer>();

  /** Starts all members, each with a snapshot, and waits until they know each other. */
  constructor(options: WorldOptions) {
    const { seed, size, standard = 0, isStrict = false } = options;
    this.#options = options;
    this.#random = new SeededRandom(seed, "disks");
    this.ledger = new Ledger(isStrict || standard === 0);
    this.cluster = new SerfCluster(
      { seed, size, checked: false, traced: false },
      (node) => this.#configure(node),
    );
    this.#hosts = new Map(this.cluster.nodes.map((node) => [node, new Host(node.name, this.ledger)]));
    this.cluster.nodes.forEach((node, index) => {
      this.host(node).isStandard = index >= size - standard;
      node.onHandled = () => {
        this.#noticeJoin(node);
        if (standard > 0) this.#noticeMerge(node);
      };
      this.restart(node);
    });
    this.cluster.form();
    this.cluster.runFor(1);
  }

  get nowMs(): number {
    return this.cluster.world.clock.nowMs();
  }

  host(node: Node): Host {
    return this.#hosts.get(node)!;
  }

  later(delayMs: number, action: () => void): void {
    this.cluster.world.clock.arm(new Timer(action), delayMs);
  }

  /** @param onAnswered called when the sender has acknowledged the event. */
  send(node: Node, name: string, coalesce = false, bytes = 4, onAnswered?: (sent: Sent) => void): Sent {
    const sent = this.#record(node, name, coalesce);
    node.life.serf.userEvent(name, payloadOf(sent, bytes), coalesce, () => onAnswered?.(sent));
    return sent;
  }

  /** Lets two members send the same name and payload. They must have the same Lamport time. */
  sendTwins(first: Node, second: Node): Sent {
    const sent = this.#record(first, TWIN_NAME, false);
    sent.copies = 2;
    for (const { life } of [first, second]) life.serf.userEvent(TWIN_NAME, payloadOf(sent, 4), false);
    return sent;
  }

  kill(node: Node, cutsPower = false): void {
    const host = this.host(node);
    const unsavedMs = cutsPower ? UNSYNCED_MS : UNWRITTEN_MS;
    this.#end(node);
    this.ledger.onUnsaved(host.life, (_, atMs) => atMs >= this.nowMs - unsavedMs);
    host.isSaved = false;
    node.crash();
    if (cutsPower) { for (const disk of [host.snapshot, host.positions]) disk.cutPower(this.#random); }
  }

  /** Ends a member in an orderly way. */
  stop(node: Node, done: () => void = () => {}, leaves = false): void {
    const end = () =>
      this.later(0, () => {
        if (!node.running) return;
        node.shutdown();
        this.#end(node);
        done();
      });
    if (leaves) node.life.serf.leave(end);
    else node.life.serf.handOver(end);
  }

  damage(node: Node, damage: Damage): void {
    this.host(node).damage(damage, this.#random);
  }

  /** Sets the wall clock of a host, also while its process runs. */
  setClock(node: Node, skewMs: number): void {
    node.process.wallSkewMs = this.host(node).skewMs = skewMs;
    this.host(node).wasSkewed ||= skewMs !== 0;
    this.ledger.hasTrueClocks &&= skewMs === 0;
  }

  /** Starts a member again, and lets it join `via` as `-retry-join` does. */
  restart(node: Node, via?: Node): void {
    const host = this.host(node);
    const earlier = host.life.member;
    const life = host.begin(this.nowMs);
    node.start();
    if (life.member !== earlier) {
      this.ledger.onNewcomer(life.member, this.#lives, this.#gossipMs);
      life.member.isUnsure ||= this.isFaulty;
    }
    node.life.serf.events.onGap = (gap) => {
      const sender = this.cluster.nodes.find(({ name }) => isWrittenBy(gap.log, name))!;
      this.ledger.onReported(life, sender.name, gap, this.nowMs);
    };
    node.life.serf.events.onLate = (_, count) => this.ledger.onLate(life, count);
    if (via !== undefined) this.join(node, via);
  }

  /** Lets a member join `via` without `-replay`, and repeats that until it succeeds or the process ends. */
  join(node: Node, via: Node): void {
    const { life } = node;
    const { member } = this.host(node).life;
    const attempt = () => {
      if (!node.running || node.life !== life || life.serf.state !== "alive") return;
      const isFirst = this.nowMs - member.joinedMs < FIRST_JOIN_MS && life.serf.events.cluster === 0 &&
        this.#options.standard;
      life.serf.join([via.address], true, ({ contacted }) => {
        if (contacted === 0) this.later(1_000, attempt);
        // A standard member has called while the first join was still being tried.
        else if (isFirst && member.joinedMs < Infinity) this.host(node).onJoined(this.nowMs);
      });
    };
    attempt();
  }

  /**
   * Lets two stopped members found a cluster of their own, which `merge` then joins to the others.
   * @param act sends events on both sides.
   */
  split([first, second]: readonly [Node, Node], act: () => void, merge: () => void): void {
    const { cluster, ledger } = this;
    const { nodes } = cluster;
    const side = [first, second];
    const indexes = (isInside: boolean) =>
      nodes.flatMap((node, i) => side.includes(node) === isInside ? [i] : []);
    cluster.partition([indexes(true), indexes(false)]);
    this.restart(first);
    this.restart(second, first);
    cluster.runFor(2_000);
    const members = side.map((node) => this.host(node).life.member);
    const before = ledger.sent.length;
    for (const member of members) member.joinedMs = Number.MAX_VALUE;
    act();
    for (const sent of ledger.sent.slice(before)) sent.isForeign = members.includes(sent.sender.member);
    cluster.runFor(QUIET_MS);
    for (const member of members) member.old.clear();
    cluster.world.faults.heal();
    merge();
    cluster.runFor(MERGE_MS);
    for (const member of members) member.joinedMs = this.nowMs;
    cluster.runFor(1);
  }

  /** Lets hours or days pass. To save time, all processes are paused for most of them. */
  rest(ms: number): void {
    this.calm();
    for (const { process } of this.cluster.running) process.blockFor(ms);
    this.cluster.runFor(ms + 2 * QUIET_MS);
  }

  /** Ends all faults of the network, and waits until the running members have all events. @returns what they lack. */
  calm(): readonly Breach[] {
    const { cluster, ledger } = this;
    cluster.world.faults.heal();
    cluster.world.faults.setEverywhere({ lossRatio: 0, reorderRatio: 0, duplicateRatio: 0, breakRatio: 0 });
    const isAsked = (life: Life, { sender }: Sent) =>
      this.#options.isStrict || !life.isStandard && !sender.isStandard;
    const lacking = () => ledger.lacking(this.#lives, this.nowMs, isAsked);
    const isWhole = () => cluster.converged() && lacking().length === 0;
    const endMs = this.nowMs + SETTLE_MS;
    // A member can deliver events in the quiet time that a gap has held back. The others then need them too.
    do {
      cluster.runUntil(isWhole, endMs - this.nowMs, 2_000);
      cluster.runFor(QUIET_MS);
    } while (!isWhole() && this.nowMs < endMs);
    this.isFaulty = false;
    return lacking();
  }

  /** Ends a run. @returns its breaches. */
  settle(): readonly Breach[] {
    const { cluster, ledger } = this;
    this.calm();
    // Each member gets a push/pull, which offers it the old events.
    for (const node of cluster.running.slice(1)) cluster.join(cluster.running[0]!, node);
    const lacking = this.calm();
    ledger.checkNewest(this.#lives);
    for (const life of this.#lives) ledger.checkDoubts(life);
    return [...ledger.breaches, ...lacking, ...this.#noise()];
  }

  get #lives(): Life[] {
    return this.cluster.running.map((node) => this.host(node).life);
  }

  /** Gossip can still carry the events that have arrived since this time. */
  get #gossipMs(): number {
    const isBusy = ({ life, process }: Node) => process.blocked || life.serf.sizes.eventQueue > 0;
    return this.nowMs - (this.isFaulty || this.cluster.running.some(isBusy) ? QUEUED_MS : FLIGHT_MS);
  }

  #record(node: Node, name: string, coalesce: boolean): Sent {
    const lTime = node.life.serf.lamportTimes.event;
    return this.ledger.onSent(this.host(node).life, { name, coalesce, atMs: this.nowMs, lTime });
  }

  /** A membership begins with the first push/pull, whoever has called. */
  #noticeJoin(node: Node): void {
    const { member } = this.host(node).life;
    if (member.joinedMs < Infinity || !node.running || node.memberlist.isNew) return;
    this.host(node).onJoined(this.nowMs);
  }

  /** Standard members do not keep the cluster's number. A second number counts as a merge: see event-rules.md. */
  #noticeMerge(node: Node): void {
    if (!node.running) return;
    const host = this.host(node);
    const { cluster } = node.life.serf.events;
    if (cluster !== 0 && cluster < host.cluster) {
      for (const sent of this.ledger.sent) {
        sent.isForeign = true;
      }
    }
    host.cluster = cluster || host.cluster;
  }

  #noise(): Breach[] {
    // For a moment after a rollback, the others take a member for extended.
    return this.cluster.nodes.filter((node) => !this.host(node).wasRolledBack).flatMap(({ name, logger }) =>
      logger.lines.filter((line) => NOISE.test(line)).map((line): Breach => ({
        kind: "noise",
        text: `at ${name}: ${line}`,
      }))
    );
  }

  /** The queue of the handlers survives a restart, with the events that wait to be coalesced. */
  #end(node: Node): void {
    this.#coalescers.get(node)!.deliverNow();
    if (!this.isFaulty) this.ledger.checkDoubts(this.host(node).life);
  }

  #configure(node: Node): SerfLifeOptions {
    const { life, snapshot, positions, skewMs, rejoinsAfterLeave } = this.host(node);
    const { directMembersMax = 32 } = this.#options;
    const onHandled = (event: UserEvent) => this.ledger.onHandled(life, serialOf(event));
    const coalescer = new UserCoalescer(this.cluster.world.clock, onHandled);
    this.#coalescers.set(node, coalescer);
    node.process.wallSkewMs = skewMs;
    return {
      options: {
        userEventBytesMax: 9_216,
        replayOnReturn: false,
        rejoinAfterLeave: rejoinsAfterLeave,
        directMembersMax,
      },
      // With Serf protocol 2, a member cannot tell that it is extended, and follows the old rules.
      memberlist: { compression: false, ...life.isStandard && { delegateProtocol: 2 } },
      storage: snapshot.open(),
      eventStorage: life.isStandard ? undefined : positions.open(),
      onEvent: (event) => {
        if (event.type !== "user") return;
        this.ledger.onDelivered(life, serialOf(event), this.nowMs, event.id?.log);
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
