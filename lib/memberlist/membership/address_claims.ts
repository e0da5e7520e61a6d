/**
 * Handles address claims. A claim is an `alive` message that lists a known node at a different address.
 *
 * There are two possible causes. The node may have restarted with a new address, which is common for containers and
 * cloud hosts. Or two nodes may have the same name. To find out which, this member pings the old address:
 *
 * ```
 * unknown --claim--> asking --no answer from the old address--> the node has moved --> unknown
 *                      +------answer------> name conflict, for CONFLICT_MS ----------> unknown
 * ```
 * Every member runs its own check, because any single member might have a bad link to the old address. Claims are
 * gossiped immediately so that all members check at the same time.
 *
 * Special cases:
 * - If the claim is about the local node, the claimed address is pinged instead. If nobody answers, the local node
 *   announces its real address with a higher incarnation. The announcement is repeated, because HashiCorp's agents
 *   ignore it until their old entry expires.
 * - A claim is ignored unless its incarnation is higher than the one in the node table. A restarted node usually fails
 *   this test, because its incarnation is reset to 1. The node is then sent the stored incarnation, so that it can
 *   retry with a higher one.
 */
import { Address, sameIp } from "../../base/address.ts";
import { Timer } from "../../base/timer_heap.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { Parts } from "./parts.ts";
import { type Alive, encodeAlive } from "../messages/messages.ts";
import { isGone, type NodeState } from "../state/node_state.ts";

/**
 * The maximum number of address changes that can be verified at the same time. Changes over the limit are ignored. This
 * is safe because other members also verify each change, and then gossip the new address again.
 */
const CLAIMS_MAX = 128;
/**
 * How long a confirmed name conflict is remembered. During this time, address changes for the node are rejected without
 * sending a ping to verify them. This stops forged messages from triggering a flood of pings.
 */
const CONFLICT_MS = 3_000;
/** How often the local node repeats its `alive` message after changing address. */
const REPEAT_MS = 5_000;

const writer = new MsgpackWriter();

/** An `alive` message whose address differs from the node's known address. */
interface Claim extends Alive {
  readonly address: Address;
}

/** The state of an address change that is being verified. */
interface Pending {
  /** The `alive` message that announced the move. If there were several, the highest incarnation wins. */
  newest: Claim;
  /** The timer that expires a name conflict. Only started if two nodes turn out to have the same name. */
  readonly expiry: Timer;
}

export class AddressClaims {
  readonly #parts: Parts;
  /** The address changes that are being verified, keyed by node name. At most CLAIMS_MAX entries. */
  readonly #pending = new Map<string, Pending>();
  readonly #onLocalMove: () => void;
  readonly #repeatTimer = new Timer(() => this.#repeat());
  /** The local node's latest address change: the new address, and when to stop repeating the `alive` message. */
  #move: { readonly to: Address; readonly endMs: number; isReported: boolean } | undefined = undefined;

  /** @param onLocalMove called after this node changes its address, once peers have had time to verify the change. */
  constructor(parts: Parts, onLocalMove: () => void) {
    this.#parts = parts;
    this.#onLocalMove = onLocalMove;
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

  /**
   * Handles an `alive` message that lists `node` at a different address.
   * @param alive valid only during the call.
   */
  onAddressClaimed(node: NodeState, alive: Readonly<Alive>, port: number): void {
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
    // Handle one address claim about the local node at a time, and ignore any others that arrive in the meantime.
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
      // The old address did not answer, but that does not prove that the node moved. The `alive` message may be stale,
      // or this member may be too unhealthy to receive acks (Lifeguard IV-A). Ping the new address to be sure.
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
   * Gossips an `alive` message that announces a node's new address. Two precautions are needed for HashiCorp's agents:
   * - The message gets its own queue key, so that it does not replace a queued message about the old address.
   *   HashiCorp's agents reject the new address until they have forgotten the node, so they still need updates about
   *   the old address.
   * - Nothing is sent to the old address. If two agents share the name, one of them is still running there. That agent
   *   would start a name conflict vote for every message, and two concurrent votes can make the agent exit
   *   (protocol.md D.10).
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
