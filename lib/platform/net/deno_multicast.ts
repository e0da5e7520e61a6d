/**
 * Provides the multicast sockets for mDNS. They send queries to multicast groups on the local network, receive packets
 * addressed to those groups, and reply to the senders.
 */
import { attempt } from "../../base/attempt.ts";
import { splitLabel } from "../address_labels.ts";
import type { FaultHook } from "../faults.ts";
import { systemErrorText } from "../go_errors.ts";
import type { MulticastLink, MulticastListener, MulticastOptions } from "../platform.ts";
import { receivePackets } from "./deno_datagrams.ts";
import { closeQuietly } from "./stream_io.ts";

/** The largest packet that a local network carries (jumbo frames). */
const RECEIVE_BYTES = 9_000;
/**
 * The maximum number of memberships that are kept for interfaces without an address. A link that is down looks the same
 * as an interface that was deleted, and a container host deletes interfaces all day.
 */
const ABSENT_MAX = 32;

/** The part of the runtime that this file uses. */
export type MulticastSystem = Pick<typeof Deno, "listenDatagram" | "networkInterfaces">;

/** A network interface with its IPv4 or its IPv6 addresses. */
interface LocalInterface {
  readonly name: string;
  readonly addresses: readonly string[];
  /** The system's interface index; 0 when unknown. */
  readonly index: number;
}

/** A socket that has joined one group on one interface. */
interface Membership {
  readonly socket: Deno.DatagramConn;
  /** See {@linkcode LocalInterface.index}. */
  readonly index: number;
  /** A query is sent from the address `from` to the group `to`. */
  readonly from: string;
  readonly to: string;
}

/** Joins the multicast groups on each interface where that is possible. @throws {Error} when there is none. */
export async function openMulticast(
  options: MulticastOptions,
  listener: MulticastListener,
  faults: FaultHook,
  system: MulticastSystem = Deno,
): Promise<MulticastLink> {
  const link = new DenoMulticast(options, listener, faults, system);
  await link.refresh().catch((error) => {
    link.close();
    throw error;
  });
  return link;
}

/**
 * Each interface has its own socket for each group, because Linux allows only 20 IPv4 memberships per socket, and
 * because link-local IPv6 addresses are only valid with an interface name.
 *
 * An IPv6 socket receives the packets of its interface. An IPv4 socket only holds the membership, and one shared socket
 * receives for all interfaces. Otherwise, Linux would deliver each packet to every socket, and each would reply.
 */
class DenoMulticast implements MulticastLink {
  readonly #options: MulticastOptions;
  readonly #listener: MulticastListener;
  readonly #faults: FaultHook;
  readonly #system: MulticastSystem;
  /** By `GROUP%INTERFACE`. The membership that was renewed most recently comes last. */
  readonly #memberships = new Map<string, Membership>();
  /** The keys of the memberships that the last refresh failed to renew. */
  #skipped: ReadonlySet<string> = new Set();
  #ipv4Receiver: Deno.DatagramConn | undefined = undefined;
  #isClosed = false;

  constructor(
    options: MulticastOptions,
    listener: MulticastListener,
    faults: FaultHook,
    system: MulticastSystem,
  ) {
    this.#options = options;
    this.#listener = listener;
    this.#faults = faults;
    this.#system = system;
  }

  /**
   * Renews the memberships on the host's current interfaces. Even an interface that looks unchanged may have been
   * recreated, and then has none. An interface that is not listed keeps its membership, which works again as soon as the
   * link is back.
   * @returns the renewed memberships.
   * @throws {Error} when no group can be joined.
   */
  async refresh(): Promise<Membership[]> {
    const all = this.#system.networkInterfaces();
    const wanted = this.#options.groups.flatMap((group) =>
      interfacesOf(all, this.#options.interfaceName, isIpv6(group) ? "IPv6" : "IPv4")
        .map((local) => ({ key: `${group}%${local.name}`, group, local }))
    );
    const renewed: Membership[] = [];
    const skipped = new Set<string>();
    for (const { key, group, local } of wanted) {
      try {
        renewed.push(await this.#renew(key, group, local));
      } catch (error) {
        // It is normal that IPv6 multicast fails on an interface without a link-local address, such as the loopback.
        if (isIpv6(group) && local.index === 0) continue;
        skipped.add(key);
        if (!this.#skipped.has(key)) this.#listener.onSkipped(local.name, group, systemErrorText(error));
      }
    }
    this.#skipped = skipped;
    this.#keepNewest(renewed.length + ABSENT_MAX);
    if (this.#isClosed) this.close();
    if (renewed.length === 0) throw new Error("No multicast listeners could be started");
    return renewed;
  }

  query(
    bytes: Uint8Array,
    onAnswer: (packet: Uint8Array) => void,
    onFailed: (error: unknown) => void,
  ): () => void {
    const sockets: Deno.DatagramConn[] = [];
    let isOver = false;
    const send = async ({ from, to }: Membership) => {
      if (isOver) return;
      const socket = this.#listen(from, 0);
      sockets.push(socket);
      void receivePackets(socket, RECEIVE_BYTES, (packet) => onAnswer(packet), this.#faults);
      await socket.send(bytes, { transport: "udp", hostname: to, port: this.#options.port });
    };
    this.refresh()
      .then((memberships) => Promise.any(memberships.map(send)))
      .catch((error) => onFailed(error instanceof AggregateError ? error.errors[0] : error));
    return () => {
      isOver = true;
      sockets.forEach(closeQuietly);
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#keepNewest(0);
    if (this.#ipv4Receiver !== undefined) closeQuietly(this.#ipv4Receiver);
  }

  #keepNewest(count: number): void {
    for (const [key, { socket }] of this.#memberships) {
      if (this.#memberships.size <= count) return;
      this.#memberships.delete(key);
      closeQuietly(socket);
    }
  }

  /**
   * Closes the old socket first. If a recreated interface has its former index, Linux would otherwise drop the new
   * membership together with the old one.
   */
  async #renew(key: string, group: string, local: LocalInterface): Promise<Membership> {
    const old = this.#memberships.get(key);
    if (old !== undefined) closeQuietly(old.socket);
    this.#memberships.delete(key);
    // The index is listed only with a link-local address, which disappears while the link is down.
    const index = local.index || (old?.index ?? 0);
    const membership = isIpv6(group)
      ? await this.#joinIpv6(group, local.name, index)
      : await this.#joinIpv4(group, local.addresses);
    this.#memberships.set(key, membership);
    return membership;
  }

  async #joinIpv6(group: string, name: string, index: number): Promise<Membership> {
    const to = `${group}%${name}`;
    const socket = this.#listenToGroup(to, this.#options.port);
    await closeOnFailure(socket, () => socket.joinMulticastV6(group, index));
    this.#receive(socket, `%${name}`);
    return { socket, index, from: "::", to };
  }

  /** Joins with the first of an interface's addresses that works. */
  async #joinIpv4(group: string, addresses: readonly string[]): Promise<Membership> {
    const receiver = this.#ipv4Receiver ??= this.#receive(this.#listenToGroup(group, this.#options.port), "");
    const socket = this.#listenToGroup(group, 0);
    const from = await closeOnFailure(socket, () => joinWithFirst(socket, group, addresses));
    // Systems other than Linux deliver only to a socket that has joined. This fails if it already has.
    await receiver.joinMulticastV4(group, from).catch(() => {});
    return { socket, index: 0, from, to: group };
  }

  /** @param zone the zone of link-local addresses, such as `%eth0`. Empty for IPv4. @returns the socket. */
  #receive(socket: Deno.DatagramConn, zone: string): Deno.DatagramConn {
    void receivePackets(socket, RECEIVE_BYTES, (packet, from) => {
      // An IPv6 socket can also receive IPv4 packets. Ignore them, because the IPv4 socket receives them, too.
      if (from.hostname.startsWith("::ffff:")) return;
      const hostname = from.hostname.startsWith("fe80:") ? from.hostname + zone : from.hostname;
      this.#listener.onPacket(packet, (bytes) => {
        socket.send(bytes, { transport: "udp", hostname, port: from.port }).catch(() => {
          // The reply is lost, as any datagram can be.
        });
      });
    }, this.#faults);
    return socket;
  }

  /** If possible, the socket is bound to the group's address, so that it receives only multicast packets. */
  #listenToGroup(group: string, port: number): Deno.DatagramConn {
    return attempt(() => this.#listen(group, port)) ?? this.#listen(isIpv6(group) ? "::" : "0.0.0.0", port);
  }

  /**
   * Opens a UDP socket. Other programs on this host, such as the system's mDNS resolver, can use the same port. The
   * socket's multicast packets also reach the agents on this host.
   */
  #listen(hostname: string, port: number): Deno.DatagramConn {
    return this.#system.listenDatagram({
      transport: "udp",
      hostname,
      port,
      reuseAddress: true,
      loopback: true,
    });
  }
}

function isIpv6(group: string): boolean {
  return group.includes(":");
}

async function closeOnFailure<T>(socket: Deno.DatagramConn, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    closeQuietly(socket);
    throw error;
  }
}

/** @returns the address with which the socket has joined. @throws the last error if no address works. */
async function joinWithFirst(
  socket: Deno.DatagramConn,
  group: string,
  addresses: readonly string[],
): Promise<string> {
  let failure: unknown;
  for (const address of addresses) {
    try {
      await socket.joinMulticastV4(group, address);
      return address;
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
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
