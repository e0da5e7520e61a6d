/**
 * Handles relayed datagrams: forwards them if this node is the relay, and notices when the relays are not enough.
 *
 * Forwarding multiplies traffic, and a datagram may be forged or replayed. A relay therefore forwards a datagram at
 * most once, only to members in its own list, and at a limited rate.
 */
import { TokenBucket } from "../../base/token_bucket.ts";
import type { SerfEngine } from "../engine.ts";
import { FORWARDED, type LogMessage } from "./log_messages.ts";
import type { Peers } from "./peers.ts";
import { DATAGRAMS_BURST, DATAGRAMS_PER_SECOND, type RelayGroups } from "./relay_groups.ts";
import type { SenderLog } from "./sender_log.ts";

/**
 * For each event, about this many members act as a sample of the cluster. If one of them missed the first copy, others
 * may have missed both, so it gossips the event. Without sampling, a single lost packet among thousands would do that.
 */
const SAMPLED_MEMBERS = 30;

export class RelayReceiver {
  readonly #engine: SerfEngine;
  readonly #peers: Peers;
  readonly #groups: RelayGroups;
  readonly #rate: TokenBucket;
  /** The highest event number that this node was asked to forward, for each log. */
  readonly #highest = new WeakMap<SenderLog, number>();

  constructor(engine: SerfEngine, peers: Peers, groups: RelayGroups) {
    this.#engine = engine;
    this.#peers = peers;
    this.#groups = groups;
    this.#rate = new TokenBucket(DATAGRAMS_BURST, DATAGRAMS_PER_SECOND, engine.clock.nowMs());
  }

  /**
   * Call this after the datagram's events have been validated.
   * @param log and `number` identify the last event.
   * @param isNew true if this node did not have the first event yet.
   * @returns true if this node should gossip the events.
   */
  onDatagram(message: LogMessage, log: SenderLog, number: number, isNew: boolean): boolean {
    const { memberlist, random } = this.#engine;
    this.#groups.onDatagram(message.events);
    if (message.groups !== FORWARDED && number > (this.#highest.get(log) ?? 0)) {
      this.#highest.set(log, number);
      if (!this.#forward(message)) return true;
    }
    return message.isRepeat && isNew && random.uniform() * memberlist.aliveCount < SAMPLED_MEMBERS;
  }

  /** @returns false if some members probably won't get the events. */
  #forward({ from, groups: count, events, isRepeat }: LogMessage): boolean {
    const { clock, memberlist, metrics } = this.#engine;
    const groups = this.#groups;
    // Too few groups would mean too many datagrams. Too many mean that this node's member list is incomplete.
    const isPlausible = 2 * count >= groups.count && count <= 2 * groups.count;
    if (!isPlausible || !this.#rate.has(clock.nowMs()) || !groups.fits(events)) {
      metrics.counter("serf.user_events.relays_refused", 1);
      return false;
    }
    this.#rate.take(1);
    const members = groups.own(count).filter(({ name }) => name !== from);
    this.#peers.sendDatagram(members, { events, groups: FORWARDED, isRepeat });
    return groups.isSupported && !members.some(({ name }) => memberlist.unreached.has(name));
  }
}
