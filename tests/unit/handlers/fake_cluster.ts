/** The members that event handlers see. */
import type { Candidate, ClusterView } from "../../../lib/handlers/chosen_member.ts";
import { MemberStatus } from "../../../lib/serf/members/member.ts";

/** A cluster that a test changes. At the start the local node is its only member. */
export class FakeCluster implements ClusterView {
  readonly #self: string;
  readonly #members = new Map<string, Candidate>();

  /** @param self the name of the local node. */
  constructor(self: string, tags: Record<string, string> = {}) {
    this.#self = self;
    this.set(self, { tags });
  }

  /** Adds or replaces a member. */
  set(
    name: string,
    { tags = {}, status = MemberStatus.alive, statusTime = 0, goneMs = 0 }: {
      tags?: Record<string, string>;
      status?: MemberStatus;
      statusTime?: number;
      goneMs?: number;
    } = {},
  ): this {
    this.#members.set(name, {
      name,
      tags: new Map(Object.entries(tags)),
      status,
      statusTime: BigInt(statusTime),
      goneMs,
    });
    return this;
  }

  localMember(): Candidate {
    return this.#members.get(this.#self)!;
  }

  member(name: string): Candidate | undefined {
    return this.#members.get(name);
  }

  members(): readonly Candidate[] {
    return [...this.#members.values()];
  }
}
