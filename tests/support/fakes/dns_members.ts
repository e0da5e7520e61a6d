/** A member list that a test writes directly, with the parts of Serf that a zone reads. */
import { parseIp } from "../../../lib/base/address.ts";
import type { ServiceCopy } from "../../../lib/base/service_copy.ts";
import { NodeStatus } from "../../../lib/memberlist/state/node_state.ts";
import { type ListedMember, MemberStatus } from "../../../lib/serf/members/member.ts";
import { encodeMeta } from "../../../lib/serf/members/tags.ts";
import type { Serf } from "../../../lib/serf/serf.ts";
import { fakeMember } from "./rpc_backend.ts";

export class FakeMembers {
  readonly suspected = new Set<string>();
  readonly memberlist = {
    node: (name: string) => ({ status: this.suspected.has(name) ? NodeStatus.suspect : NodeStatus.alive }),
  };
  membersRevision = 0;
  readonly #byName = new Map<string, ListedMember>();

  /** Adds or changes a member. */
  set(
    name: string,
    ip: string | Uint8Array,
    tags: Record<string, string> = {},
    status: keyof typeof MemberStatus = "alive",
    copies: readonly ServiceCopy[] = [],
  ): this {
    this.#byName.set(name, {
      ...fakeMember(name),
      ...{ meta: encodeMeta(new Map(Object.entries(tags)), 5, copies) },
      ip: typeof ip === "string" ? parseIp(ip)! : ip,
      status: MemberStatus[status],
      revision: ++this.membersRevision,
    });
    return this;
  }

  /** Adds the members `web0`, `web1` and so on, each with its own address and the tag `web=8080`. */
  addService(count: number): this {
    for (let i = 0; i < count; i++) this.set(`web${i}`, `127.1.${i >> 8}.${i & 255}`, { web: "8080" });
    return this;
  }

  erase(name: string): void {
    this.#byName.delete(name);
    this.membersRevision++;
  }

  member(name: string): ListedMember | undefined {
    return this.#byName.get(name);
  }

  members(): ListedMember[] {
    return [...this.#byName.values()];
  }

  get serf(): Serf {
    return this as unknown as Serf;
  }
}
