/** User events, queries and tag changes during a run, and the checks that they arrive. */
import { AssertionError } from "../../lib/base/assert.ts";
import type { SeededRandom } from "../../lib/base/seeded_random.ts";
import type { QueryEvent, UserEvent } from "../../lib/serf/events.ts";
import { QUERY_DEFAULTS } from "../../lib/serf/queries/query_sender.ts";
import { latestTime } from "./latest_time.ts";
import type { CampaignWorld, Member } from "./world.ts";

/** One of this number of events and queries is too long for a packet. */
const LONG_EVERY = 16;
/** The payload of such a message, in bytes. */
const LONG_BYTES = 3_000;

/** A user event that `member` lacks, although another running member has it. */
export interface Missing {
  readonly member: Member;
  readonly event: UserEvent;
  /** True if the event was sent before the member last started. */
  readonly isReplay: boolean;
}

/** Sends events and queries and changes tags until {@linkcode end}. */
export class Workload {
  readonly #world: CampaignWorld;
  readonly #random: SeededRandom;
  /** When each event was sent, by name. */
  readonly #sentMs = new Map<string, number>();
  #events = 0;
  #queries = 0;
  #isEnded = false;

  constructor(world: CampaignWorld) {
    this.#world = world;
    this.#random = world.random("workload");
    world.onQuery = (member, query) => this.#answer(member, query);
  }

  /** @param meanGapMs average time between two actions. */
  begin(meanGapMs: number): void {
    const next = () => {
      if (this.#isEnded) return;
      const die = this.#random.below(10);
      const member = this.#world.pick(this.#random, this.#world.staying);
      if (member !== undefined) {
        if (die < 5) this.#sendBurst(member);
        else if (die < 8) this.ask(member);
        else this.#changeTags(member);
      }
      this.#world.later(-Math.log(1 - this.#random.uniform()) * meanGapMs, next);
    };
    this.#world.later(0, next);
  }

  end(): void {
    this.#isEnded = true;
  }

  /** Sends one user event. One of {@linkcode LONG_EVERY} is too long for a packet. */
  send(member: Member): void {
    const shortBytes = this.#random.below(4) * this.#random.below(40);
    const isLong = this.#events % LONG_EVERY === LONG_EVERY - 1;
    const payload = new Uint8Array(isLong ? LONG_BYTES : shortBytes);
    this.#random.fill(payload.subarray(0, shortBytes));
    this.#world.count("user event");
    const name = `e${this.#events++}`;
    this.#sentMs.set(name, this.#world.cluster.world.clock.nowMs());
    member.life.serf.userEvent(name, payload, this.#random.below(2) === 0);
  }

  /** Sends one query. Each member must acknowledge and answer it at most once. */
  ask(member: Member): void {
    const random = this.#random;
    const name = `q${this.#queries++}`;
    const acked = new Set<string>();
    const answered = new Set<string>();
    const record = (senders: Set<string>, from: string, what: string) => {
      this.#world.count(`query ${what}`);
      if (senders.has(from)) {
        throw new AssertionError(`${member.name} got two ${what}s from ${from} to ${name}`);
      }
      senders.add(from);
    };
    let isDone = false;
    const sink = {
      onAck: (from: string) => record(acked, from, "ack"),
      onResponse: (from: string) => record(answered, from, "answer"),
      onDone: () => {
        if (isDone) throw new AssertionError(`${name} ended twice`);
        isDone = true;
      },
    };
    const some = this.#world.cluster.nodes.slice(0, 1 + random.below(this.#world.plan.size));
    const params = {
      ...QUERY_DEFAULTS,
      filterNodes: random.below(4) === 0 ? some.map((node) => node.name) : [],
      requestAck: random.below(2) === 0,
      relayFactor: random.below(3),
    };
    this.#world.count("query");
    const shortBytes = random.below(30);
    const isLong = this.#queries % LONG_EVERY === 0;
    member.life.serf.query(name, new Uint8Array(isLong ? LONG_BYTES : shortBytes), params, sink);
  }

  /**
   * Finds user events that one running member has and others lack. Push/pulls must deliver them after some time.
   *
   * Only events that most members accept are required. After a restart, a member ignores the events that it received
   * before. After a join that ignores old events, it ignores those too.
   */
  missing(): Missing[] {
    const { cluster, plan, staying } = this.#world;
    const held = new Map<string, UserEvent>();
    let clock = 0n;
    for (const { life } of cluster.running) {
      clock = latestTime(clock, life.serf.lamportTimes.event);
      for (const event of life.userEvents) held.set(identityOf(event), event);
    }
    const windowStart = clock - BigInt(plan.serf.eventBuffer ?? 512);
    const isWantedBy = (member: Member, { lTime }: UserEvent) => {
      const { startEventTime, ignoresOld, ignoredTime } = this.#world.recordOf(member);
      return !ignoresOld && lTime > startEventTime && lTime > ignoredTime;
    };
    const due = [...held].filter(([, event]) =>
      event.lTime >= windowStart &&
      2 * staying.filter((member) => isWantedBy(member, event)).length > staying.length
    );
    return staying.flatMap((member) => {
      const has = new Set(member.life.userEvents.map(identityOf));
      const { startMs } = this.#world.recordOf(member);
      return due.filter(([identity, event]) => isWantedBy(member, event) && !has.has(identity))
        .map(([, event]) => ({
          member,
          event,
          isReplay: (this.#sentMs.get(event.name) ?? Infinity) < startMs,
        }));
    });
  }

  #sendBurst(member: Member): void {
    const count = this.#random.below(8) === 0 ? 2 + this.#random.below(20) : 1;
    for (let i = 0; i < count; i++) this.send(member);
  }

  #changeTags(member: Member): void {
    this.#world.count("tags");
    const value = String(this.#random.below(1000));
    member.life.setTags({ life: `${member.lives}`, value });
  }

  #answer(member: Member, query: QueryEvent): void {
    const { life } = member;
    const delayMs = this.#random.below(3) * this.#random.below(1000);
    if (this.#random.below(10) === 0) return;
    this.#world.later(delayMs, () => {
      if (!member.running || member.life !== life || member.process.blocked) return;
      if (member.process.nowMs() >= query.deadlineMs) return;
      query.respond(new Uint8Array(this.#random.below(50)));
    });
  }
}

const IDENTITIES = new WeakMap<UserEvent, string>();

function identityOf(event: UserEvent): string {
  let identity = IDENTITIES.get(event);
  if (identity === undefined) {
    identity = `${event.lTime} ${event.name} ${event.payload?.join() ?? ""}`;
    IDENTITIES.set(event, identity);
  }
  return identity;
}
