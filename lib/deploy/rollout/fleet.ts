/** What a leader knows about the members now: their last answers, and what gossip says. */
import type { Clock } from "../../base/ports.ts";
import { tagsOf } from "../../base/service_copy.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { MemberRecord } from "../../serf/members/member_table.ts";
import type { Tags } from "../../services/check_spec.ts";
import { type HostFacts, type Lease, NO_STAMP, PLAN } from "../calls.ts";
import { hasLeft, type Roster } from "../cluster.ts";
import type { PeerCalls } from "../peer_calls.ts";
import type { HostPhase, Outlook, ServiceState, TargetState } from "./next_step.ts";
import { amountOf, type Settings } from "./request.ts";

/** An answer that gossip contradicts is renewed at most this often, and only so many at a time. */
const REFRESH_MS = 1_000;
const REFRESHED_MAX = 16;

export interface FleetParts {
  readonly roster: Roster;
  readonly calls: Pick<PeerCalls, "ask" | "askEach">;
  readonly clock: Clock;
}

/** The decoded metadata of a live member. */
type Gossip = Pick<MemberRecord, "tags" | "copies">;
const GONE: Gossip = { tags: new Map(), copies: [] };

export class Fleet {
  /** The last answer of each member. */
  readonly facts = new Map<string, HostFacts>();
  readonly #parts: FleetParts;
  readonly #settings: Settings;
  /** When each member was last asked, and when it was asked for the answer that counts. Answers can overtake. */
  readonly #askedMs = new Map<string, number>();
  readonly #answeredMs = new Map<string, number>();
  readonly #decoded = new WeakMap<MemberRecord, Gossip>();
  /** For each service, the highest numbers of healthy hosts and of all hosts during the roll-out. */
  readonly #peaks = new Map<string, { healthy: number; offering: number }>();
  /** An agent of version 1.3.0 tells only what it would drain at the moment. These are all that it has told. */
  readonly #drained = new Map<string, readonly string[]>();

  constructor(parts: FleetParts, settings: Settings) {
    this.#parts = parts;
    this.#settings = settings;
  }

  async ask(member: string, lease?: Lease, stamp: number = NO_STAMP): Promise<HostFacts | undefined> {
    const { calls, clock } = this.#parts;
    const { name, version } = this.#settings;
    const askedMs = clock.nowMs();
    this.#askedMs.set(member, askedMs);
    const facts = await calls.ask(member, PLAN, { name, version, stamp, ...lease && { lease } });
    if (facts === undefined || askedMs < (this.#answeredMs.get(member) ?? -Infinity)) return facts;
    this.#answeredMs.set(member, askedMs);
    this.facts.set(member, facts);
    this.#drained.set(member, facts.drains ?? [...new Set([...this.drainsOf(member), ...facts.drained])]);
    return facts;
  }

  /** Asks those of these members again that gossip contradicts. */
  refresh(members: readonly string[]): void {
    const askedMs = (member: string) => this.#askedMs.get(member) ?? -Infinity;
    const dueMs = this.#parts.clock.nowMs() - REFRESH_MS;
    const doubtful = members.filter((member) => askedMs(member) <= dueMs && this.#isDoubtful(member));
    for (const member of doubtful.sort((a, b) => askedMs(a) - askedMs(b)).slice(0, REFRESHED_MAX)) {
      void this.ask(member);
    }
  }

  /** The tags by which a member is selected. Those of a check count while it fails. */
  tagsOf({ name, tags, copies = [] }: MemberRecord): Tags {
    const told = this.facts.get(name)?.tags;
    const repaired = copies.map((copy) =>
      copy.state === "failing" ? { ...copy, state: "passing" as const } : copy
    );
    return new Map([...tags, ...told === undefined ? tagsOf(repaired) : Object.entries(told)]);
  }

  drainsOf(member: string): readonly string[] {
    return this.#drained.get(member) ?? [];
  }

  checksOf(member: string): readonly string[] {
    const copies = () => this.#parts.roster.member(member)?.copies ?? [];
    return this.facts.get(member)?.checks ?? copies().map(({ service }) => service);
  }

  /** The tags that the member has by its own word, and that this agent does not see. */
  unseenTags(member: string): string[] {
    const { tags } = this.#gossipOf(member);
    return this.facts.get(member)?.drained.filter((tag) => !tags.has(tag)) ?? [];
  }

  /** Why a finished host is no longer well; "" if it is. */
  relapseOf(member: string): string {
    const facts = this.facts.get(member);
    const checks = this.checksOf(member);
    if (checks.length > 0 && this.#parts.roster.member(member)?.status === MemberStatus.failed) {
      return "its agent has failed";
    }
    const isExcused = facts?.busy.some((service) => checks.includes(service));
    return facts?.isFailing && !isExcused ? facts.failure || "a check fails" : "";
  }

  targetState(name: string, phase: HostPhase = "pending", isFirst = false): TargetState {
    const { roster } = this.#parts;
    const { skipCurrent, version } = this.#settings;
    const facts = this.facts.get(name);
    const { tags } = this.#gossipOf(name);
    const isCurrent = skipCurrent && facts?.current === version && !facts.isFailing;
    return {
      ...{ name, phase, isFirst },
      isLast: name === roster.localMember().name && facts?.restarts === true,
      isFailing: facts?.isFailing === true && this.#seemsFailing(name),
      skip: hasLeft(roster.member(name)) || facts?.isLeaving ? "left" : isCurrent ? "current" : undefined,
      loses: this.#guardedOf(name).filter((service) => tags.has(service) || facts?.drained.includes(service)),
    };
  }

  /** The state before the first host starts. */
  outlook(names: readonly string[], batch: number): Outlook {
    const targets = names.map((name) => this.targetState(name));
    return { targets, services: this.serviceStates(targets, batch), batch };
  }

  /** The services that the targets give up. */
  serviceStates(targets: readonly TargetState[], batch: number): Map<string, ServiceState> {
    const atWork = new Set(
      targets.filter(({ phase }) => phase === "working" || phase === "unknown").map(({ name }) => name),
    );
    const begun = new Set(targets.filter(({ phase }) => phase !== "pending").map(({ name }) => name));
    const members = this.#parts.roster.members().map(({ name }) => name);
    const services = new Set(targets.flatMap(({ name }) => this.#guardedOf(name)));
    return new Map(Array.from(services, (service) => {
      const isOut = (member: string) =>
        atWork.has(member) && this.#guardedOf(member).includes(service) ||
        this.facts.get(member)?.held.includes(service);
      const serving = new Set(
        members.filter((member) => this.#gossipOf(member).tags.has(service) && !isOut(member)),
      );
      const others = members.filter((member) => !serving.has(member) && this.#gossipOf(member) !== GONE);
      const returning = others.filter((member) => !begun.has(member) && this.#isReturning(member, service));
      const offering = others.filter((member) =>
        this.#gossipOf(member).copies?.some((copy) => copy.service === service)
      );
      const needed = this.#needed(service, serving.size + returning.length, serving.size + offering.length);
      return [service, {
        serving,
        needed: this.#settings.minHealthy === "" && batch >= targets.length ? 0 : needed,
      }];
    }));
  }

  #needed(service: string, healthyNow: number, offeringNow: number): number {
    const { minHealthy } = this.#settings;
    const healthy = Math.max(healthyNow, this.#peaks.get(service)?.healthy ?? 0);
    const offering = Math.max(offeringNow, this.#peaks.get(service)?.offering ?? 0);
    this.#peaks.set(service, { healthy, offering });
    // The default must not block the only host of a service, or the last one that works.
    return minHealthy === "" ? Number(healthy >= 2) : amountOf(minHealthy, offering, Math.ceil);
  }

  /** True if only another deployment or late gossip hides the host's service. */
  #isReturning(member: string, service: string): boolean {
    const facts = this.facts.get(member);
    return facts !== undefined && [...facts.held, ...facts.drained].includes(service);
  }

  /** A handler without `drain` may interrupt its services too. That counts only if the user has asked for a minimum. */
  #guardedOf(member: string): readonly string[] {
    const drains = this.drainsOf(member);
    return drains.length === 0 && parseInt(this.#settings.minHealthy) > 0 ? this.checksOf(member) : drains;
  }

  #isDoubtful(member: string): boolean {
    const facts = this.facts.get(member);
    if (this.#gossipOf(member) === GONE) return false;
    return facts === undefined || facts.isFailing !== this.#seemsFailing(member) ||
      facts.held.length + facts.busy.length + this.unseenTags(member).length > 0;
  }

  #seemsFailing(member: string): boolean {
    const { tags, copies } = this.#gossipOf(member);
    const checks = this.checksOf(member);
    if (copies === undefined) return checks.some((service) => !tags.has(service));
    return copies.some(({ service, state }) => state === "failing" && checks.includes(service));
  }

  #gossipOf(name: string): Gossip {
    const member = this.#parts.roster.member(name);
    if (member?.status !== MemberStatus.alive) return GONE;
    const gossip = this.#decoded.get(member) ?? { tags: member.tags, copies: member.copies };
    this.#decoded.set(member, gossip);
    return gossip;
  }
}
