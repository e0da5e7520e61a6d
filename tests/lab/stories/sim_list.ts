/** The member list of a simulated member. */
import type { SerfLife } from "../../../lib/sim/serf_life.ts";
import type { SimNode } from "../../../lib/sim/sim_node.ts";
import { statementOf } from "./checker.ts";
import type { MemberList } from "./list_audit.ts";
import { type Claim, type Statement, UNKNOWN } from "./record.ts";

export class SimList implements MemberList {
  readonly observer: string;
  readonly #member: SimNode<SerfLife>;
  // Tags are slow to decode, so each entry is read once for each revision. Bounded: the members.
  readonly #read = new Map<
    string,
    { readonly life: number; readonly revision: number; readonly said: Statement }
  >();

  constructor(member: SimNode<SerfLife>) {
    this.observer = member.name;
    this.#member = member;
  }

  get revision(): string | undefined {
    const member = this.#member;
    if (!member.running || member.life.serf.state !== "alive") return undefined;
    return `${member.lives} ${member.life.serf.membersRevision}`;
  }

  entryOf(name: string): Statement {
    const { life, lives } = this.#member;
    const entry = life.serf.member(name);
    if (entry === undefined) return UNKNOWN;
    const read = this.#read.get(name);
    if (read?.revision === entry.revision && read.life === lives) return read.said;
    // A member never has the status "none".
    const said = statementOf(life.sight(name) as Claim, entry);
    this.#read.set(name, { life: lives, revision: entry.revision, said });
    return said;
  }
}
