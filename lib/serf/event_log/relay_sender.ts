/**
 * Sends this node's events to one relay in each group (relay_groups.ts). Every event is sent twice, through different
 * relays. The second copy travels with the next events, or by itself after half a gossip interval.
 *
 * Consecutive datagrams alternate between two sets of relays. For example, events 1 to 4 take five datagrams:
 * ```
 * first set     1      2 3      4 (repeat)
 * second set      1 2      3 4
 * ```
 * Each set thus carries every event, in order. A slow or dead relay leaves no gap that members would have to fetch.
 */
import { Timer } from "../../base/timer_heap.ts";
import { NodeStatus } from "../../memberlist/state/node_state.ts";
import type { SerfEngine } from "../engine.ts";
import { MemberStatus } from "../members/member.ts";
import type { MemberRecord } from "../members/member_table.ts";
import { FORWARDED } from "./log_messages.ts";
import type { Peers } from "./peers.ts";
import type { RelayGroups } from "./relay_groups.ts";
import type { LoggedEvent } from "./sender_log.ts";

/**
 * A second copy is marked as a repeat if it leaves at least this many gossip intervals after the first. Any sooner, it
 * might simply overtake the first copy.
 */
const OVERTAKING_INTERVALS = 0.1;

export class RelaySender {
  readonly #engine: SerfEngine;
  readonly #peers: Peers;
  readonly #groups: RelayGroups;
  readonly #timer = new Timer(() => this.#send(this.#sentOnce.splice(0), true));
  // Each of these two lists fits in a packet.
  #unsent: LoggedEvent[] = [];
  #sentOnce: LoggedEvent[] = [];
  /** The position of the first relay in each group. It changes after each pause, which spreads the work. */
  #position = 0;
  #datagrams = 0;
  #flushedMs = 0;

  constructor(engine: SerfEngine, peers: Peers, groups: RelayGroups) {
    this.#engine = engine;
    this.#peers = peers;
    this.#groups = groups;
  }

  /** Queues an event until the next {@linkcode flush}. The event must fit in a packet. */
  add(event: LoggedEvent): void {
    if (!this.#groups.fits([...this.#unsent, event])) this.flush();
    this.#unsent.push(event);
  }

  flush(): void {
    if (this.#unsent.length === 0) return;
    const { clock, memberlist, options, random } = this.#engine;
    if (this.#sentOnce.length === 0) this.#position = random.below(memberlist.aliveCount + 1);
    const both = [...this.#sentOnce, ...this.#unsent];
    const isRepeat = this.#sentOnce.length > 0 &&
      clock.nowMs() - this.#flushedMs >= OVERTAKING_INTERVALS * options.memberlist.gossipIntervalMs;
    if (this.#groups.fits(both)) this.#send(both, isRepeat);
    else {
      this.#send(this.#sentOnce, isRepeat);
      this.#send(this.#unsent, false);
    }
    this.#flushedMs = clock.nowMs();
    this.#sentOnce = this.#unsent;
    this.#unsent = [];
    clock.arm(this.#timer, options.memberlist.gossipIntervalMs / 2);
  }

  /** Sends the remaining copies immediately. */
  stop(): void {
    this.flush();
    this.#engine.clock.disarm(this.#timer);
    this.#send(this.#sentOnce.splice(0), false);
  }

  #send(logged: readonly LoggedEvent[], isRepeat: boolean): void {
    if (logged.length === 0) return;
    const nowMs = this.#engine.clock.nowMs();
    const events = logged.map(({ atMs, message }) => ({ ageMs: nowMs - atMs, message }));
    const groups = this.#groups.count;
    const isSecondSet = this.#datagrams++ % 2 === 1;
    const relays = this.#groups.split(groups).flatMap((group) => this.#relayOf(group, isSecondSet) ?? []);
    this.#groups.onDatagram(events);
    this.#peers.sendDatagram(relays, { events, groups, isRepeat });
    // The relays may not have heard of these members yet.
    const newcomers = this.#groups.newcomers.flatMap((name) => this.#peers.get(name) ?? []);
    this.#peers.sendDatagram(newcomers, { events, groups: FORWARDED });
  }

  /** Avoids suspected and leaving members. The two relays are far apart in the group, because neighbors may share a rack. */
  #relayOf(group: readonly MemberRecord[], isSecondSet: boolean): MemberRecord | undefined {
    const first = this.#position + (isSecondSet ? Math.floor(group.length / 2) : 0);
    for (let i = 0; i < group.length; i++) {
      const member = group[(first + i) % group.length]!;
      if (member.status !== MemberStatus.alive) continue;
      if (this.#engine.memberlist.liveNode(member.name)?.status === NodeStatus.alive) return member;
    }
    return group[0];
  }
}
