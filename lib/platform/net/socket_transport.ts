/** Implements the gossip transport over real sockets, using the same port for UDP and TCP. */
import type { Address } from "../../base/address.ts";
import type { Clock, ExchangeSink, TransportSink } from "../../base/ports.ts";
import { TransportCounters } from "../../base/transport_counters.ts";
import { ExchangeClient } from "./exchange_client.ts";
import { ExchangeServer } from "./exchange_server.ts";
import type { FaultHook } from "../faults.ts";
import type { GossipOptions, GossipTransport } from "../platform.ts";
import type { AddressFamilies, Connect, DatagramSocket, TcpListener } from "./sockets.ts";
import { StreamBudget, streamLimits } from "../../base/transport_limits.ts";
import { UdpSocket } from "./udp_socket.ts";

/** The bound sockets of a runtime. */
export interface GossipSockets {
  readonly listener: TcpListener;
  readonly datagrams: DatagramSocket;
  /** The address families that both sockets serve. */
  readonly reach: AddressFamilies;
  readonly connect: Connect;
}

export class SocketTransport implements GossipTransport {
  bound: Address;
  readonly counters = new TransportCounters();
  readonly #inbound: ConstructorParameters<typeof ExchangeServer>[1];
  readonly #onSendFailed: GossipOptions["onSendFailed"];
  #udp: UdpSocket;
  #server: ExchangeServer;
  #sink: TransportSink | undefined = undefined;
  readonly #client: ExchangeClient;
  protected readonly outboundBudget: StreamBudget;

  /**
   * No packet or request is delivered before {@linkcode start}.
   * @param bound the address of the sockets, as the user wrote it.
   * @param streamsMax the maximum number of streams in each direction.
   */
  constructor(
    bound: Address,
    { listener, datagrams, reach, connect }: GossipSockets,
    { tcpTimeoutMs: timeoutMs, onSendFailed }: GossipOptions,
    clock: Clock,
    faults: FaultHook,
    streamsMax = Infinity,
  ) {
    const limits = streamLimits(streamsMax);
    const { counters } = this;
    this.bound = bound;
    this.#onSendFailed = onSendFailed;
    this.#udp = new UdpSocket(datagrams, reach, counters, onSendFailed);
    this.#inbound = { clock, faults, budget: new StreamBudget(limits), counters, timeoutMs };
    this.#server = new ExchangeServer(listener, this.#inbound);
    this.outboundBudget = new StreamBudget(limits);
    this.#client = new ExchangeClient({ clock, faults, budget: this.outboundBudget, connect });
  }

  /** Closes the listening sockets and switches to new ones. Outbound exchanges are not affected. */
  protected replaceSockets(bound: Address, { listener, datagrams, reach }: GossipSockets): void {
    this.#udp.close();
    this.#server.close();
    this.bound = bound;
    this.#udp = new UdpSocket(datagrams, reach, this.counters, this.#onSendFailed);
    this.#server = new ExchangeServer(listener, this.#inbound);
    if (this.#sink !== undefined) this.start(this.#sink);
  }

  start(sink: TransportSink): void {
    this.#sink = sink;
    this.#udp.start(sink);
    this.#server.start(sink);
  }

  sendPacket(to: Address, bytes: Uint8Array): boolean {
    return this.#udp.send(to, bytes);
  }

  openExchange(to: Address, request: Uint8Array, timeoutMs: number, sink: ExchangeSink): void {
    this.#client.open(to, request, timeoutMs, sink);
  }

  close(): void {
    this.#udp.close();
    this.#server.close();
    this.#client.close();
  }
}
