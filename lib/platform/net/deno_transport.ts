/** Implements the gossip transport using Deno's sockets. */
import { Address } from "../../base/address.ts";
import { ListenError } from "../../base/errors.ts";
import type { Clock, FrameReader } from "../../base/ports.ts";
import type { Channel } from "./channel.ts";
import { connect, tcpListener } from "./deno_tcp.ts";
import { bindSockets, separatesFamilies } from "./bind_sockets.ts";
import { datagramSocket } from "./deno_datagrams.ts";
import type { FaultHook } from "../faults.ts";
import type { GossipOptions } from "../platform.ts";
import { LossWatch } from "./loss_watch.ts";
import { pairDatagrams, pairListeners } from "./socket_pairs.ts";
import { PORT_TRIES, WILDCARD_V4, WILDCARD_V6 } from "./sockets.ts";
import { type GossipSockets, SocketTransport } from "./socket_transport.ts";
import { TcpChannel } from "./tcp_channel.ts";

export class DenoTransport extends SocketTransport {
  readonly #open: (host: string, port: number) => BoundSockets;

  /**
   * Binds UDP and TCP. If the constructor throws, no socket stays open.
   *
   * @param host an IP literal.
   * @param streamsMax the maximum number of streams in each direction.
   * @throws {TransportError} `listen tcp 127.0.0.1:7946: bind: address already in use`.
   * @throws {OptionError} when `host` is not an IP literal.
   */
  constructor(
    host: string,
    port: number,
    options: GossipOptions,
    clock: Clock,
    faults: FaultHook,
    streamsMax?: number,
  ) {
    const open = (host: string, port: number) => openSockets(host, port, options, faults);
    const { bound, sockets } = open(host, port);
    super(bound, sockets, options, clock, faults, streamsMax);
    this.#open = open;
  }

  openChannel(to: Address, newFrameReader: () => FrameReader): Channel {
    return new TcpChannel(to, newFrameReader, connect, this.outboundBudget);
  }

  rebind(host: string): void {
    const { bound, sockets } = this.#open(host, this.bound.port);
    this.replaceSockets(bound, sockets);
  }
}

interface BoundSockets {
  readonly bound: Address;
  readonly sockets: GossipSockets;
}

/** A wildcard covers IPv4 and IPv6. Without dual-stack sockets, each available family gets its own sockets. */
function openSockets(host: string, port: number, options: GossipOptions, faults: FaultHook): BoundSockets {
  for (let tries = 1;; tries++) {
    const first = openFamily(host, port, options, faults);
    const { bound, sockets } = first;
    if (sockets.reach === "dual" || bound.host !== WILDCARD_V4 && bound.host !== WILDCARD_V6) return first;
    try {
      return pair(first, openFamily(bound.isIpv6 ? WILDCARD_V4 : WILDCARD_V6, bound.port, options, faults));
    } catch (error) {
      // As with a dual-stack socket, IPv6 is optional for a wildcard, but the IPv4 port must be free.
      const isTaken = error instanceof ListenError && error.isInUse;
      if (!(isTaken && bound.isIpv6 && separatesFamilies(bound.port))) return first;
      sockets.listener.close();
      sockets.datagrams.close();
      if (port !== 0 || tries === PORT_TRIES) throw error;
    }
  }
}

function pair({ bound, sockets }: BoundSockets, other: BoundSockets): BoundSockets {
  const [v6, v4] = bound.isIpv6 ? [sockets, other.sockets] : [other.sockets, sockets];
  const listener = pairListeners(v6.listener, v4.listener);
  const datagrams = pairDatagrams(v6.datagrams, v4.datagrams);
  return { bound, sockets: { listener, datagrams, reach: "dual", connect } };
}

function openFamily(host: string, port: number, options: GossipOptions, faults: FaultHook): BoundSockets {
  const wanted = Address.fromHost(host, port);
  const bound = bindSockets(wanted.host, port);
  const lossWatch = new LossWatch(bound.datagrams, options.onPacketsLost);
  const sockets = {
    listener: tcpListener(bound.listener),
    datagrams: datagramSocket(bound.datagrams, faults, lossWatch),
    reach: bound.reach,
    connect,
  };
  return { bound: wanted.withPort(bound.port), sockets };
}
