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

type OnPacket = (packet: Uint8Array, reply: (bytes: Uint8Array) => void) => void;

/** Joins the multicast groups. Ignores a group that cannot be joined. @throws {Error} when no group can be joined. */
export async function openMulticast(
  options: MulticastOptions,
  onPacket: OnPacket,
  faults: FaultHook,
): Promise<MulticastLink> {
  const link = new DenoMulticast(options, onPacket, faults);
  await link.refresh();
  return link;
}

class DenoMulticast implements MulticastLink {
  readonly #options: MulticastOptions;
  readonly #onPacket: OnPacket;
  readonly #faults: FaultHook;
  #memberships: readonly Membership[] = [];
  /** The interfaces and addresses for which `#memberships` were opened, as JSON. */
  #joinedOn = "";
  #isClosed = false;

  constructor(options: MulticastOptions, onPacket: OnPacket, faults: FaultHook) {
    this.#options = options;
    this.#onPacket = onPacket;
    this.#faults = faults;
  }

  /**
   * Joins the groups again if the host's addresses have changed, because a query cannot be sent from a former address.
   * @throws {Error} when no group can be joined.
   */
  async refresh(): Promise<void> {
    const { interfaceName, port, groups } = this.#options;
    const all = Deno.networkInterfaces();
    const wanted = groups.flatMap((group) => {
      const isV6 = group.includes(":");
      const interfaces = interfacesOf(all, interfaceName, isV6 ? "IPv6" : "IPv4");
      // For IPv6, each interface needs its own socket, because link-local addresses are only valid with an interface name.
      return (isV6 ? interfaces.map((entry) => [entry]) : [interfaces]).map((together) => ({
        group,
        together,
      }));
    });
    const joinedOn = JSON.stringify(wanted);
    if (joinedOn === this.#joinedOn) return;
    const joined = await Promise.all(wanted.map(({ group, together }) => join(group, port, together)));
    const memberships = joined.filter((membership) => membership !== undefined);
    // Keep the old sockets, which may work again once the network is back.
    if (memberships.length === 0) {
      this.#joinedOn = "";
      throw new Error("No multicast listeners could be started");
    }
    this.#closeSockets();
    this.#memberships = memberships;
    this.#joinedOn = joinedOn;
    if (this.#isClosed) return this.#closeSockets();
    for (const membership of memberships) this.#receive(membership);
  }

  query(
    bytes: Uint8Array,
    onAnswer: (packet: Uint8Array) => void,
    onFailed: (error: unknown) => void,
  ): () => void {
    const sockets: Deno.DatagramConn[] = [];
    let isOver = false;
    const send = async ({ from, to }: Membership["routes"][number]) => {
      if (isOver) return;
      const socket = listen(from, 0);
      sockets.push(socket);
      void receivePackets(socket, RECEIVE_BYTES, (packet) => onAnswer(packet), this.#faults);
      await socket.send(bytes, { transport: "udp", hostname: to, port: this.#options.port });
    };
    this.refresh()
      .then(() => Promise.any(this.#memberships.flatMap(({ routes }) => routes).map(send)))
      .catch((error) => onFailed(error instanceof AggregateError ? error.errors[0] : error));
    return () => {
      isOver = true;
      sockets.forEach(closeQuietly);
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#closeSockets();
  }

  #closeSockets(): void {
    for (const { socket } of this.#memberships) closeQuietly(socket);
  }

  #receive({ socket, zone }: Membership): void {
    void receivePackets(socket, RECEIVE_BYTES, (packet, from) => {
      // An IPv6 socket can also receive IPv4 packets. Ignore them, because the IPv4 socket receives them, too.
      if (from.hostname.startsWith("::ffff:")) return;
      const hostname = from.hostname.startsWith("fe80:") ? from.hostname + zone : from.hostname;
      this.#onPacket(packet, (bytes) => {
        socket.send(bytes, { transport: "udp", hostname, port: from.port }).catch(() => {
          // The reply is lost, as any datagram can be.
        });
      });
    }, this.#faults);
  }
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
function interfacesOf(
  entries: readonly Deno.NetworkInterfaceInfo[],
  interfaceName: string,
  family: "IPv4" | "IPv6",
): LocalInterface[] {
  const deviceOf = ({ name }: Deno.NetworkInterfaceInfo) => splitLabel(name, Deno.build.os).interfaceName;
  const all = entries.filter((entry) =>
    entry.family === family && ["", entry.name, deviceOf(entry)].includes(interfaceName)
  );
  return [...Map.groupBy(all, deviceOf)].map(([name, own]) => {
    const addresses = own.map((entry) => entry.address.split("%", 1)[0]!);
    return { name, addresses, index: own.map((entry) => entry.scopeid ?? 0).find((id) => id > 0) ?? 0 };
  });
}
