/**
 * Binds the gossip sockets, using `node:dgram` for UDP. Used on Node.js, and on Deno when `--unstable-net` is not
 * enabled.
 */
import { Address } from "../../base/address.ts";
import { ListenError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import type { FaultHook } from "../faults.ts";
import { listenError } from "../go_errors.ts";
import { pairDatagrams, pairListeners } from "../net/socket_pairs.ts";
import { type GossipSockets, SocketTransport } from "../net/socket_transport.ts";
import {
  type Connect,
  type DatagramSocket,
  PORT_TRIES,
  type TcpListener,
  WILDCARD_MAPPED,
  WILDCARD_V4,
  WILDCARD_V6,
} from "../net/sockets.ts";
import type { GossipOptions } from "../platform.ts";
import { connectTcp } from "./node_connection.ts";
import { bindDatagrams, datagramSocket } from "./node_datagrams.ts";
import { NodeListener } from "./node_listener.ts";

/** The maximum number of streams in each direction. The host application needs file descriptors too. */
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
    const bound = await bindListener(wanted, tcp);
    const address = wanted.withPort(bound.listener.port);
    try {
      const sockets = await completeSockets(bound, address, tcp, faults);
      return new SocketTransport(address, sockets, options, clock, faults, STREAMS_MAX);
    } catch (error) {
      if (port === 0 && tries < PORT_TRIES && error instanceof ListenError && error.isInUse) continue;
      throw error;
    }
  }
}

/**
 * Binds the UDP socket for a listener, plus separate IPv4 sockets if the ones bound to `::` are IPv6-only.
 * @throws {ListenError} after it has closed all sockets, including the listener.
 */
async function completeSockets(
  bound: BoundListener,
  address: Address,
  tcp: Tcp,
  faults: FaultHook,
): Promise<GossipSockets> {
  const { boundHost, reach } = bound;
  const bindUdp = async (host: string) => datagramSocket(await bindDatagrams(host, address.port), faults);
  let listener: TcpListener = bound.listener;
  let datagrams: DatagramSocket | undefined;
  let network: "tcp" | "udp" = "tcp";
  try {
    const tcp4 = reach === "dual" && await bindIpv4((host) => tcp.listen(host, address.port));
    if (tcp4) listener = pairListeners(listener, tcp4);
    network = "udp";
    datagrams = await bindUdp(boundHost);
    const udp4 = reach === "dual" && await bindIpv4(bindUdp);
    if (udp4) datagrams = pairDatagrams(datagrams, udp4);
    return { listener, datagrams, reach, connect: tcp.connect };
  } catch (error) {
    listener.close();
    datagrams?.close();
    throw listenError(network, address.host, `${address}`, error);
  }
}

/**
 * Binds the IPv4 side of a port that is already bound at `::`. Rejects if another process has that side.
 * @returns undefined if it cannot be bound for another reason. Usually, the socket at `::` has both families.
 */
async function bindIpv4<T extends { close(): void }>(
  bind: (host: string) => Promise<T>,
): Promise<T | undefined> {
  try {
    return await bind(WILDCARD_V4);
  } catch (error) {
    if ((error as { code?: unknown }).code !== "EADDRINUSE") return undefined;
    const code = await bind(WILDCARD_MAPPED).then((socket) => socket.close(), (failure) => failure.code);
    if (code === "EINVAL") throw error;
    return undefined;
  }
}

/** A TCP listener, the host that it is actually bound to, and the address families that it accepts. */
interface BoundListener extends Pick<GossipSockets, "reach"> {
  readonly listener: TcpListener & { readonly port: number };
  readonly boundHost: string;
}

async function bindListener(wanted: Address, tcp: Tcp): Promise<BoundListener> {
  const { host, port, isIpv6 } = wanted;
  if (host === WILDCARD_V4 || host === WILDCARD_V6) {
    // This can fail, for example if the system has no IPv6. In that case, fall back to the address that the user gave.
    const listener = await tcp.listen(WILDCARD_V6, port).catch(() => undefined);
    if (listener !== undefined) return { listener, boundHost: WILDCARD_V6, reach: "dual" };
  }
  try {
    return { listener: await tcp.listen(host, port), boundHost: host, reach: isIpv6 ? "v6" : "v4" };
  } catch (error) {
    throw listenError("tcp", host, `${wanted}`, error);
  }
}
