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
 * announces itself with a higher incarnation than the claim has. HashiCorp's agents ignore that while they list the node
 * at the old address. So it repeats its alive message until they have forgotten the dead node.
 *
 * A claim counts only if it has a higher incarnation than the known address. A node that has started again begins with
 * incarnation 1, so it first learns the known incarnation from this member.
 */
import { Address, sameIp } from "../../base/address.ts";
import { Timer } from "../../base/timer_heap.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { Parts } from "./parts.ts";
import { type Alive, encodeAlive } from "../messages/messages.ts";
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
/** The time between two alive messages of the local node after its move. */
const REPEAT_MS = 5_000;

const writer = new MsgpackWriter();

/** An alive message with an address that is not the known one. */
interface Claim extends Alive {
  readonly address: Address;
}

/** The claims about one node. */
interface Pending {
  /** The claim with the highest incarnation. */
  newest: Claim;
  /** Runs while the name is in conflict. */
  readonly expiry: Timer;
}

export class AddressClaims {
  readonly #parts: Parts;
  /** By the name of the node. At most CLAIMS_MAX entries. */
  readonly #pending = new Map<string, Pending>();
  readonly #onLocalMove: () => void;
  readonly #repeatTimer = new Timer(() => this.#repeat());
  /** The latest move of the local node: its new address, and until when it repeats its alive message. */
  #move: { readonly to: Address; readonly endMs: number; isReported: boolean } | undefined = undefined;

  /** @param onLocalMove called once for each move of the local node, when the others have checked the new address. */
  constructor(parts: Parts, onLocalMove: () => void) {
    this.#parts = parts;
    this.#onLocalMove = onLocalMove;
    parts.membership.onAddressClaimed = (node, alive, port) => this.#onClaim(node, alive, port);
  }

  stop(): void {
    const { clock } = this.#parts.engine;
    clock.disarm(this.#repeatTimer);
    for (const { expiry } of this.#pending.values()) clock.disarm(expiry);
    this.#pending.clear();
  }

  /** See {@linkcode Memberlist.checkNamesake}. */
  checkNamesake(address: Address, done: (isRunning: boolean) => void): void {
    const { engine: { clock, local }, pinger } = this.#parts;
    pinger.ping({ name: local.name, address }, { effort: "full", isAtAddress: true }, (error) => {
      if (error !== undefined) this.#overrule(local.incarnation);
      // Later, because the caller may stop the memberlist, which still handles the packet with the ack.
      clock.arm(new Timer(() => done(error === undefined)), 0);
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
    const { engine: { awareness, clock, local, queue, table }, membership, pinger } = this.#parts;
    const { name } = node;
    const isFresh = queue.isRelaying();
    const target = { name, address: node === local ? claim.address : node.address };
    pinger.ping(target, { effort: isGone(node) ? "brief" : "full", isAtAddress: true }, (error) => {
      const { newest } = pending;
      if (error === undefined) {
        clock.arm(pending.expiry, CONFLICT_MS);
        membership.onConflict(table.get(name) ?? node, newest.addr, newest.port);
        return;
      }
      if (node === local || isFresh && awareness.score === 0) return onSilence();
      // The claim can be old, or the silence this member's own fault (Lifeguard IV-A). So the new address must answer.
      pinger.ping({ name, address: newest.address }, { effort: "brief" }, (error) => {
        if (error === undefined) onSilence();
        else this.#pending.delete(name);
      });
    });
    const onSilence = () => {
      this.#pending.delete(name);
      if (node === local) this.#overrule(pending.newest.incarnation);
      else membership.onMoved(pending.newest, target.address);
    };
    const pending: Pending = { newest: claim, expiry: new Timer(() => this.#pending.delete(name)) };
    this.#pending.set(name, pending);
  }

  /** The local node is at the address that it advertises, and at no other. */
  #overrule(incarnation: number): void {
    const { engine: { clock, local, options, table }, membership } = this.#parts;
    membership.self.overrule(incarnation);
    if (this.#move?.to.equals(local.address)) return;
    // HashiCorp's agents forget a dead node after `gossipToTheDeadMs` and one round of probes.
    const forgetMs = options.gossipToTheDeadMs + table.size * options.probeIntervalMs;
    const endMs = clock.nowMs() + options.gossipToTheDeadMs + forgetMs;
    this.#move = { to: local.address, endMs, isReported: false };
    clock.arm(this.#repeatTimer, options.probeTimeoutMs);
  }

  #repeat(): void {
    const { engine: { clock, local }, membership } = this.#parts;
    const move = this.#move!;
    if (isGone(local)) return;
    if (!move.isReported) this.#onLocalMove();
    move.isReported = true;
    membership.self.announceAgain();
    if (clock.nowMs() < move.endMs) clock.arm(this.#repeatTimer, REPEAT_MS);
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
