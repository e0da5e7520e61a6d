/** Collects the failed members that only this agent's peers list. See lib/report/failed_elsewhere.ts. */
import { setNewest } from "../../base/newest_entries.ts";
import type { Clock } from "../../base/ports.ts";
import { repair } from "../../base/schema.ts";
import { type AgentReport, MEMBER, type MemberReport } from "../../report/report.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { Serf } from "../../serf/serf.ts";

/** How many peers' answers are kept, and how many members they can add to a report. */
const PEERS_MAX = 32;
const MEMBERS_MAX = 128;
/** How long an answer is reused. */
const FRESH_MS = 2_000;

interface Answer {
  /** In monotonic time. */
  readonly askedMs: number;
  readonly members: readonly MemberReport[];
  /** True if the peer had more live members than this agent. It may be about to declare one of them failed. */
  readonly hasMoreAlive: boolean;
}

export class PeerFailures {
  readonly #serf: Pick<Serf, "member" | "memberlist">;
  readonly #clock: Clock;
  /** Only the peers that know something that this agent doesn't, newest last. At most PEERS_MAX entries. */
  readonly #answers = new Map<string, Answer>();

  constructor(serf: Pick<Serf, "member" | "memberlist">, clock: Clock) {
    this.#serf = serf;
    this.#clock = clock;
  }

  /** What this agent knows itself always wins, and a peer's word counts only while the peer is alive. */
  get members(): MemberReport[] {
    const told = this.#current().flatMap(([, { members }]) => members);
    return [...new Map(told.map((member) => [member.name, member])).values()].slice(0, MEMBERS_MAX);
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
    }));
    const hasMoreAlive = report.aliveCount > this.#serf.memberlist.aliveCount;
    if (members.length === 0 && !hasMoreAlive) this.#answers.delete(peer);
    else setNewest(this.#answers, peer, { askedMs: this.#clock.nowMs(), members, hasMoreAlive }, PEERS_MAX);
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

  /** For each member, the peer that mentioned it last. */
  #newestWitnesses(): string[] {
    const witnesses = new Map<string | undefined, string>();
    for (const [peer, { members, hasMoreAlive }] of this.#current()) {
      for (const { name } of members) witnesses.set(name, peer);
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
      const members = answer.members.filter(({ name }) => this.#isUnknown(name));
      if (this.#serf.member(peer) === undefined) this.#answers.delete(peer);
      else this.#answers.set(peer, { ...answer, members });
    }
    return [...this.#answers].filter(([peer]) => this.#serf.member(peer)!.status === MemberStatus.alive);
  }

  #isUnknown(name: string): boolean {
    return this.#serf.member(name) === undefined;
  }
}
