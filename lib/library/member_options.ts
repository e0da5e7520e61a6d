/** The options for starting an embedded member. */
import type { CallOptions } from "./cluster.ts";

/**
 * A callback that receives log messages.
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
 * Options for {@linkcode Member.start}. All are optional. `signal` only aborts startup.
 *
 * @example
 * ```ts
 * import type { MemberOptions } from "serf-agent";
 *
 * const options: MemberOptions = {
 *   name: "api-1",
 *   bind: "127.0.0.1:0",
 *   tags: { role: "api" },
 *   log: console.error,
 * };
 * ```
 */
export interface MemberOptions extends CallOptions {
  /**
   * The member's name, which must be unique in the cluster. The default name includes the port, so it changes on every
   * start if you bind to port 0.
   * @default {the hostname, followed by the port if it is not 7946, as in `web1-7947`}
   */
  readonly name?: string | undefined;
  /**
   * The address to listen on for cluster traffic (UDP and TCP), such as `10.0.0.7` or `10.0.0.7:7946`. Use `:0` for any
   * free port.
   * @default {port 7946 on all interfaces}
   */
  readonly bind?: string | undefined;
  /**
   * The address that other members use to reach this member. Only needed if they cannot use the `bind` address, for
   * example because of NAT.
   * @default {the `bind` address if set, otherwise one of this host's private addresses}
   */
  readonly advertise?: string | undefined;
  /**
   * Addresses of other members, such as `10.0.0.1`, `web1:7946` or `_serf._tcp.example.com`. The default port is 7946.
   * Only one address needs to respond. The member retries until it finds a peer, and resolves hostnames on every
   * attempt.
   *
   * To rejoin after a restart, a member needs either this option or `snapshot`. That is true even for the cluster's
   * first member, because the cluster never contacts a member that has left.
   */
  readonly join?: readonly string[] | undefined;
  /**
   * Whether to keep looking for members after joining, so that clusters that formed separately can merge. The member
   * resolves the hostnames in `join` once a minute. For the first 15 minutes, it also retries IP addresses that never
   * responded, and the peers in its snapshot that are still missing.
   * @default {true}
   */
  readonly keepJoining?: boolean | undefined;
  /** Metadata visible to other members, such as `{ role: "api" }`. Limited to 512 bytes in total. */
  readonly tags?: Readonly<Record<string, string>> | undefined;
  /**
   * The cluster's encryption key, as printed by `serf keygen`. If you pass a list, the first key is used for encryption
   * and all keys are tried for decryption.
   *
   * Key changes made with `serf keys` are lost when your program restarts. After you run `serf keys -install`, update
   * this option to `[newKey, oldKey]` before the next restart.
   */
  readonly encryptKey?: string | readonly string[] | undefined;
  /**
   * The path of a file where the member saves its peers, so that it can rejoin them after a restart. The file must not
   * be shared with another member or program. A member keeps trying these peers for as long as it is alone.
   */
  readonly snapshot?: string | undefined;
  /** Tunes failure detection for a local network, a wide area network, or a single host. @default {"lan"} */
  readonly profile?: "lan" | "wan" | "local" | undefined;
  /** A string that must be the same on all members of the cluster. Members with a different label are ignored. */
  readonly label?: string | undefined;
  /**
   * The size limit for messages sent with `emit`, in bytes (at most 9216). It covers the name, the payload and up to 40
   * bytes of overhead. Only the sender needs this option.
   * @default {512}
   */
  readonly messageBytesMax?: number | undefined;
  /**
   * The maximum UDP payload size, from 576 to 1400 bytes. Lower it on all members if a tunnel drops fragmented packets.
   * For example, use 1200 for an MTU of 1280.
   * @default {1400}
   */
  readonly packetSize?: number | undefined;
  /**
   * Disables fast crash detection. Members normally keep idle TCP connections to each other, and treat a closed
   * connection as a sign of a crash.
   *
   * Set this option if all traffic goes through a sidecar proxy that may restart. Other members will then take a few
   * seconds longer to notice when this process exits.
   * @default {false}
   */
  readonly disableDeathWatch?: boolean | undefined;
  /**
   * Receives log messages at the `info` level and above.
   * @default {`console.error`, but only for application errors such as a wrong key or a handler that throws}
   */
  readonly log?: Log | undefined;
}
