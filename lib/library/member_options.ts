/** The options of a member in the user's program. */
import type { CallOptions } from "./cluster.ts";

/**
 * Receives the lines of a log.
 *
 * @example
 * ```ts
 * import type { Log } from "serf-agent";
 *
 * const log: Log = (level, text) => {
 *   if (level !== "info") console.error(`serf: ${text}`);
 * };
 * ```
 */
export type Log = (level: "info" | "warn" | "error", text: string) => void;

/**
 * The options of {@linkcode Member.start}. All are optional. The `signal` ends only the start.
 *
 * @example
 * ```ts
 * import type { MemberOptions } from "serf-agent";
 *
 * const options: MemberOptions = {
 *   name: "api-1",
 *   bind: "127.0.0.1:0",
 *   tags: { role: "api" },
 *   log: (level, text) => console.error(level, text),
 * };
 * ```
 */
export interface MemberOptions extends CallOptions {
  /**
   * The name of the member, which no other member of the cluster has.
   * @default {the host name; with another port than 7946 also the port, such as `web1-7947`. With port 0 in `bind`, it
   * changes at each start}
   */
  readonly name?: string | undefined;
  /**
   * The address for traffic with other members, over UDP and TCP: `10.0.0.7`, `10.0.0.7:7946`, or `:0` for any free
   * port. @default {all addresses of this host, port 7946}
   */
  readonly bind?: string | undefined;
  /**
   * The address at which others reach this member, if it is not the one in `bind`, for example behind NAT.
   * @default {the address in `bind`; if that is missing, a private address of this host}
   */
  readonly advertise?: string | undefined;
  /**
   * Addresses of other members, such as `10.0.0.1`, `web1:7946` or `_serf._tcp.example.com`. One that answers is
   * enough. The default port is 7946. While the member knows no other, it tries again, and resolves the names again.
   * No member contacts one that has left. So each member, also the first, needs another's address or a `snapshot`.
   */
  readonly join?: readonly string[] | undefined;
  /**
   * If true, a member that has others still looks for more, so that clusters which formed separately become one. Once a
   * minute, it resolves the names in `join`. In its first 15 minutes, it also tries the IP addresses that never answered.
   * @default {true}
   */
  readonly keepJoining?: boolean | undefined;
  /** What others can know about this member, such as `{ role: "api" }`: at most 512 bytes in all. */
  readonly tags?: Readonly<Record<string, string>> | undefined;
  /**
   * The key of an encrypted cluster, as `serf keygen` prints it. With a list, the first key encrypts, and all decrypt. A
   * running member follows `serf keys`, but does not store the keys. So after `serf keys -install`, give the program
   * the new key and the old one, in this order, before it restarts.
   */
  readonly encryptKey?: string | readonly string[] | undefined;
  /**
   * The path of a file in which the member remembers the others. After a restart, it joins them again. No other member
   * or program may use the file.
   */
  readonly snapshot?: string | undefined;
  /** How fast members notice failures: in one network, between distant networks, or on one host. @default {"lan"} */
  readonly profile?: "lan" | "wan" | "local" | undefined;
  /** A text that all members of the cluster have. Members with another one are ignored. */
  readonly label?: string | undefined;
  /**
   * The maximum size of a message that this member sends with `emit`: its name, its payload and up to 40 further bytes. At
   * most 9216. Receivers need no option. @default {512}
   */
  readonly messageBytesMax?: number | undefined;
  /**
   * The largest payload of a UDP packet, from 576 to 1400 bytes. Lower it on all members if a tunnel drops fragments: an
   * MTU of 1280 carries 1200 bytes. @default {1400}
   */
  readonly packetSize?: number | undefined;
  /**
   * True to keep no idle TCP connections to other members. Set it if a sidecar that can restart carries all traffic of
   * this member. The end of its process is then noticed a few seconds later. @default {false}
   */
  readonly disableDeathWatch?: boolean | undefined;
  /**
   * Receives the log, from the level `info` on.
   * @default {`console.error` for mistakes only, such as a wrong key or an answer that throws}
   */
  readonly log?: Log | undefined;
}
