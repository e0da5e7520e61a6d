/**
 * Asks whether a node runs at an address, with pings to its name. No other node answers them, so another cluster at
 * the address learns nothing (protocol.md C.16). Unlike a probe, the result changes no status and no health score.
 *
 * Where one lost packet must not decide, the ping takes all ways:
 *
 * ```
 * 0       UDP ping, and a ping over TCP          T: the probe timeout
 * T / 2   UDP ping. Other members ping the address too, unless another agent has closed the connection
 * T       UDP ping. A brief ping ends here, and so does a full one if another process or none is at the address
 * 3 T / 2 UDP ping
 * 2 T     the end: nobody has answered
 * ```
 * The first ack ends the ping. If this process was paused, the ack can be unread, and the datagrams begin again.
 */
import { TransportError } from "../../base/errors.ts";
import { Timer } from "../../base/timer_heap.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { encodeIndirectPing, encodePing, pingFrom } from "../messages/messages.ts";
import type { Network } from "../network/network.ts";
import type { AckSink } from "../state/ack_registry.ts";
import { NodeStatus } from "../state/node_state.ts";
import { isLate } from "./lateness.ts";
import { pingOverTcp, type PingTarget } from "./stream_ping.ts";

/**
 * The number of UDP pings of each effort. `datagram` waits one probe interval for its ack. `stream` is one ping over
 * TCP, which arrives wherever a push/pull would. `brief` and `full` take all ways.
 */
const DATAGRAMS = { datagram: 1, stream: 0, brief: 2, full: 4 } as const;

export interface PingOptions {
  readonly effort: keyof typeof DATAGRAMS;
  /** If true, a node that listens at the address but advertises another one does not answer. */
  readonly isAtAddress?: boolean;
  /** If true, UDP pings lack the name of this node. The receiver then answers, and does nothing else. */
  readonly isAnonymous?: boolean;
}

/** @param error undefined after an ack. Otherwise the failure of the ping over TCP, or else a timeout. */
export type PingEnd = (error?: Error) => void;

/** True if the error of a ping shows that the address has another agent (`closed`), or no process at all (`refused`). */
export function isAbsent(error: Error | undefined): error is TransportError {
  return error instanceof TransportError && (error.kind === "closed" || error.kind === "refused");
}

const NO_ACK = new TransportError("timeout", "no ack");

// Only one message is encoded at a time, so all pings can share the writer.
const writer = new MsgpackWriter();

export class Pinger {
  readonly #network: Network;
  /** The callers bound their number. */
  readonly #running = new Set<RunningPing>();

  constructor(network: Network) {
    this.#network = network;
  }

  /** @param done called once, after this method has returned. Not called after {@linkcode stop}. */
  ping(target: PingTarget, options: PingOptions, done: PingEnd): void {
    const ping: RunningPing = new RunningPing(this.#network, target, options, (error) => {
      if (!this.#running.delete(ping)) return;
      ping.stop();
      done(error);
    });
    this.#running.add(ping);
  }

  stop(): void {
    for (const ping of this.#running) ping.stop();
    this.#running.clear();
  }
}

class RunningPing implements AckSink {
  readonly #network: Network;
  readonly #target: PingTarget;
  readonly #options: PingOptions;
  readonly #end: PingEnd;
  readonly #timer = new Timer(() => this.#onTimer());
  readonly #seqNo: number;
  #sent = 0;
  #error: Error = NO_ACK;

  constructor(network: Network, target: PingTarget, options: PingOptions, end: PingEnd) {
    this.#network = network;
    this.#target = target;
    this.#options = options;
    this.#end = end;
    this.#seqNo = network.engine.acks.register(this);
    const { tcpPings, tcpTimeoutMs } = network.engine.options;
    if (options.effort === "stream") {
      this.#sendOverTcp(tcpTimeoutMs);
      return;
    }
    this.#sendDatagram();
    if (options.effort !== "datagram" && tcpPings) this.#sendOverTcp(DATAGRAMS.full * this.#intervalMs);
  }

  stop(): void {
    const { acks, clock } = this.#network.engine;
    acks.release(this.#seqNo);
    clock.disarm(this.#timer);
  }

  onAck(): void {
    this.#end();
  }

  get #intervalMs(): number {
    const { probeIntervalMs, probeTimeoutMs } = this.#network.engine.options;
    return this.#options.effort === "datagram" ? probeIntervalMs : probeTimeoutMs / 2;
  }

  #onTimer(): void {
    const error = this.#error;
    if (isLate(this.#network.engine.clock, this.#timer, this.#intervalMs)) this.#sent = 0;
    if (this.#sent >= DATAGRAMS[isAbsent(error) ? "brief" : this.#options.effort]) return this.#end(error);
    if (this.#sent === 1 && !(isAbsent(error) && error.kind === "closed")) this.#askHelpers();
    this.#sendDatagram();
  }

  #sendDatagram(): void {
    const { engine: { clock, local }, sender } = this.#network;
    const { name, address } = this.#target;
    const { isAtAddress, isAnonymous } = this.#options;
    clock.arm(this.#timer, this.#intervalMs);
    this.#sent++;
    const at = isAtAddress ? String(address) : "";
    const sourceNode = isAnonymous ? "" : local.name;
    encodePing(writer.reset(), { ...pingFrom(local, this.#seqNo, name), at, sourceNode });
    sender.sendAlone(address, writer.view());
  }

  #askHelpers(): void {
    const { engine: { local, options, table }, sender } = this.#network;
    const { name: node, address: { ip: target, port } } = this.#target;
    const helpers = table.sample(
      options.indirectChecks,
      ({ name, status }) => status === NodeStatus.alive && name !== node && name !== local.name,
    );
    encodeIndirectPing(writer.reset(), { ...pingFrom(local, this.#seqNo, node), target, port, nack: false });
    for (const { address } of helpers) sender.sendAlone(address, writer.view());
  }

  #sendOverTcp(timeoutMs: number): void {
    const { effort, isAtAddress = false } = this.#options;
    pingOverTcp(this.#network, this.#target, { timeoutMs, isAtAddress }, (error) => {
      if (error === undefined) return this.#end();
      const isDenied = error instanceof TransportError && error.kind === "closed";
      this.#error = isDenied
        ? new TransportError("closed", `the agent there does not answer as ${this.#target.name}`)
        : error;
      if (effort === "stream") this.#end(this.#error);
    });
  }
}
