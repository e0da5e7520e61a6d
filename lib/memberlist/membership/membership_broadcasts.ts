/** Encodes `alive`, `suspect` and `dead` messages and queues them for gossip. See protocol.md C.12. */
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { BroadcastQueue, Urgency } from "../state/broadcast_queue.ts";
import {
  type Accusation,
  encodeAccusation,
  encodeAlive,
  MessageType,
  versionBytes,
} from "../messages/messages.ts";
import { isGone, type NodeState } from "../state/node_state.ts";
import { NODES_MAX } from "../state/node_table.ts";

/**
 * Queues membership messages for gossip, keeping only the newest message about each node. The queue is limited to
 * {@linkcode NODES_MAX} messages. Otherwise, a hostile peer could add fake nodes faster than the queue drains.
 */
export class MembershipBroadcasts {
  readonly #queue: BroadcastQueue;
  readonly #localName: string;
  readonly #writer = new MsgpackWriter(1024);

  constructor(queue: BroadcastQueue, localName: string) {
    this.#queue = queue;
    this.#localName = localName;
  }

  /**
   * Queues an `alive` message.
   * @param onSent called when the transmit limit is reached or a newer message replaces this one.
   */
  alive(node: NodeState, onSent?: () => void): void {
    this.#encodeAlive(node);
    this.#send(node.name, this.#urgencyOf(node.name), onSent);
  }

  /** Queues the `alive` message for a newly discovered node. */
  joined(node: NodeState): void {
    this.#encodeAlive(node);
    this.#send(node.name, "routine");
  }

  /**
   * Encodes what this member knows about a node:
   * - If the node is live, the result is an `alive` message.
   * - If the node died or left, the result is a `suspect` message. This prompts a restarted node to announce itself.
   *
   * The result is valid until the next call on this object.
   */
  encodeKnown(node: NodeState): Uint8Array {
    if (isGone(node)) return this.encodeSuspicion(node.name, node.incarnation);
    this.#encodeAlive(node);
    return this.#writer.view();
  }

  /** Encodes a `suspect` message for the node to refute. The result is valid until the next call on this object. */
  encodeSuspicion(node: string, incarnation: number): Uint8Array {
    return this.#encode(MessageType.suspect, { incarnation, node, from: this.#localName, refused: false });
  }

  /** Encodes a `dead` message saying that the node left. The result is valid until the next call on this object. */
  encodeLeave(node: string, incarnation: number): Uint8Array {
    return this.#encode(MessageType.dead, { incarnation, node, from: node, refused: false });
  }

  suspect(accusation: Readonly<Accusation>): void {
    this.#encode(MessageType.suspect, accusation);
    this.#send(accusation.node, this.#urgencyOf(accusation.from));
  }

  /**
   * Queues a `dead` message.
   * @param onSent called when the transmit limit is reached or a newer message replaces this one.
   */
  dead(accusation: Readonly<Accusation>, onSent?: () => void): void {
    this.#encode(MessageType.dead, accusation);
    this.#send(accusation.node, this.#urgencyOf(accusation.from), onSent);
  }

  #encode(
    type: typeof MessageType.suspect | typeof MessageType.dead,
    accusation: Readonly<Accusation>,
  ): Uint8Array {
    encodeAccusation(this.#writer.reset(), type, accusation);
    return this.#writer.view();
  }

  #encodeAlive({ incarnation, name: node, ip: addr, port, meta, versions }: NodeState): void {
    encodeAlive(this.#writer.reset(), { incarnation, node, addr, port, meta, vsn: versionBytes(versions) });
  }

  /** Returns a message's urgency, which depends on who created the message. `from` is the creator's name. */
  #urgencyOf(from: string): Urgency {
    return from === this.#localName ? "own" : "relayed";
  }

  /** Queues the encoded message. */
  #send(node: string, urgency: Urgency, onSent?: () => void): void {
    this.#queue.queue(this.#writer.view(), node, onSent, urgency);
    this.#queue.prune(NODES_MAX);
  }
}
