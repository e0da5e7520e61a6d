/**
 * Remembers the addresses of members that left by themselves, so that the node doesn't follow such a host into another
 * cluster. A member that was forced out doesn't count, because it may only be cut off. See joining.md.
 */
import type { Address } from "../../base/address.ts";
import { setNewest } from "../../base/newest_entries.ts";
import { NODES_MAX } from "../../memberlist/state/node_table.ts";
import { MemberStatus } from "./member.ts";
import type { MemberTable } from "./member_table.ts";

/** The maximum number of addresses that reach a member without being its advertised address. */
const ALIASES_MAX = 256;

export interface Departure {
  readonly name: string;
  /** The address, once a join has left it out. */
  skipped?: Address;
}

/** An address that no member advertises, such as a second interface, a forwarded port or a load balancer. */
interface Alias {
  /** The member that answered there. Undefined if several have, so that it belongs to none of them. */
  readonly name: string | undefined;
  departure?: Departure | undefined;
}

type Node = { readonly name: string; readonly address: Address };

export class Departures {
  readonly #table: MemberTable;
  readonly #localName: string;
  readonly #byAddress = new Map<string, Departure>();
  readonly #aliases = new Map<string, Alias>();

  constructor(table: MemberTable, localName: string) {
    this.#table = table;
    this.#localName = localName;
  }

  /** The addresses that joins have left out, and still would. */
  get skipped(): Address[] {
    const all = [
      ...this.#byAddress.values(),
      ...Array.from(this.#aliases.values(), ({ departure }) => departure),
    ];
    return all.flatMap((each) => each?.skipped && this.at(each.skipped) ? each.skipped : []);
  }

  /** Returns the member that left this address. Undefined if the address may be contacted. */
  at(address: Address): Departure | undefined {
    const departure = this.#byAddress.get(String(address));
    if (departure !== undefined) {
      // A departure can be reported after a successor has joined at the same address.
      const isTaken = this.#table.all.some((each) =>
        each.status === MemberStatus.alive && each.address.equals(address)
      );
      return isTaken ? undefined : departure;
    }
    return this.#aliases.get(String(address))?.departure;
  }

  onAlive({ name, address }: Node): void {
    if (this.#byAddress.size > 0) this.#byAddress.delete(String(address));
    for (const alias of this.#aliases.values()) if (alias.name === name) alias.departure = undefined;
  }

  /** @param hasLeft true if the member itself said that it was leaving. */
  onGone({ name, address }: Node, hasLeft: boolean): void {
    if (name === this.#localName) return;
    if (!hasLeft) {
      this.#byAddress.delete(String(address));
      return this.onLost();
    }
    setNewest(this.#byAddress, String(address), { name }, NODES_MAX);
    for (const alias of this.#aliases.values()) if (alias.name === name) alias.departure = { name };
  }

  /**
   * Call this when a member fails or is forced out. It releases the aliases, because one of them may be a load balancer
   * that has only shown one member so far, and is now the only route to the lost one.
   */
  onLost(): void {
    for (const alias of this.#aliases.values()) alias.departure = undefined;
  }

  /**
   * Records who answered a join.
   * @param given undefined for a standard member, which doesn't say. It is then known only if there is no other.
   */
  onAnswered(address: Address, given: string | undefined): void {
    const table = this.#table;
    const name = given ??
      (table.size === 2 ? table.all.find(({ name }) => name !== this.#localName)?.name : undefined);
    const member = name === undefined ? undefined : table.get(name);
    if (member?.status !== MemberStatus.alive || member.address.equals(address)) return;
    const key = String(address);
    const known = this.#aliases.get(key);
    this.#byAddress.delete(key);
    setNewest(
      this.#aliases,
      key,
      { name: known === undefined || known.name === name ? name : undefined },
      ALIASES_MAX,
    );
  }
}
