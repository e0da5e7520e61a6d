/**
 * Asks whether a node still runs at an address. address_claims.ts and missed_leaves.ts use the answer.
 *
 * One lost packet must not decide. So the address gets several pings over UDP, one over TCP, and pings of other members:
 *
 * ```
 * 0       UDP ping, and a ping over TCP          T: the probe timeout
 * T / 2   UDP ping. Other members ping the address too, unless its process has refused the ping over TCP
 * T       UDP ping. If another process or none is at the address, the check ends here
 * 3 T / 2 UDP ping
 * 2 T     the end: nobody has answered
 * ```
 * The first ack ends the check. If this process was paused, the ack can be unread, and the check begins again.
 */
import { TransportError } from "../../base/errors.ts";
import { Timer } from "../../base/timer_heap.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { NodeStatus } from "../state/node_state.ts";
import { encodeIndirectPing, encodePing, pingFrom } from "../messages/messages.ts";
import type { AckSink } from "../state/ack_registry.ts";
import type { Network } from "../network/network.ts";
import { isLate } from "./lateness.ts";
import { pingOverTcp, type PingTarget } from "./stream_ping.ts";

/** The number of UDP pings, half a probe timeout apart. */
const PINGS = 4;
/** The number of UDP pings if the node is dead, or if its process is not at the address. */
const PINGS_OF_GONE = 2;

// Only one message is encoded at a time, so all checks can share the writer.
const writer = new MsgpackWriter();

export class AddressCheck implements AckSink {
  readonly #parts: Network;
  readonly #target: PingTarget;
  readonly #onEnd: (isAnswered: boolean) => void;
  readonly #timer = new Timer(() => this.#onTimer());
  readonly #seqNo: number;
  #pingsMax: number;
  #pings = 0;
  /** True if the process at the address has closed the connection without an ack: it is not the node. */
  #isDenied = false;

  /**
   * @param target the name of the node, and the address to ask.
   * @param isGone true if the node is dead. Then fewer pings are enough.
   * @param onEnd called once, unless {@linkcode stop} ends the check.
   */
  constructor(
    parts: Network,
    target: PingTarget,
    isGone: boolean,
    onEnd: (isAnswered: boolean) => void,
  ) {
    this.#parts = parts;
    this.#target = target;
    this.#pingsMax = isGone ? PINGS_OF_GONE : PINGS;
    this.#onEnd = onEnd;
    this.#seqNo = parts.engine.acks.register(this);
    this.#ping();
    if (parts.engine.options.tcpPings) this.#pingOverTcp();
  }

  stop(): void {
    const { acks, clock } = this.#parts.engine;
    acks.release(this.#seqNo);
    clock.disarm(this.#timer);
  }

  onAck(): void {
    this.#end(true);
  }

  get #intervalMs(): number {
    return this.#parts.engine.options.probeTimeoutMs / 2;
  }

  #ping(): void {
    const { engine: { clock, local }, sender } = this.#parts;
    clock.arm(this.#timer, this.#intervalMs);
    this.#pings++;
    const { name, address } = this.#target;
    encodePing(writer.reset(), { ...pingFrom(local, this.#seqNo, name), at: String(address) });
    sender.sendAlone(address, writer.view());
  }

  #onTimer(): void {
    if (isLate(this.#parts.engine.clock, this.#timer, this.#intervalMs)) this.#pings = 0;
    if (this.#pings >= this.#pingsMax) return this.#end(false);
    if (this.#pings === 1 && !this.#isDenied) this.#askHelpers();
    this.#ping();
  }

  #askHelpers(): void {
    const { engine: { local, options, table }, sender } = this.#parts;
    const { name: node, address: { ip: target, port } } = this.#target;
    const helpers = table.sample(
      options.indirectChecks,
      ({ name, status }) => status === NodeStatus.alive && name !== node && name !== local.name,
    );
    const request = { ...pingFrom(local, this.#seqNo, node), target, port, nack: false };
    for (const { address } of helpers) {
      encodeIndirectPing(writer.reset(), request);
      sender.sendAlone(address, writer.view());
    }
  }

  #pingOverTcp(): void {
    const timeoutMs = PINGS * this.#intervalMs;
    pingOverTcp(this.#parts, this.#target, { timeoutMs, isAtAddress: true }, (error) => {
      if (!this.#timer.armed) return;
      if (error === undefined) return this.#end(true);
      if (!(error instanceof TransportError)) return;
      this.#isDenied = error.kind === "closed";
      if (this.#isDenied || error.kind === "refused") this.#pingsMax = PINGS_OF_GONE;
    });
  }

  #end(isAnswered: boolean): void {
    this.stop();
    this.#onEnd(isAnswered);
  }
}
