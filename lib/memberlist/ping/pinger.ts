/**
 * Checks whether a particular node is running at an address. Each ping carries the node's name and is ignored by any
 * other node, so nothing leaks if the address now belongs to another cluster (protocol.md C.16). Unlike a probe, the
 * check does not affect the node's status or the health score.
 *
 * To tolerate packet loss, `brief` and `full` checks combine UDP, TCP and indirect pings:
 *
 * ```
 * 0       UDP ping and TCP ping                  T: the probe timeout
 * T / 2   UDP ping. Also indirect pings, unless a different agent closed the TCP connection
 * T       UDP ping. A brief check ends here, as does a full one if the TCP connection was closed or refused
 * 3 T / 2 UDP ping
 * 2 T     the check times out
 * ```
 * The first ack completes the check. If this process was paused, an ack may still be waiting in the socket buffer, so
 * the UDP sequence starts over.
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
 * The number of UDP pings sent for each value of the `effort` option. `datagram` sends one and waits a probe interval
 * for the ack. `stream` uses only TCP, as a push/pull does. `brief` and `full` combine UDP, TCP and indirect pings.
 */
const DATAGRAMS = { datagram: 1, stream: 0, brief: 2, full: 4 } as const;

export interface PingOptions {
  readonly effort: keyof typeof DATAGRAMS;
  /** If true, the node answers only if the ping was sent to its advertised address, not to another of its addresses. */
  readonly isAtAddress?: boolean;
  /** If true, UDP pings omit the sender's name, so the receiver answers without taking any other action. */
  readonly isAnonymous?: boolean;
}

/** @param error undefined on success. On failure, the TCP ping's error if there was one, otherwise a timeout. */
export type PingEnd = (error?: Error) => void;

/**
 * True if a ping error shows that a different agent is at the address (`closed`) or nothing is listening (`refused`).
 */
export function isAbsent(error: Error | undefined): error is TransportError {
  return error instanceof TransportError && (error.kind === "closed" || error.kind === "refused");
}

const NO_ACK = new TransportError("timeout", "no ack");

// Only one message is encoded at a time, so all pings can share the writer.
const writer = new MsgpackWriter();

export class Pinger {
  readonly #network: Network;
  /** The pings in progress. Callers are responsible for limiting how many they start. */
  readonly #running = new Set<RunningPing>();

  constructor(network: Network) {
    this.#network = network;
  }

  /** @param done called once, asynchronously, unless {@linkcode stop} cancels the ping. */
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
