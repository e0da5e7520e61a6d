/**
 * Tracks the state of each member during a rollout, based on gossip and on the member's latest reply. This module only
 * collects information, and makes no decisions.
 */
import type { Of } from "../../base/schema.ts";
import { type ServiceCopy, tagsOf } from "../../base/service_copy.ts";
import { hasLeft } from "../../peers/roster.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { MemberRecord } from "../../serf/members/member_table.ts";
import { encodeLease, type Lease } from "../leases/lease.ts";
import type { LeaseChannel } from "../leases/rollout_lease.ts";
import { isAtWork } from "../model/phases.ts";
import type { Settings } from "../model/request.ts";
import type { Tagged } from "../model/tag_filters.ts";
import { absentHosts } from "../peers/absent_hosts.ts";
import { type HostFacts, NO_STAMP, PLAN } from "../peers/calls.ts";
import type { Cluster } from "../peers/cluster.ts";
import type { Inquiry } from "../secrets/inquiry.ts";
import type { LocalSecrets } from "../secrets/local_secrets.ts";
import type { HostEvidence, ServiceEvidence, Target } from "./evidence.ts";

/**
 * When gossip contradicts a member's reply, the leader asks again. These constants limit how often each member is
 * asked, and how many members are asked at a time.
 */
const REFRESH_MS = 1_000;
const REFRESHED_MAX = 16;

/** What a service has had at some point in the rollout. */
type Peaks = Pick<ServiceEvidence, "mostHealthy" | "mostOffering"> & {
  readonly wereAbsent: ReadonlySet<string>;
};

type RolloutSubject = Pick<Of<typeof PLAN.request>, "name" | "version" | "files" | "filtered">;
type Filters = Partial<Pick<Settings, "filterTags" | "filterNodes">>;

/** The result of applying a rollout's filters to the member list. */
export interface SelectedMembers {
  /** Sorted by name. */
  readonly all: readonly MemberRecord[];
  readonly selected: readonly MemberRecord[];
  /** The members with a handler, inside and outside the selection respectively. Only members that were asked count. */
  readonly targets: readonly string[];
  readonly outside: readonly string[];
  /** True if the filters may leave out a host that this agent doesn't list, because it has restarted since. */
  readonly omitsUnlisted?: boolean;
  readonly warnings: readonly string[];
}

/** The decoded metadata of a live member. */
type Gossip = Pick<MemberRecord, "tags" | "copies">;
const GONE: Gossip = { tags: new Map(), copies: [] };

export class Fleet implements LeaseChannel {
  /** Each member's latest reply. */
  readonly facts = new Map<string, HostFacts>();
  /** The result of the last {@linkcode findMembers}. */
  members: SelectedMembers = { all: [], selected: [], targets: [], outside: [], warnings: [] };
  /** The hosts that any plan has selected, even {@linkcode unlisted} ones. A run can change its host's tags. */
  readonly everSelected = new Set<string>();
  /** The result of the last {@linkcode askSecrets}. Undefined if no target takes files. */
  inquiry: Inquiry | undefined = undefined;
  /** The targets whose last run had other secrets than the rollout gives them. */
  withOldSecrets: ReadonlySet<string> = new Set();
  readonly #cluster: Cluster;
  #request: RolloutSubject;
  /**
   * When each member was last asked, and when the request that produced its stored reply was sent. A late reply to an
   * earlier request must not overwrite the stored reply.
   */
  readonly #askedMs = new Map<string, number>();
  readonly #answeredMs = new Map<string, number>();
  readonly #silent = new Set<string>();
  readonly #decoded = new WeakMap<MemberRecord, Gossip>();
  readonly #peaks = new Map<string, Peaks>();
  readonly #selectedPeaks = new Map<string, Peaks>();
  readonly #isByTag: boolean;

  constructor(cluster: Cluster, { name, version, files, filterTags, filterNodes }: RolloutSubject & Filters) {
    const filtered = Object.keys(filterTags ?? {});
    this.#isByTag = filtered.length > 0 && !filterNodes?.length;
    this.#cluster = cluster;
    this.#request = { name, version, ...files && { files }, ...filtered.length > 0 && { filtered } };
  }

  /** Replies that are already stored still refer to the previous file set. */
  setFiles(files: string): void {
    this.#request = { ...this.#request, files };
  }

  /**
   * Fetches and stores a member's facts. Also requests the lease, if one is given.
   * @returns undefined if the member does not answer.
   */
  async ask(member: string, lease?: Lease, stamp: number = NO_STAMP): Promise<HostFacts | undefined> {
    const { calls, clock } = this.#cluster;
    const askedMs = clock.nowMs();
    this.#askedMs.set(member, askedMs);
    const facts = await calls.ask(member, PLAN, {
      ...this.#request,
      stamp,
      ...lease && { lease: encodeLease(lease) },
    });
    if (askedMs < (this.#answeredMs.get(member) ?? -Infinity)) return facts;
    if (facts === undefined) return void this.#silent.add(member);
    this.#silent.delete(member);
    this.#answeredMs.set(member, askedMs);
    // An agent that is leaving to reboot no longer reports any handlers or services. Keep its earlier facts, because
    // its run is still interrupting those services.
    const known = facts.isLeaving ? this.facts.get(member) : undefined;
    this.facts.set(member, known === undefined ? facts : { ...known, isLeaving: true });
    return facts;
  }

  /** Asks all members about the event's secrets. Call this after {@linkcode findMembers}. */
  async askSecrets(secrets: LocalSecrets): Promise<void> {
    const takesFiles = this.members.targets.some((member) => this.facts.get(member)!.takesFiles);
    this.inquiry = takesFiles ? await secrets.inquiry(this.#request.name).askAll() : undefined;
  }

  /** Refetches the facts of members that did not answer, or whose latest reply conflicts with gossip. */
  refresh(members: readonly string[]): void {
    const askedMs = (member: string) => this.#askedMs.get(member) ?? -Infinity;
    const dueMs = this.#cluster.clock.nowMs() - REFRESH_MS;
    const doubtful = members.filter((member) => askedMs(member) <= dueMs && this.#isDoubtful(member));
    for (const member of doubtful.sort((a, b) => askedMs(a) - askedMs(b)).slice(0, REFRESHED_MAX)) {
      void this.ask(member);
    }
  }

  /** A member with its tags for selection. A tag controlled by a health check counts even while the check is failing. */
  tagged({ name, tags, copies = [] }: MemberRecord): Tagged {
    const told = this.facts.get(name)?.tags;
    const repaired = copies.map((copy) =>
      copy.state === "failing" ? { ...copy, state: "passing" as const } : copy
    );
    const checked = told === undefined ? tagsOf(repaired) : Object.entries(told);
    return { name, tags: new Map([...tags, ...checked]) };
  }

  isUnsupported(member: MemberRecord): boolean {
    return this.#cluster.calls.isUnsupported(member);
  }

  drainsOf(member: string): readonly string[] {
    return this.facts.get(member)?.drains ?? [];
  }

  /**
   * Combines a member's latest reply with its gossiped state.
   * @param expected the services that had health checks before the member's run.
   */
  host(name: string, expected: readonly string[] = []): HostEvidence {
    const { roster, self } = this.#cluster;
    const member = roster.member(name);
    const facts = this.facts.get(name);
    const { tags } = this.#gossipOf(name);
    const drains = this.drainsOf(name);
    const present = this.#checksOf(name);
    // A service that an operator has since drained no longer counts, but still appears in gossip, so it is not lost.
    const lost = expected.filter((service) => !present.includes(service) && !this.#offers(name, service));
    const checks = [...present, ...lost];
    const own = [...new Set([...checks, ...drains])];
    return {
      name,
      presence: hasLeft(member) || facts?.isLeaving
        ? "left"
        : member!.status === MemberStatus.failed
        ? "failed"
        : "alive",
      isSilent: this.#silent.has(name),
      drains,
      checks,
      lost,
      seen: own.filter((service) => this.#isSeen(name, service)),
      serves: own.filter((service) => tags.has(service) || facts?.drained.includes(service)),
      failure: facts?.isFailing ? facts.failure || "a check fails" : "",
      isBusy: [...facts?.busy ?? [], ...facts?.held ?? []].some((service) => checks.includes(service)),
      reboots: facts?.reboots ?? false,
      endsLeader: name === self && facts?.restarts === true,
      current: facts?.current,
      ...(facts?.hasHandlerBehind || this.withOldSecrets.has(name)) && { isBehind: true },
      lastStamp: facts?.lastStamp ?? NO_STAMP,
    };
  }

  /** Describes the services that these targets check or drain. Also updates each service's peak host counts. */
  services(targets: readonly Target[]): Map<string, ServiceEvidence> {
    const byName = new Map(targets.map((target) => [target.name, target]));
    const members = this.#cluster.roster.members().map(({ name }) => name).filter((name) =>
      this.#gossipOf(name) !== GONE
    );
    const selected = (names: string[]) => names.filter((name) => this.everSelected.has(name));
    const services = new Set(targets.flatMap(({ checks, drains }) => [...checks, ...drains]));
    return new Map(Array.from(services, (service) => {
      const told = this.unlisted.filter((each) => each.service === service).map(({ member }) => member);
      const absent = [...new Set([...absentHosts(this.#cluster, service).map(({ name }) => name), ...told])]
        .sort();
      const selection = this.#isByTag &&
        this.#service(service, byName, selected(members), selected(absent), this.#selectedPeaks);
      return [service, {
        ...this.#service(service, byName, members, absent, this.#peaks),
        ...selection && { selection },
      }];
    }));
  }

  /** The hosts that the targets report as down. The leader's own list decides about the members that it has. */
  get unlisted(): NonNullable<HostFacts["absent"]> {
    return [...this.facts.values()].flatMap(({ absent = [] }) => absent)
      .filter(({ member }) => this.#cluster.roster.member(member) === undefined);
  }

  #service(
    service: string,
    targets: ReadonlyMap<string, Target>,
    members: readonly string[],
    absent: readonly string[],
    allPeaks: Map<string, Peaks>,
  ): ServiceEvidence {
    const serving = new Set(members.filter((member) => this.#isSeen(member, service)));
    const failed = new Set(members.filter((member) => this.#hasFailed(member, targets.get(member), service)));
    const before = allPeaks.get(service);
    const healthy = members.filter((member) => {
      const phase = targets.get(member)?.phase ?? "pending";
      if (failed.has(member)) return true;
      return serving.has(member)
        ? !isAtWork(phase)
        : phase === "pending" && this.#isReturning(member, service);
    });
    const offering = members.filter((member) =>
      serving.has(member) || failed.has(member) || this.#offers(member, service)
    );
    const hosts = new Set(offering.filter((member) => !this.#isDrained(member, service)));
    const peaks = {
      mostHealthy: Math.max(healthy.length, before?.mostHealthy ?? 0),
      mostOffering: Math.max(offering.length, before?.mostOffering ?? 0),
    };
    allPeaks.set(service, { ...peaks, wereAbsent: new Set([...before?.wereAbsent ?? [], ...absent]) });
    const selectedAbsent = absent.filter((member) => this.everSelected.has(member)).length;
    const booting =
      [...before?.wereAbsent ?? []].filter((member) => hosts.has(member) && !healthy.includes(member)).length;
    return { serving, hosts, absent, selectedAbsent, booting, ...peaks };
  }

  /** True if the member's last run failed and involved this service. */
  #hasFailed(member: string, target: Target | undefined, service: string): boolean {
    if (target?.phase === "failed" && target.checks.includes(service)) return true;
    return this.facts.get(member)?.failedServices?.includes(service) ?? false;
  }

  #copiesOf(member: string, service: string): ServiceCopy[] {
    return this.#gossipOf(member).copies?.filter((copy) => copy.service === service) ?? [];
  }

  /** True if gossip shows a health check for the service on this member, in any state. */
  #offers(member: string, service: string): boolean {
    return this.#copiesOf(member, service).length > 0;
  }

  /** True if an operator has drained all copies of the service on this member. */
  #isDrained(member: string, service: string): boolean {
    const copies = this.#copiesOf(member, service);
    return copies.length > 0 && copies.every(({ state, isAtWork }) => state === "drained" && !isAtWork);
  }

  /** True if gossip shows the member serving the service, and the member has not reported a hold on it. */
  #isSeen(member: string, service: string): boolean {
    return this.#gossipOf(member).tags.has(service) && !this.facts.get(member)?.held.includes(service);
  }

  /** True if the host's service appears to be down only because of another deployment or delayed gossip. */
  #isReturning(member: string, service: string): boolean {
    const facts = this.facts.get(member);
    return facts !== undefined && [...facts.held, ...facts.drained].includes(service);
  }

  /** The services that a run on this member would check. Until the member answers, they are taken from gossip. */
  #checksOf(member: string): readonly string[] {
    const facts = this.facts.get(member);
    if (facts !== undefined) return facts.checks;
    const copies = this.#cluster.roster.member(member)?.copies ?? [];
    return [...new Set(copies.filter(({ state }) => state === "passing").map(({ service }) => service))];
  }

  /**
   * True if a live member must be asked again, because it did not answer, a deployment is running on it, only it
   * knows of a host that is down, or gossip contradicts its reply.
   */
  #isDoubtful(member: string): boolean {
    const facts = this.facts.get(member);
    const { tags, copies = [] } = this.#gossipOf(member);
    if (this.#gossipOf(member) === GONE) return false;
    if (facts === undefined || this.#silent.has(member) || facts.isLeaving) return true;
    const checks = this.#checksOf(member);
    const seemsFailing = copies.some(({ service, state }) => state === "failing" && checks.includes(service));
    const lacksTag = !facts.isFailing && checks.some((service) => !tags.has(service));
    return facts.isFailing !== seemsFailing || lacksTag || facts.held.length + facts.busy.length > 0 ||
      facts.absent?.some((each) => this.#cluster.roster.member(each.member) === undefined) ||
      facts.drained.some((service) => !tags.has(service));
  }

  #gossipOf(name: string): Gossip {
    const member = this.#cluster.roster.member(name);
    if (member?.status !== MemberStatus.alive) return GONE;
    const gossip = this.#decoded.get(member) ?? { tags: member.tags, copies: member.copies };
    this.#decoded.set(member, gossip);
    return gossip;
  }
}
