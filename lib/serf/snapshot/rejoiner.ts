/** Rejoins the cluster after a restart by contacting the members listed in the snapshot. See protocol.md D.11. */
import { type Address, sameIp } from "../../base/address.ts";
import { LogLevel } from "../../base/ports.ts";
import { shuffle } from "../../base/sampling.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { PingTarget } from "../../memberlist/ping/stream_ping.ts";
import type { SerfEngine } from "../engine.ts";
import { MemberStatus } from "../members/member.ts";

/** Maximum number of additional members to contact after the first successful join. */
const FURTHER_ATTEMPTS_MAX = 3;
/** How long to wait for a join attempt before starting another attempt in parallel. */
const NEXT_ATTEMPT_MS = 1_000;
/** Maximum number of concurrent attempts. An unresponsive host can block an attempt for up to 30 s. */
const PARALLEL_MAX = 10;

type Previous = [name: string, address: Address];
/** Joins the cluster through `member`. Fails if a node with a different name answers. Calls `done` once. */
export type JoinMember = (member: PingTarget, done: (isJoined: boolean) => void) => void;

/**
 * Contacts the members in the snapshot until one answers with the expected name:
 * ```
 * idle --start--> trying --(one answers)--> merging --(out of attempts, or all members known)--> done
 *                 trying --(no more members)--> done                                     any --stop--> done
 * ```
 * Members are tried in random order, to spread the load when many nodes restart together. Every host is tried once
 * before any host is tried again. Otherwise, hundreds of forged members on one host could delay the rejoin.
 *
 * The `merging` state is needed because nodes that all restart together can form several separate clusters. In this
 * state, the node contacts a few more snapshot members that are still missing from the member list.
 */
export class Rejoiner {
  readonly #engine: SerfEngine;
  readonly #listed: ReadonlyMap<string, Address>;
  // The snapshot members that have not been tried yet. Each member appears at most once.
  #previous: Previous[];
  readonly #join: JoinMember;
  #isStopped = false;
  #hasJoined = false;
  #onSettled: () => void = () => {};
  #remembered: readonly PingTarget[] = [];
  #attemptsLeft = Infinity;
  /** Number of attempts in progress. At most {@linkcode PARALLEL_MAX}. */
  #running = 0;
  readonly #timer = new Timer(() => {
    if (this.#running < PARALLEL_MAX) this.#tryNext();
  });

  /** @param listed the live members in the snapshot. A member that is later removed from this map is not contacted. */
  constructor(engine: SerfEngine, listed: ReadonlyMap<string, Address>, join: JoinMember) {
    this.#engine = engine;
    this.#listed = listed;
    this.#previous = [...listed];
    this.#join = join;
  }

  /** The members listed in the snapshot, excluding the local node. Empty until {@linkcode start} is called. */
  get remembered(): readonly PingTarget[] {
    return this.#remembered;
  }

  /**
   * Starts contacting the members in the snapshot.
   * @param onSettled called after each successful join, and when no attempts remain.
   * @returns false if the snapshot lists no members other than the local node.
   */
  start(onSettled: () => void = () => {}): boolean {
    if (this.#previous.length === 0) {
      onSettled();
      return false;
    }
    this.#onSettled = onSettled;
    const { localName, table } = this.#engine;
    const self = table.get(localName);
    // Match by address as well as by name, because this node may have been renamed since the snapshot was written.
    const isSelf = ([name, { ip, port }]: Previous) =>
      name === localName || self !== undefined && port === self.port && sameIp(ip, self.ip);
    this.#previous = latestOfEachAddress(this.#previous.filter((previous) => !isSelf(previous)));
    const hasOthers = this.#previous.length > 0;
    shuffle(this.#previous, this.#engine.random);
    this.#previous = oneOfEachHostLast(this.#previous);
    this.#remembered = this.#previous.map(([name, address]) => ({ name, address }));
    this.#tryNext();
    return hasOthers;
  }

  /** Stops trying to rejoin. Nothing is logged after this. */
  stop(): void {
    this.#isStopped = true;
    this.#engine.clock.disarm(this.#timer);
  }

  #tryNext(): void {
    if (this.#isStopped) return;
    const { clock, logger, table } = this.#engine;
    const next = this.#attemptsLeft > 0 ? this.#takeUnknown() : undefined;
    if (next === undefined) {
      clock.disarm(this.#timer);
      // Warn only if this node is still alone. A peer may have contacted this node even though every attempt failed.
      const isAlone = table.count(MemberStatus.alive) <= 1;
      if (!this.#hasJoined && this.#running === 0 && isAlone) {
        logger.log(LogLevel.warn, "serf: Failed to re-join any previously known node");
      }
      if (this.#running === 0) this.#onSettled();
      return;
    }
    this.#attemptsLeft--;
    this.#running++;
    clock.arm(this.#timer, NEXT_ATTEMPT_MS);
    const [name, address] = next;
    logger.log(LogLevel.info, `serf: Attempting re-join to previously known node: ${name}: ${address}`);
    this.#join({ name, address }, (isJoined) => {
      if (this.#isStopped) return;
      this.#running--;
      if (isJoined) {
        logger.log(LogLevel.info, `serf: Re-joined to previously known node: ${name}: ${address}`);
        if (!this.#hasJoined) this.#attemptsLeft = FURTHER_ATTEMPTS_MAX;
        this.#hasJoined = true;
        this.#onSettled();
      }
      this.#tryNext();
    });
  }

  #takeUnknown(): Previous | undefined {
    for (let next = this.#previous.pop(); next !== undefined; next = this.#previous.pop()) {
      if (this.#listed.has(next[0]) && this.#engine.table.get(next[0]) === undefined) return next;
    }
    return undefined;
  }
}

/** Deduplicates members by address. The member that joined last wins, because it has taken over the address. */
function latestOfEachAddress(members: readonly Previous[]): Previous[] {
  return [...new Map(members.map((member) => [`${member[1]}`, member])).values()];
}

/**
 * Moves one member per host to the end of the list. The caller takes members from the end, so every host is tried once
 * before any host is tried again.
 */
function oneOfEachHostLast(members: readonly Previous[]): Previous[] {
  const byHost = new Map(members.map((member) => [member[1].host, member]));
  const first = new Set(byHost.values());
  return [...members.filter((member) => !first.has(member)), ...first];
}
