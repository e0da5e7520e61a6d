/** Binds the gossip transport with `node:dgram`: on Node.js, and on Deno without `--unstable-net`. */
import { Address } from "../../base/address.ts";
import type { Clock } from "../../base/ports.ts";
import type { FaultHook } from "../faults.ts";
import { listenError } from "../go_errors.ts";
import { pairDatagrams, pairListeners } from "../net/socket_pairs.ts";
import { type GossipSockets, SocketTransport } from "../net/socket_transport.ts";
import { type Connect, PORT_TRIES, type TcpListener, WILDCARD_V4, WILDCARD_V6 } from "../net/sockets.ts";
import type { GossipOptions } from "../platform.ts";
import { connectTcp } from "./node_connection.ts";
import { bindDatagrams, datagramSocket } from "./node_datagrams.ts";
import { NodeListener } from "./node_listener.ts";

/** The maximum number of streams in each direction. The program around this member needs open files, too. */
const STREAMS_MAX = 256;

/** The TCP sockets of a runtime. */
export interface Tcp {
  /** Rejects with the system's error. */
  listen(host: string, port: number): Promise<BoundListener["listener"]>;
  readonly connect: Connect;
}

/**
 * Binds UDP and TCP to one port.
 *
 * @param host an IP literal.
 * @param port 0 lets the system choose a port that is free for both TCP and UDP.
 * @throws {TransportError} `listen tcp 127.0.0.1:7946: bind: address already in use`. No socket stays open.
 * @throws {OptionError} when `host` is not an IP literal.
 */
export async function bindGossip(
  host: string,
  port: number,
  options: GossipOptions,
  clock: Clock,
  faults: FaultHook,
  tcp: Tcp = { listen: NodeListener.listen, connect: connectTcp },
): Promise<SocketTransport> {
  const wanted = Address.fromHost(host, port);
  for (let tries = 1;; tries++) {
    const { listener, boundHost, reach } = await bindListener(wanted, tcp);
    const bound = wanted.withPort(listener.port);
    try {
      const datagrams = datagramSocket(await bindDatagrams(boundHost, bound.port), faults);
      const first = { listener, datagrams, reach, connect: tcp.connect };
      const sockets = reach === "dual" ? await withIpv4(first, bound.port, tcp, faults) : first;
      return new SocketTransport(bound, sockets, options, clock, faults, STREAMS_MAX);
    } catch (error) {
      listener.close();
      const isTaken = (error as { code?: unknown }).code === "EADDRINUSE";
      if (port === 0 && tries < PORT_TRIES && isTaken) continue;
      throw listenError("udp", host, `${bound}`, error);
    }
  }
}

/** Adds the sockets for IPv4 that can still be bound. Usually those at `::` have taken the port for both families. */
async function withIpv4(
  v6: GossipSockets,
  port: number,
  tcp: Tcp,
  faults: FaultHook,
): Promise<GossipSockets> {
  const listener = await tcp.listen(WILDCARD_V4, port).catch(() => undefined);
  const udp = await bindDatagrams(WILDCARD_V4, port).catch(() => undefined);
  return {
    ...v6,
    listener: listener ? pairListeners(v6.listener, listener) : v6.listener,
    datagrams: udp ? pairDatagrams(v6.datagrams, datagramSocket(udp, faults)) : v6.datagrams,
  };
}

/** A TCP listener, the host that it is actually bound to, and the address families that it accepts. */
interface BoundListener extends Pick<GossipSockets, "reach"> {
  readonly listener: TcpListener & { readonly port: number };
  readonly boundHost: string;
}

async function bindListener(wanted: Address, tcp: Tcp): Promise<BoundListener> {
  const { host, port, isIpv6 } = wanted;
  if (host === WILDCARD_V4 || host === WILDCARD_V6) {
    // This fails for example if the system has no IPv6. Then only the address that the user gave is left.
    const listener = await tcp.listen(WILDCARD_V6, port).catch(() => undefined);
    if (listener !== undefined) return { listener, boundHost: WILDCARD_V6, reach: "dual" };
  }
  try {
    return { listener: await tcp.listen(host, port), boundHost: host, reach: isIpv6 ? "v6" : "v4" };
  } catch (error) {
    throw listenError("tcp", host, `${wanted}`, error);
  }
}
