/**
 * Provides the multicast sockets for mDNS. They send queries to multicast groups on the local network, receive packets
 * addressed to those groups, and reply to the senders.
 */
import { attempt } from "../../base/attempt.ts";
import { splitLabel } from "../address_labels.ts";
import type { FaultHook } from "../faults.ts";
import type { MulticastLink, MulticastOptions } from "../platform.ts";
import { receivePackets } from "./deno_datagrams.ts";
import { closeQuietly } from "./stream_io.ts";

/** The largest packet that a local network carries (jumbo frames). */
const RECEIVE_BYTES = 9_000;

/** A network interface with its IPv4 or its IPv6 addresses. */
interface LocalInterface {
  readonly name: string;
  readonly addresses: readonly string[];
  /** The system's interface index; 0 when unknown. */
  readonly index: number;
}

/** A socket that has joined a group. */
interface Membership {
  readonly socket: Deno.DatagramConn;
  /**
   * A query sends one packet on each route: from the address `from` to the group `to`. At most one route for each
   * address of an interface.
   */
  readonly routes: readonly { readonly from: string; readonly to: string }[];
  /** The zone of link-local addresses, such as `%eth0`. Empty for IPv4. */
  readonly zone: string;
}

/** Joins the multicast groups. Ignores a group that cannot be joined. @throws {Error} when no group can be joined. */
export async function openMulticast(
  { interfaceName, port, groups }: MulticastOptions,
  onPacket: (packet: Uint8Array, reply: (bytes: Uint8Array) => void) => void,
  faults: FaultHook,
): Promise<MulticastLink> {
  const memberships: Membership[] = [];
  for (const group of groups) {
    const isV6 = group.includes(":");
    const interfaces = interfacesOf(interfaceName, isV6 ? "IPv6" : "IPv4");
    // For IPv6, each interface needs its own socket, because link-local addresses are only valid with an interface name.
    for (const together of isV6 ? interfaces.map((entry) => [entry]) : [interfaces]) {
      const membership = await join(group, port, together);
      if (membership !== undefined) memberships.push(membership);
    }
  }
  if (memberships.length === 0) throw new Error("No multicast listeners could be started");
  for (const { socket, zone } of memberships) {
    void receivePackets(socket, RECEIVE_BYTES, (packet, from) => {
      // An IPv6 socket can also receive IPv4 packets. Ignore them, because the IPv4 socket receives them, too.
      if (from.hostname.startsWith("::ffff:")) return;
      const hostname = from.hostname.startsWith("fe80:") ? from.hostname + zone : from.hostname;
      onPacket(packet, (bytes) => {
        socket.send(bytes, { transport: "udp", hostname, port: from.port }).catch(() => {
          // The reply is lost, as any datagram can be.
        });
      });
    }, faults);
  }
  return {
    query(bytes, onAnswer, onFailed) {
      const sockets: Deno.DatagramConn[] = [];
      const sends = memberships.flatMap(({ routes }) => routes).map(async ({ from, to }) => {
        const socket = listen(from, 0);
        sockets.push(socket);
        void receivePackets(socket, RECEIVE_BYTES, (packet) => onAnswer(packet), faults);
        await socket.send(bytes, { transport: "udp", hostname: to, port });
      });
      void Promise.any(sends).catch(({ errors }) => errors.length > 0 && onFailed(errors[0]));
      return () => sockets.forEach(closeQuietly);
    },
    close: () => memberships.forEach(({ socket }) => closeQuietly(socket)),
  };
}

/**
 * Joins a group with one socket on all of `interfaces`. If possible, the socket is bound to the group's address, so that
 * it receives only multicast packets.
 * @param interfaces exactly one for an IPv6 group.
 */
async function join(
  group: string,
  port: number,
  interfaces: readonly LocalInterface[],
): Promise<Membership | undefined> {
  const isV6 = group.includes(":");
  const zone = isV6 ? `%${interfaces[0]!.name}` : "";
  const to = group + zone;
  const socket = attempt(() => listen(to, port)) ?? attempt(() => listen(isV6 ? "::" : "0.0.0.0", port));
  if (socket === undefined) return undefined;
  const routes: { from: string; to: string }[] = [];
  for (const { addresses, index } of interfaces) {
    for (const from of isV6 ? ["::"] : addresses) {
      const joined = isV6 ? socket.joinMulticastV6(group, index) : socket.joinMulticastV4(group, from);
      await joined.then(() => routes.push({ from, to }), () => {});
    }
  }
  if (routes.length > 0) return { socket, routes, zone };
  closeQuietly(socket);
  return undefined;
}

/**
 * Opens a UDP socket. Other programs on this host, such as the system's mDNS resolver, can use the same port. The
 * socket's multicast packets also reach the agents on this host.
 */
function listen(hostname: string, port: number): Deno.DatagramConn {
  return Deno.listenDatagram({ transport: "udp", hostname, port, reuseAddress: true, loopback: true });
}

/**
 * The interfaces with addresses of one family.
 * @param interfaceName the only interface to return; "" for all interfaces.
 */
function interfacesOf(interfaceName: string, family: "IPv4" | "IPv6"): LocalInterface[] {
  const deviceOf = ({ name }: Deno.NetworkInterfaceInfo) => splitLabel(name, Deno.build.os).interfaceName;
  const all = Deno.networkInterfaces().filter((entry) =>
    entry.family === family && ["", entry.name, deviceOf(entry)].includes(interfaceName)
  );
  return [...Map.groupBy(all, deviceOf)].map(([name, own]) => {
    const addresses = own.map((entry) => entry.address.split("%", 1)[0]!);
    return { name, addresses, index: own.map((entry) => entry.scopeid ?? 0).find((id) => id > 0) ?? 0 };
  });
}
