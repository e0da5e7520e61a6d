/** A simulated cluster. Everything that happens to its members is also written to the record of the truth. */
import type { Address } from "../../../lib/base/address.ts";
import { LogLevel } from "../../../lib/base/ports.ts";
import type { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { Timer } from "../../../lib/base/timer_heap.ts";
import { PROFILES } from "../../../lib/memberlist/options.ts";
import { MemberCoalescer } from "../../../lib/serf/events/member_coalescer.ts";
import { SerfCluster } from "../../../lib/sim/serf_cluster.ts";
import type { SerfLife, SerfLifeOptions } from "../../../lib/sim/serf_life.ts";
import type { SimNode } from "../../../lib/sim/sim_node.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { type ChangeKind, TAG, TruthChecker } from "./checker.ts";
import { StoryNetwork } from "./network.ts";
import { type TruthPlan, truthStream } from "./plan.ts";
import { TruthRecord } from "./record.ts";
import { SimList } from "./sim_list.ts";
import type { Trouble } from "./stage.ts";

export type Member = SimNode<SerfLife>;

/** Something that happened to members, for the report of a fault. */
export interface Happening {
  readonly atMs: number;
  readonly text: string;
  readonly names: readonly string[];
}

/** Interval between two attempts to join, and time until a service manager starts an ended agent again. */
const AGAIN_MS = 1_000;
/** Interval between two looks at a leaving member. */
const LOOK_MS = 10;
/** Interval between two comparisons of the member lists with the truth. */
const COMPARED_EVERY_MS = 50;

export class TruthWorld {
  readonly cluster: SerfCluster;
  readonly record: TruthRecord;
  readonly checker: TruthChecker;
  /** Everything that happened, oldest first. */
  readonly happenings: Happening[] = [];
  /** For each fault of the checker: the log of its observer at that time. A member keeps only its last lines. */
  readonly logs: (readonly string[])[] = [];
  readonly #plan: TruthPlan;
  readonly #random: SeededRandom;
  readonly #disks = new Map<Member, SimDisk>();
  // The addresses that members announce instead of their own.
  readonly #announced = new Map<Member, Address>();
  readonly #tags = new Map<Member, string>();
  readonly #lists: ReadonlyMap<Member, SimList>;
  readonly #network: StoryNetwork;
  // Hosts with the name of a member. Their reports are not judged. Bounded: one for each story.
  readonly #twins = new Set<Member>();
  #numbers = 2_000;

  constructor(plan: TruthPlan, logLevel: LogLevel = LogLevel.warn) {
    this.#plan = plan;
    this.#random = truthStream(plan.seed, "world");
    const options = { seed: plan.seed, size: plan.size + plan.spares, logLevel };
    this.cluster = new SerfCluster(
      { ...options, checked: false, traced: false },
      (member) => this.#optionsOf(member),
    );
    const { clock, faults } = this.cluster.world;
    this.#network = new StoryNetwork(faults, () => [...this.cluster.nodes, ...this.#twins]);
    this.#lists = new Map(this.cluster.nodes.map((member) => [member, new SimList(member)]));
    this.record = new TruthRecord(() => clock.nowMs());
    this.checker = new TruthChecker(this.record, [...this.#lists.values()], () => clock.nowMs());
  }

  get nowMs(): number {
    return this.cluster.world.clock.nowMs();
  }

  /** The members through which the others join. They run, except during leaves of half of the cluster. */
  get anchors(): readonly Member[] {
    return this.cluster.nodes.slice(0, this.#plan.anchors);
  }

  later(delayMs: number, action: () => void): void {
    this.cluster.world.clock.arm(new Timer(action), delayMs);
  }

  /** Compares the member lists with the truth until the end of the run. */
  beginComparing(): void {
    this.checker.compare();
    for (const { observer } of this.checker.faults.slice(this.logs.length)) {
      this.logs.push([...this.cluster.named(observer).logger.lines]);
    }
    this.later(COMPARED_EVERY_MS, () => this.beginComparing());
  }

  /** An address that nobody has ever had. */
  freshAddress(): Address {
    return this.cluster.world.address(this.#numbers++);
  }

  note(text: string, ...members: readonly Member[]): void {
    this.happenings.push({ atMs: this.nowMs, text, names: members.map(({ name }) => name) });
  }

  /** Starts a member, which joins through the anchors. */
  start(member: Member, kind: ChangeKind): void {
    this.note(`${member.name} starts at ${member.address}`, member);
    this.#announced.delete(member);
    this.record.became(member.name, "running", member.address, this.#tags.get(member));
    this.checker.onChange(kind, [member.name]);
    this.#network.apply();
    member.start();
    this.#join(member);
  }

  /** Starts a member that announces an address that nobody has. */
  startHidden(member: Member): void {
    const announced = this.freshAddress();
    this.note(`${member.name} starts at ${member.address}, and announces ${announced}`, member);
    this.#announced.set(member, announced);
    this.record.became(member.name, "hidden", announced);
    this.checker.forget([member.name]);
    this.#network.apply();
    member.start();
    this.#join(member);
  }

  crash(member: Member): void {
    this.#end(member, "crashes", () => member.crash());
  }

  /** Ends a member as SIGTERM does: in order, but without a leave. */
  terminate(member: Member): void {
    this.#end(member, "ends without a leave", () => member.shutdown());
  }

  /** Starts the leave of a member. Its process ends afterwards. */
  leave(member: Member): void {
    const { name, address } = member;
    if (!member.running) return this.#stayEnded(member);
    const { life } = member;
    const isHidden = this.record.fateOf(name) === "hidden";
    this.note(`${name} begins to leave`, member);
    this.checker.forget([name]);
    this.record.became(name, isHidden ? "unclear" : "leaving", address);
    const left = this.cluster.leave(member);
    const end = () => {
      if (!member.running || member.life !== life) return;
      if (!left.done) return this.later(LOOK_MS, end);
      member.shutdown();
      this.note(`${name} has left`, member);
      if (isHidden) return;
      this.record.became(name, "left", address);
      this.checker.onChange("leave", [name]);
    };
    this.later(LOOK_MS, end);
  }

  /** An operator declares on another member that this one has left. A running member must refute that. */
  forceLeave(by: Member, member: Member): void {
    this.note(`force-leave of ${member.name} on ${by.name}`, member);
    this.record.became(member.name, member.running ? "running" : "forced", member.address);
    by.life.serf.forceLeave(member.name, false, () => {});
  }

  /**
   * Starts another host with the name of `member`. The members must keep `member`.
   * @returns a function that ends the other host, if it still runs.
   */
  startTwin(member: Member): () => void {
    const twin = this.cluster.twinOf(member, this.freshAddress());
    this.note(`a twin of ${member.name} starts at ${twin.address}`, member);
    this.#twins.add(twin);
    this.#network.apply();
    twin.start();
    this.#join(twin);
    return () => {
      this.note(`the twin of ${member.name} ${twin.running ? "ends" : "has ended"}`, member);
      if (twin.running) twin.crash();
    };
  }

  retag(member: Member): void {
    const tag = `v${this.#numbers++}`;
    this.note(`${member.name} gets the tag ${tag}`, member);
    this.#tags.set(member, tag);
    if (!member.running) return;
    this.record.became(member.name, "running", member.address, tag);
    this.checker.onChange("new tags", [member.name]);
    member.life.setTags({ [TAG]: tag });
  }

  disturb(group: readonly Member[], trouble: Trouble): () => void {
    const names = group.map(({ name }) => name);
    const { kind, durationMs: _, ...details } = trouble;
    const text = [kind, ...Object.values(details), names.join(", ")].join(" ");
    this.note(`begin: ${text}`, ...group);
    this.checker.forget(names);
    const ends = [this.#cause(group, trouble), this.record.disturb(kind, names)];
    return () => {
      this.note(`end: ${text}`, ...group);
      for (const end of ends) end();
      if (kind !== "loss") this.checker.onChange(kind, names);
    };
  }

  #cause(group: readonly Member[], trouble: Trouble): () => void {
    const first = group[0]!;
    const network = this.#network;
    if (trouble.kind === "loss") return network.lose(first, trouble.ratio);
    if (trouble.kind === "cut") {
      return trouble.direction === undefined
        ? network.cut(group)
        : network.cutOneWay(first, trouble.direction);
    }
    first.process.blockFor(trouble.durationMs);
    return () => {};
  }

  #end(member: Member, how: string, end: () => void): void {
    if (!member.running) return this.#stayEnded(member);
    const { name, address } = member;
    const isLeaving = member.life.serf.state !== "alive";
    end();
    this.note(`${name} ${how}`, member);
    this.record.became(name, isLeaving ? "unclear" : "crashed", address);
    if (isLeaving) this.checker.forget([name]);
    else this.checker.onChange("crash", [name]);
  }

  /** The member has ended itself. The new entry in the record keeps the service manager from starting it again. */
  #stayEnded({ name, address }: Member): void {
    this.record.became(name, "crashed", address);
  }

  /** A member has ended itself, because the others gave its name to another address. */
  #onQuit(member: Member): void {
    const { name } = member;
    this.checker.fail(name, name, { harm: "quit", text: "ends itself" });
    this.later(0, () => {
      if (!member.running) return;
      const isStaying = this.record.fateOf(name) === "running";
      this.crash(member);
      const { length } = this.record.phasesOf(name);
      // The service manager starts it again, unless its story does something else.
      this.later(AGAIN_MS, () => {
        if (isStaying && this.record.phasesOf(name).length === length) this.start(member, "restart");
      });
    });
  }

  /** Joins through one or two anchors, again and again until one answers. */
  #join(member: Member): void {
    const { life } = member;
    // A leaving member has an old list. Nobody joins through it on purpose.
    const via = this.anchors.filter((anchor) =>
      anchor !== member && this.#network.isSameSide(anchor, member) &&
      this.record.fateOf(anchor.name) === "running"
    );
    const first = this.#random.below(Math.max(1, via.length));
    const addresses = via.slice(first, first + 2).map(({ address }) => address);
    life.serf.join(addresses, false, ({ contacted }) => {
      if (contacted > 0) return;
      this.later(AGAIN_MS, () => {
        if (member.running && member.life === life && life.serf.state === "alive") this.#join(member);
      });
    });
  }

  #optionsOf(member: Member): SerfLifeOptions {
    const memberlist = { ...PROFILES[this.#plan.profile], compression: false };
    if (this.#twins.has(member)) {
      const end = () => member.running && member.crash();
      return { memberlist, onQuit: () => this.later(0, end) };
    }
    const { name } = member;
    const tag = this.#tags.get(member);
    this.checker.followHandlers(this.#lists.get(member)!);
    const coalescer = new MemberCoalescer(
      member.process,
      (event) => this.checker.onCall(name, event),
    );
    return {
      memberlist,
      options: { tags: new Map(tag === undefined ? [] : [[TAG, tag]]) },
      advertise: this.#announced.get(member),
      storage: this.#plan.snapshots ? this.#diskOf(member).open() : undefined,
      onEvent: (event) => {
        if (event.type === "user" || event.type === "query") return;
        this.checker.onEvent(name, event);
        coalescer.onEvent(event);
      },
      onQuit: () => this.#onQuit(member),
    };
  }

  #diskOf(member: Member): SimDisk {
    const disk = this.#disks.get(member) ?? new SimDisk();
    this.#disks.set(member, disk);
    return disk;
  }
}
