/**
 * Decides what it means when a message gives a node another address than the known one. Either the node has started
 * again at a new address, like a container or a host in a cloud, or two nodes have the same name:
 *
 * ```
 * unknown --claim--> asking --no answer from the old address--> the node has moved --> unknown
 *                      +------answer------> name conflict, for CONFLICT_MS ----------> unknown
 * ```
 * Each member asks for itself, because one member alone can have a bad connection to the old address. A claim is
 * gossiped at once, so that all members ask at the same time.
 *
 * If the claim is about the local node, the other address is asked instead. If nobody answers there, the local node
 * announces itself with a higher incarnation than the claim has.
 *
 * A claim counts only if it has a higher incarnation than the known address. A node that has started again begins with
 * incarnation 1, so it first learns the known incarnation from this member.
 */
import { Address, sameIp } from "../../base/address.ts";
import { Timer } from "../../base/timer_heap.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { AddressCheck } from "../ping/address_check.ts";
import type { Parts } from "./parts.ts";
import { type Alive, encodeAlive } from "../messages/messages.ts";
import { MoveAnnouncer } from "./move_announcer.ts";
import { isGone, type NodeState } from "../state/node_state.ts";

/**
 * The maximum number of nodes whose addresses are checked at the same time. Further claims are ignored. They arrive
 * again, because members gossip the new address after their own check.
 */
const CLAIMS_MAX = 128;
/**
 * After an answer from the old address, further claims are conflicts without another check. So forged claims cause at
 * most one check per member in this time.
 */
const CONFLICT_MS = 3_000;

const writer = new MsgpackWriter();

/** An alive message with an address that is not the known one. */
interface Claim extends Alive {
  readonly address: Address;
}

/** The claims about one node. */
interface Pending {
  /** The claim with the highest incarnation. */
  newest: Claim;
  readonly check: AddressCheck;
  /** Runs while the name is in conflict. */
  readonly expiry: Timer;
}

export class AddressClaims {
  readonly #parts: Parts;
  /** By the name of the node. At most CLAIMS_MAX entries. */
  readonly #pending = new Map<string, Pending>();
  readonly #announcer: MoveAnnouncer;
  /** The latest check that Serf has requested. */
  #namesake: AddressCheck | undefined = undefined;

  /** @param exchange begins a push/pull with a random member. */
  constructor(parts: Parts, exchange: () => void) {
    this.#parts = parts;
    this.#announcer = new MoveAnnouncer(parts.engine, parts.membership.self, exchange);
    parts.membership.onAddressClaimed = (node, alive, port) => this.#onClaim(node, alive, port);
  }

  stop(): void {
    this.#announcer.stop();
    this.#namesake?.stop();
    for (const { check, expiry } of this.#pending.values()) {
      check.stop();
      this.#parts.engine.clock.disarm(expiry);
    }
    this.#pending.clear();
  }

  /** See {@linkcode Memberlist.checkNamesake}. */
  checkNamesake(address: Address, done: (isRunning: boolean) => void): void {
    const { clock, local } = this.#parts.engine;
    this.#namesake?.stop();
    this.#namesake = new AddressCheck(this.#parts, { name: local.name, address }, false, (isAnswered) => {
      if (!isAnswered) this.#overrule(local.incarnation);
      // Later, because the caller may stop the memberlist, which still handles the packet with the ack.
      clock.arm(new Timer(() => done(isAnswered)), 0);
    });
  }

  /** @param alive gives `node` another address than the known one. Valid only during the call. */
  #onClaim(node: NodeState, alive: Readonly<Alive>, port: number): void {
    const { engine: { counters, local }, membership } = this.#parts;
    const pending = this.#pending.get(node.name);
    if (pending?.expiry.armed) return membership.onConflict(node, alive.addr, port);
    if (node !== local) {
      const { incarnation, address } = pending?.newest ?? node;
      if (alive.incarnation <= incarnation) {
        const isRepeated = address.port === port && sameIp(address.ip, alive.addr);
        if (!isRepeated) {
          membership.sendIncarnation(node.name, incarnation, Address.fromBytes(alive.addr, port)!);
        }
        return;
      }
    }
    // The check asks the address in the first claim about the local node.
    if (node === local && pending !== undefined) return;
    const claim = copyOf(alive, port);
    if (pending !== undefined) pending.newest = claim;
    else if (this.#pending.size < CLAIMS_MAX) this.#check(node, claim);
    else {
      counters.overLimit++;
      return;
    }
    if (node !== local) this.#gossip(claim, node.address);
  }

  #check(node: NodeState, claim: Claim): void {
    const { engine: { clock, local, table }, membership } = this.#parts;
    const { name } = node;
    const target = { name, address: node === local ? claim.address : node.address };
    const check = new AddressCheck(this.#parts, target, isGone(node), (isAnswered) => {
      const { newest } = pending;
      if (isAnswered) {
        clock.arm(pending.expiry, CONFLICT_MS);
        membership.onConflict(table.get(name) ?? node, newest.addr, newest.port);
        return;
      }
      this.#pending.delete(name);
      if (node !== local) return membership.onMoved(newest, target.address);
      this.#overrule(newest.incarnation);
    });
    const pending: Pending = { newest: claim, check, expiry: new Timer(() => this.#pending.delete(name)) };
    this.#pending.set(name, pending);
  }

  /** The local node is at the address that it advertises, and at no other. */
  #overrule(incarnation: number): void {
    this.#parts.membership.self.overrule(incarnation);
    this.#announcer.begin();
  }

  /**
   * Does not replace a queued message about the known address: HashiCorp's agents need that message.
   *
   * The node at the known address does not get the claim. If it is HashiCorp's agent, each copy starts a vote, and two
   * simultaneous votes can end it (protocol.md D.10).
   */
  #gossip(claim: Claim, knownAddress: Address): void {
    const { queue } = this.#parts.engine;
    const key = `${claim.node} at another address`;
    encodeAlive(writer.reset(), claim);
    queue.queue(writer.view(), key);
    queue.withhold(key, knownAddress);
  }
}

function copyOf({ incarnation, node, addr, meta, vsn }: Readonly<Alive>, port: number): Claim {
  const address = Address.fromBytes(addr, port)!;
  return { incarnation, node, address, addr: address.ip, port, meta: meta.slice(), vsn: vsn.slice(0, 6) };
}
