/** Binds TCP and UDP sockets to the same port. Binding to `0.0.0.0` also listens on IPv6, if available. */
import { joinHostPort, parseIp } from "../../base/address.ts";
import { TransportError } from "../../base/errors.ts";
import { attempt } from "../../base/attempt.ts";
import { listenError } from "../go_errors.ts";
import { type AddressFamilies, PORT_TRIES, WILDCARD_MAPPED, WILDCARD_V4, WILDCARD_V6 } from "./sockets.ts";
import { closeQuietly } from "./stream_io.ts";

export interface BoundSockets {
  readonly listener: Deno.TcpListener;
  readonly datagrams: Deno.DatagramConn;
  readonly reach: AddressFamilies;
  readonly port: number;
}

/**
 * Binds TCP and UDP to one port.
 *
 * @param host an IP literal. `0.0.0.0` means all IPv4 addresses, and also all IPv6 addresses if the system allows it.
 * @param port 0 lets the system choose a port that is free for both TCP and UDP.
 * @throws {TransportError} for example `listen udp 127.0.0.1:7946: bind: address already in use`. No socket stays open.
 */
export function bindSockets(host: string, port: number): BoundSockets {
  // The executable is built with --unstable-net. `deno install` and `deno run` need the flag unless they read deno.json.
  if (!("listenDatagram" in Deno)) {
    throw new TransportError("local", "Deno allows no UDP: run or install this program with --unstable-net");
  }
  for (let tries = 1;; tries++) {
    const { listener, boundHost, reach } = bindListener(host, port);
    const boundPort = listener.addr.port;
    try {
      const datagrams = Deno.listenDatagram({ transport: "udp", hostname: boundHost, port: boundPort });
      return { listener, datagrams, reach, port: boundPort };
    } catch (error) {
      closeQuietly(listener);
      if (port === 0 && tries < PORT_TRIES && error instanceof Deno.errors.AddrInUse) continue;
      throw listenError("udp", host, joinHostPort(host, boundPort), error);
    }
  }
}

/** A TCP listener, the host that it is actually bound to, and the address families that it accepts. */
export interface BoundListener {
  readonly listener: Deno.TcpListener;
  readonly boundHost: string;
  readonly reach: AddressFamilies;
}

/**
 * Binds a TCP listener. With the host `0.0.0.0`, the listener also accepts IPv6 connections, if the system allows this.
 *
 * @throws {TransportError} for example `listen tcp 127.0.0.1:7373: bind: address already in use`.
 */
export function bindListener(host: string, port: number): BoundListener {
  if (host === WILDCARD_V4 || host === WILDCARD_V6) {
    const listener = tryBindDual(port);
    if (listener !== undefined) return { listener, boundHost: WILDCARD_V6, reach: "dual" };
  }
  try {
    const listener = Deno.listen({ hostname: host, port });
    return { listener, boundHost: host, reach: parseIp(host)?.length === 16 ? "v6" : "v4" };
  } catch (error) {
    throw listenError("tcp", host, joinHostPort(host, port), error);
  }
}

/** Returns a listener that accepts IPv4 and IPv6; undefined when that is not possible. */
function tryBindDual(port: number): Deno.TcpListener | undefined {
  // This fails for example if the system has no IPv6. The caller then tries the address that the user gave.
  const dual = attempt(() => Deno.listen({ hostname: WILDCARD_V6, port }));
  if (dual === undefined) return undefined;
  // If `dual` accepts IPv4, this bind fails. But it also fails if another process holds the IPv4 port.
  const v4 = attempt(() => Deno.listen({ hostname: WILDCARD_V4, port: dual.addr.port }));
  if (v4 === undefined && !separatesFamilies(dual.addr.port)) return dual;
  if (v4 !== undefined) closeQuietly(v4);
  closeQuietly(dual);
  return undefined;
}

/**
 * True if a socket bound to `::` is IPv6-only: on Windows, and on Linux with `net.ipv6.bindv6only`.
 * @param port a TCP port that this process has bound at `::`, so that the test opens no other port.
 */
export function separatesFamilies(port: number): boolean {
  if (Deno.build.os === "windows") return true;
  try {
    closeQuietly(Deno.listen({ hostname: WILDCARD_MAPPED, port }));
    return false;
  } catch (error) {
    return (error as { code?: unknown }).code === "EINVAL";
  }
}
