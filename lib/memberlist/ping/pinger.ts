/**
 * Checks whether a particular node is running at an address. Unlike a probe, the check does not affect the node's
 * status or the health score.
 *
 * Each ping names the expected node, and other nodes ignore the ping. If the address now belongs to a node in another
 * cluster, that node is therefore not mistaken for the expected one (protocol.md C.16).
 *
 * To tolerate packet loss, a check can send several pings, and succeeds on the first ack. For example, with a probe
 * timeout of 500 ms:
 *
 * - 0 ms: send a UDP ping and a TCP ping.
 * - 250 ms: send a second UDP ping. Also send indirect pings, unless the peer closed the TCP connection.
 * - 500 ms: give up if the caller asked for a brief check, or if the TCP connection was closed or refused. Otherwise,
 *   send a third UDP ping.
 * - 750 ms: send a fourth UDP ping.
 * - 1000 ms: give up.
 *
 * If this process was paused, the UDP pings start over, because an ack may be waiting unread in the socket buffer.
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
 * The maximum number of UDP pings for each value of {@linkcode PingOptions.effort}:
 * - `datagram` sends one UDP ping and waits one probe interval for the ack.
 * - `stream` sends no UDP pings, only a TCP ping.
 * - `brief` sends up to two UDP pings, and `full` sends up to four. Both also use TCP and indirect pings.
 */
const DATAGRAMS = { datagram: 1, stream: 0, brief: 2, full: 4 } as const;

export interface PingOptions {
  readonly effort: keyof typeof DATAGRAMS;
  /** If true, the node answers only if the ping was sent to the node's advertised address. */
  readonly isAtAddress?: boolean;
  /** If true, UDP pings omit the sender's name. This stops the receiver from pinging back or starting a push/pull. */
  readonly isAnonymous?: boolean;
}

/**
 * Called when a ping finishes.
 * @param error undefined on success. On failure, this is the TCP error, or a timeout if there was no TCP error.
 */
export type PingEnd = (error?: Error) => void;

/**
 * True if a ping error shows that the node is not at the address. `closed` means that a different agent is listening
 * there, and `refused` means that nothing is listening.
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

  /** Pings a node. @param done called once, asynchronously, unless {@linkcode stop} cancels the ping. */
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
