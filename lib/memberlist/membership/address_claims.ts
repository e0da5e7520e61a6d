/**
 * Resolves address claims: alive messages that list a known node at a different address. Either the node restarted with
 * a new address, as containers and cloud hosts do, or two nodes share a name. Pinging the old address shows which:
 *
 * ```
 * unknown --claim--> asking --no answer from the old address--> the node has moved --> unknown
 *                      +------answer------> name conflict, for CONFLICT_MS ----------> unknown
 * ```
 * Every member runs its own check, because any single member might have a bad link to the old address. Claims are
 * gossiped immediately so that all members check at the same time.
 *
 * If the claim is about the local node, it pings the claimed address instead. If there is no answer, it announces
 * itself with a higher incarnation than the claim's. HashiCorp's agents ignore this announcement while they still list
 * the node at its old address, so it is repeated until they have dropped the old entry.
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
 * The maximum number of concurrent address checks. Excess claims are ignored, but they will arrive again, because other
 * members gossip the new address after finishing their own checks.
 */
const CLAIMS_MAX = 128;
/**
 * For this long after the old address answers, new claims are treated as conflicts without being checked. This limits
 * forged claims to one check per member in each such period.
 */
const CONFLICT_MS = 3_000;
/** How often the local node repeats its alive message after changing address. */
const REPEAT_MS = 5_000;

const writer = new MsgpackWriter();

/** An alive message whose address differs from the node's known address. */
interface Claim extends Alive {
  readonly address: Address;
}

/** The state of one node's address check. */
interface Pending {
  /** The claim with the highest incarnation. */
  newest: Claim;
  /** Armed while the name is in conflict. */
  readonly expiry: Timer;
}

export class AddressClaims {
  readonly #parts: Parts;
  /** Keyed by node name. At most CLAIMS_MAX entries. */
  readonly #pending = new Map<string, Pending>();
  readonly #onLocalMove: () => void;
  readonly #repeatTimer = new Timer(() => this.#repeat());
  /** The local node's latest address change: the new address, and when to stop repeating the alive message. */
  #move: { readonly to: Address; readonly endMs: number; isReported: boolean } | undefined = undefined;

  /** @param onLocalMove called once per local address change, after peers have had time to check the new address. */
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
      // Defer the callback: it may stop the memberlist, which is still processing the packet that carried the ack.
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
    // For the local node, only the first claimed address is checked.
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
      // The claim may be stale, or this member may be too unhealthy to receive acks (Lifeguard IV-A). Accept the move
      // only if the new address answers.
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

  /** Overrides a stale address for the local node by announcing its current address to the cluster. */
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
   * Gossips a claim under a separate queue key, so that it does not replace a queued message about the known address.
   * HashiCorp's agents still need that message.
   *
   * The claim is withheld from the node at the known address. A HashiCorp agent starts a name conflict vote for every
   * copy it receives, and two concurrent votes can make it exit (protocol.md D.10).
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
