/** Decides which `start_join` addresses to retry when an agent has no live peers. See joining.md. */
import type { Agent } from "../../agent/agent.ts";
import type { Contact } from "../../agent/contact.ts";
import type { Fallbacks } from "../../agent/join/join_loop.ts";
import { literalJoinAddress } from "../../agent/resolver.ts";
import type { Address } from "../../base/address.ts";
import { setNewest } from "../../base/newest_entries.ts";
import { LogLevel, type Random } from "../../base/ports.ts";
import { sampleInto } from "../../base/sampling.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { MemberRecord } from "../../serf/members/member_table.ts";

/** The number of names that one attempt tries at an address that no member has advertised. */
const GUESSES_MAX = 3;
/** Maximum number of entries in `#sightings`. */
const SIGHTINGS_MAX = 4_096;

/** Where a member was last seen. This record outlives the member's entry in the member list. */
interface Sighting {
  readonly name: string;
  readonly address: Address;
  hasLeft: boolean;
}

/** An IP address in `start_join`. */
interface Seed {
  readonly address: Address;
  /** The latest member to advertise the address. */
  member?: Sighting;
}

/**
 * `start_join` was only meant for startup, and its addresses may belong to another cluster by now. Retries therefore
 * have two limits:
 * - An IP address is joined only if the member that was there answers. A host name accepts any agent, because the
 *   operator keeps host names up to date.
 * - Without a key or label, the address of a member that was forced out is skipped until the member returns by itself.
 *   The join loop skips a member that left by itself in any case.
 */
export class StartJoins implements Fallbacks {
  readonly #agent: Agent;
  readonly #random: Random;
  readonly #hosts: string[] = [];
  readonly #seeds: Seed[] = [];
  /** The members that a host name might resolve to, by name. The member that joined most recently comes last. */
  readonly #sightings = new Map<string, Sighting>();
  readonly #logged = new WeakSet<Sighting>();

  /** Call this after the initial join. */
  constructor(agent: Agent, random: Random) {
    const { serf, config: { retryJoin, startJoin } } = agent;
    this.#agent = agent;
    this.#random = random;
    for (const text of new Set(startJoin).difference(new Set(retryJoin))) {
      const address = literalJoinAddress(text, agent.transport.bound.port);
      if (address === undefined) this.#hosts.push(text);
      else this.#seeds.push({ address });
    }
    for (const { name, status } of serf.members()) this.#onStatus(name, status);
    // The agent's coalesced events would arrive after the first retry.
    serf.onMemberStatus = (name, status) => this.#onStatus(name, status);
  }

  contacts(): Contact[] {
    const named = this.#seeds.flatMap((seed) =>
      this.#namesAt(seed).map((name) => ({ name, address: seed.address }))
    );
    return [...this.#hosts, ...named];
  }

  isWanted(address: Address): boolean {
    const member = [...this.#sightings.values()].findLast((each) => each.address.equals(address));
    return member === undefined || this.#admit(member);
  }

  #onStatus(name: string, status: MemberStatus): void {
    const hasLeft = status === MemberStatus.left;
    for (const known of [this.#sightings.get(name), ...this.#seeds.map(({ member }) => member)]) {
      if (known?.name === name) known.hasLeft = hasLeft;
    }
    const address = this.#agent.serf.member(name)?.address;
    if (address === undefined) return;
    const sighting = { name, address, hasLeft };
    // Only a live member takes over an address, because a departure can be reported after the successor has joined.
    const isAlive = status === MemberStatus.alive;
    for (const seed of this.#seeds) {
      if (seed.address.equals(address) && (isAlive || seed.member === undefined)) seed.member = sighting;
    }
    if (this.#hosts.length > 0 && (isAlive || !this.#sightings.has(name))) {
      setNewest(this.#sightings, name, sighting, SIGHTINGS_MAX);
    }
  }

  #namesAt({ member }: Seed): string[] {
    if (member !== undefined) return this.#admit(member) ? [member.name] : [];
    // No member advertises a forwarded port, a load balancer or a second interface, so any member could be behind it.
    const { serf } = this.#agent;
    const guesses: MemberRecord[] = [];
    const isCandidate = ({ name, status, address }: MemberRecord) =>
      name !== serf.localMember().name &&
      (status !== MemberStatus.left || serf.memberlist.hasKeyOrLabel && !serf.departures.at(address));
    sampleInto([...serf.members()], GUESSES_MAX, this.#random, isCandidate, guesses);
    return guesses.map(({ name }) => name);
  }

  /** Returns true if the member's address may be retried. Otherwise, logs the reason once. */
  #admit(member: Sighting): boolean {
    const { serf, logger } = this.#agent;
    if (!member.hasLeft || serf.memberlist.hasKeyOrLabel || serf.departures.at(member.address)) return true;
    if (this.#logged.has(member)) return false;
    this.#logged.add(member);
    logger.log(
      LogLevel.info,
      `agent: Not retrying ${member.address} from start_join (-join), because ${member.name} was removed from the cluster. ` +
        "To keep trying such an address, use retry_join (-retry-join)",
    );
    return false;
  }
}
