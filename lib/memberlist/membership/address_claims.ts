/**
 * Resolves address claims: `alive` messages that list a known node at a different address. Either the node restarted
 * with a new address, as containers and cloud hosts do, or two nodes share a name. A ping to the old address tells the
 * two cases apart:
 *
 * ```
 * unknown --claim--> asking --no answer from the old address--> the node has moved --> unknown
 *                      +------answer------> name conflict, for CONFLICT_MS ----------> unknown
 * ```
 * Every member runs its own check, because any single member might have a bad link to the old address. Claims are
 * gossiped immediately so that all members check at the same time.
 *
 * A node that receives a claim about itself pings the claimed address instead. If there is no answer, the node
 * overrides the claim by announcing a higher incarnation. HashiCorp's agents ignore this announcement while they still
 * list the node at its old address, so it is repeated until they have dropped the old entry.
 *
 * A claim is considered only if its incarnation is higher than the known one. A restarted node begins at incarnation 1,
 * so this member first tells the node which incarnation it has to exceed.
 */
import { Address, sameIp } from "../../base/address.ts";
import { Timer } from "../../base/timer_heap.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { Parts } from "./parts.ts";
import { type Alive, encodeAlive } from "../messages/messages.ts";
import { isGone, type NodeState } from "../state/node_state.ts";

/**
 * The maximum number of address changes that can be verified at the same time. Any others can safely be ignored,
 * because other members will gossip the new address again once they have verified it.
 */
const CLAIMS_MAX = 128;
/**
 * How long a confirmed name conflict is remembered. During this time, messages that give the node a different address
 * are rejected without another ping. This stops forged messages from triggering a flood of pings.
 */
const CONFLICT_MS = 3_000;
/** How often the local node repeats its `alive` message after changing address. */
const REPEAT_MS = 5_000;

const writer = new MsgpackWriter();

/** An `alive` message whose address differs from the node's known address. */
interface Claim extends Alive {
  readonly address: Address;
}

/** Tracks a check of whether a node has really moved to a new address. */
interface Pending {
  /** The newest `alive` message, by incarnation, that gives the node a different address. */
  newest: Claim;
  /** Started when two nodes turn out to share the name. When it fires, the conflict is forgotten. */
  readonly expiry: Timer;
}

export class AddressClaims {
  readonly #parts: Parts;
  /** Keyed by node name. At most CLAIMS_MAX entries. */
  readonly #pending = new Map<string, Pending>();
  readonly #onLocalMove: () => void;
  readonly #repeatTimer = new Timer(() => this.#repeat());
  /** The local node's latest address change: the new address, and when to stop repeating the `alive` message. */
  #move: { readonly to: Address; readonly endMs: number; isReported: boolean } | undefined = undefined;

  /** @param onLocalMove called after this node changes its address, once peers have had time to verify the change. */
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
      // Defer the callback, because it might stop the memberlist in the middle of processing a packet.
      clock.arm(new Timer(() => done(error === undefined)), 0);
    });
  }

  /** @param alive a message that lists `node` at a different address. Valid only during the call. */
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
    // If several messages give this node a different address, check only the first one.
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
      // The old address did not answer, but that proves little here: the message may be stale, or this member may be
      // too unhealthy to receive acks (Lifeguard IV-A). Accept the move only if the new address answers.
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

  /** Broadcasts this node's current address, to correct members that still have an old one. */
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
   * Gossips an `alive` message that gives a node a new address. It gets its own queue key so that it does not replace a
   * queued message about the old address, which HashiCorp's agents still need.
   *
   * The message is never sent to the old address. A HashiCorp agent there would start a vote on the name conflict each
   * time it received the message, and two concurrent votes can make it exit (protocol.md D.10).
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
