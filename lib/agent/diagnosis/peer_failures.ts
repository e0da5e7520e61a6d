/** Collects the failed members that only this agent's peers list. See lib/report/failed_elsewhere.ts. */
import { setNewest } from "../../base/newest_entries.ts";
import type { Clock } from "../../base/ports.ts";
import { repair } from "../../base/schema.ts";
import { type AgentReport, MEMBER, type MemberReport } from "../../report/report.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { Serf } from "../../serf/serf.ts";

/** How many peers' answers are kept. */
const PEERS_MAX = 32;
/**
 * The most failed members that an agent names to a peer, and that its peers can add to its report. `repair` would cut a
 * longer list without counting.
 */
export const FAILED_MAX = 128;
/** How long an answer is reused. */
const FRESH_MS = 2_000;

interface Answer {
  /** In monotonic time. */
  readonly askedMs: number;
  readonly members: readonly MemberReport[];
  /** How many failed members the peer has left out, less those that this agent may list itself. */
  readonly omittedCount: number;
  /** True if the peer had more live members than this agent. It may be about to declare one of them failed. */
  readonly hasMoreAlive: boolean;
}

type OwnMembers = Pick<Serf, "member" | "members" | "memberlist" | "reconnectTimeoutMs">;

export class PeerFailures {
  readonly #serf: OwnMembers;
  readonly #clock: Clock;
  /** Only the peers that know something that this agent doesn't, newest last. At most PEERS_MAX entries. */
  readonly #answers = new Map<string, Answer>();

  constructor(serf: OwnMembers, clock: Clock) {
    this.#serf = serf;
    this.#clock = clock;
  }

  /** What this agent knows itself always wins, and a peer's word counts only while the peer is alive. */
  report(): Pick<AgentReport, "failedElsewhere" | "failedOmitted"> {
    const answers = this.#current().map(([, answer]) => answer);
    const told = new Map(answers.flatMap(({ members }) => members).map((member) => [member.name, member]));
    const failedElsewhere = [...told.values()].slice(0, FAILED_MAX);
    // One peer may have named the members that another has left out.
    const counts = answers.map(({ members, omittedCount }) => members.length + omittedCount);
    const failedOmitted = Math.max(told.size, ...counts) - failedElsewhere.length;
    return {
      ...failedElsewhere.length > 0 && { failedElsewhere },
      ...failedOmitted > 0 && { failedOmitted },
    };
  }

  onReport(peer: string, report: AgentReport): void {
    const { failedMembers: failed = [] } = report;
    const members = failed.filter(({ name }) => this.#isUnknown(name)).map((member): MemberReport => ({
      ...repair(MEMBER, {}),
      ...member,
      status: "failed",
      // The peer's clock may be wrong.
      statusAtMs: this.#clock.wallMs() -
        Math.min(Math.max(0, report.writtenAtMs - member.statusAtMs), this.#clock.wallMs()),
      failures: 1,
      reason: `${peer} lists it as failed, but it is not in this agent's member list`,
    })).filter((member) => this.#isNews(member));
    const omittedCount = this.#omittedCount(report);
    const hasMoreAlive = report.aliveCount > this.#serf.memberlist.aliveCount;
    const answer = { askedMs: this.#clock.nowMs(), members, omittedCount, hasMoreAlive };
    if (members.length + omittedCount === 0 && !hasMoreAlive) this.#answers.delete(peer);
    else setNewest(this.#answers, peer, answer, PEERS_MAX);
  }

  #omittedCount({ failedMembers = [], failedOmitted = 0 }: AgentReport): number {
    if (failedOmitted <= 0) return 0;
    const named = new Set(failedMembers.map(({ name }) => name));
    const own = this.#serf.members().filter(({ name, status }) =>
      status === MemberStatus.failed && !named.has(name)
    );
    return Math.max(0, Math.floor(failedOmitted) - own.length);
  }

  /**
   * Asks again whether the members are still failed. One peer for each member is enough, until that peer drops it.
   * @param ask passes the peer's report to {@linkcode onReport}.
   */
  async refresh(ask: (peer: string) => Promise<unknown>): Promise<void> {
    const asked = new Set<string>();
    const askAll = (peers: readonly string[]) =>
      Promise.all(peers.filter((peer) => !asked.has(peer)).map((peer) => asked.add(peer) && ask(peer)));
    await askAll(this.#stale(this.#newestWitnesses()));
    const others = this.#stale(this.#newestWitnesses());
    if (others.length > 0) await askAll(this.#stale(this.#current().map(([peer]) => peer)));
  }

  /** For each member, and each count of omitted members, the peer that mentioned it last. */
  #newestWitnesses(): string[] {
    const witnesses = new Map<string | number | undefined, string>();
    for (const [peer, { members, omittedCount, hasMoreAlive }] of this.#current()) {
      for (const { name } of members) witnesses.set(name, peer);
      if (omittedCount > 0) witnesses.set(omittedCount, peer);
      if (hasMoreAlive) witnesses.set(undefined, peer);
    }
    return [...new Set(witnesses.values())];
  }

  #stale(peers: readonly string[]): string[] {
    return peers.filter((peer) => this.#clock.nowMs() - this.#answers.get(peer)!.askedMs >= FRESH_MS);
  }

  #current(): [string, Answer][] {
    for (const [peer, answer] of this.#answers) {
      // A member that has returned must not reappear as failed once it has been removed again.
      const members = answer.members.filter((member) => this.#isNews(member));
      if (this.#serf.member(peer) === undefined) this.#answers.delete(peer);
      else this.#answers.set(peer, { ...answer, members });
    }
    return [...this.#answers].filter(([peer]) => this.#serf.member(peer)!.status === MemberStatus.alive);
  }

  /** This agent's own `reconnect_timeout` decides how long a failure is reported, even if a peer has a longer one. */
  #isNews({ name, statusAtMs, tags }: MemberReport): boolean {
    return this.#isUnknown(name) &&
      this.#clock.wallMs() - statusAtMs < this.#serf.reconnectTimeoutMs(new Map(Object.entries(tags)));
  }

  #isUnknown(name: string): boolean {
    return this.#serf.member(name) === undefined;
  }
}
