/** Decides which `start_join` addresses to retry when an agent has no live peers. See interfaces.md 2.13. */
import type { Agent } from "../../agent/agent.ts";
import type { Contact } from "../../agent/contact.ts";
import { literalJoinAddress } from "../../agent/resolver.ts";
import type { Address } from "../../base/address.ts";
import type { Random } from "../../base/ports.ts";
import { sampleInto } from "../../base/sampling.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { MemberRecord } from "../../serf/members/member_table.ts";

/** The number of names that one attempt tries at an address that no member has advertised. */
const GUESSES_MAX = 3;

/** An IP address of `start_join`. */
interface Seed {
  readonly address: Address;
  /** The latest member that has advertised the address. It outlasts the member's entry in the list. */
  name: string | undefined;
}

/**
 * The operator keeps host names up to date, so any agent there is joined. An IP address of `start_join`
 * was only meant for the start, and another cluster may have it by now. So it is joined only under the name that was there.
 */
export class StartJoins {
  readonly #agent: Agent;
  readonly #random: Random;
  readonly #hosts: string[] = [];
  readonly #seeds: Seed[] = [];

  /** Call this after the join at the start. */
  constructor(agent: Agent, random: Random) {
    const { retryJoin, startJoin } = agent.config;
    this.#agent = agent;
    this.#random = random;
    for (const text of new Set(startJoin).difference(new Set(retryJoin))) {
      const address = literalJoinAddress(text, agent.transport.bound.port);
      if (address === undefined) this.#hosts.push(text);
      else this.#seeds.push({ address, name: undefined });
    }
    if (this.#seeds.length === 0) return;
    for (const { name } of agent.members()) this.#noteName(name);
    agent.onEvent((event) => {
      if (event.type === "user" || event.type === "query") return;
      for (const { name } of event.members) this.#noteName(name);
    });
  }

  /** What the next attempt contacts. */
  contacts(): Contact[] {
    const named = this.#seeds.flatMap((seed) =>
      this.#namesAt(seed).map((name) => ({ name, address: seed.address }))
    );
    return [...this.#hosts, ...named];
  }

  #noteName(name: string): void {
    const member = this.#agent.serf.member(name);
    for (const seed of this.#seeds) {
      if (member === undefined || !member.address.equals(seed.address)) continue;
      // The failure of a member can become known after the join of its successor.
      if (member.status === MemberStatus.alive || seed.name === undefined) seed.name = name;
    }
  }

  /** A forwarded port, a load balancer or a second interface is in no member's entry. Any member can be behind it. */
  #namesAt({ name }: Seed): string[] {
    if (name !== undefined) return [name];
    const { serf } = this.#agent;
    const members: MemberRecord[] = [];
    const isOther = (member: MemberRecord) => member.name !== serf.localMember().name;
    sampleInto([...serf.members()], GUESSES_MAX, this.#random, isOther, members);
    return members.map((member) => member.name);
  }
}
