/** The agent's configuration in three forms: the command line, the merged settings, and the validated configuration. */
import type { AddressFamily } from "../../base/address.ts";
import type { LogLevel } from "../../base/ports.ts";
import type { MemberlistOptions, ProfileName, Timings } from "../../memberlist/options.ts";
import type { ConfigLayer, ConfigValues } from "./config_layer.ts";
import type { LogFormat } from "../log/log_format.ts";
import type { TagTimeout } from "../../serf/options.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { Secrets, TokenField } from "./secrets.ts";

/**
 * The arguments to `serf agent`. On reload (SIGHUP), the agent rereads the config files and merges them with these
 * arguments.
 */
export interface CommandLine extends ConfigLayer {
  /** Paths of config files and directories, in command-line order. */
  readonly configPaths?: readonly string[];
}

/**
 * The result of merging the defaults, the config files and the command line. Addresses, keys, log level and profile are
 * still strings. The options are described in {@link ./agent_options.ts}.
 */
export interface AgentSettings
  extends Omit<ConfigValues, "role" | "eventHandlers" | "reconnectTimeoutByTag" | TokenField>, Secrets {
  /** The paths of the configuration files that were read. */
  readonly configFiles: readonly string[];
  /** The path from which the `rpc_auth` token in `access` was read, or "". */
  readonly rpcAuthFile: string;
  /** Includes a `role` tag if the `role` option is set. */
  readonly tags: ReadonlyMap<string, string>;
  /** The uppercase level name, such as `INFO`. */
  readonly logLevel: string;
  readonly eventHandlers: readonly EventHandler[];
  readonly reconnectTimeoutByTag: readonly TagTimeout[];
}

/** The outcome of a reload. Each string is a line to show to the user. */
export interface ReloadResult {
  /** Errors that made the agent keep its old configuration. Empty if the reload succeeded. */
  readonly faults: readonly string[];
  /** Warnings, for example that a changed option requires a restart. */
  readonly notes: readonly string[];
}

/** An IP address and a port. */
export interface HostPort {
  /** An IP address without brackets, or "" for all interfaces. For example, `:7946` has an empty host. */
  readonly host: string;
  readonly port: number;
}

/** The memberlist options that can change on reload. */
export type LiveOptions = Timings & Pick<MemberlistOptions, "allowedNetworks">;

/** The validated configuration. The host names in `bind` and `advertise` are resolved to IP addresses. */
export interface AgentConfig extends
  Omit<
    AgentSettings,
    | "bind"
    | "advertise"
    | "encryptKey"
    | "logLevel"
    | "logFormat"
    | "preferFamily"
    | "profile"
    | "rpcSocketMode"
  > {
  /** The address of the gossip sockets. With port 0, the system chooses the port. */
  readonly bind: HostPort;
  /** The configured address at which other members reach this node. Undefined if the agent chooses the address. */
  readonly advertise: HostPort | undefined;
  /** The host name from which `advertise` was resolved. Missing if the option is an IP address, or is not set. */
  readonly advertisedName?: string;
  /** The decoded encryption key. Its length is not checked yet. */
  readonly encryptKey: Uint8Array | undefined;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
  readonly preferFamily: AddressFamily | undefined;
  readonly profile: ProfileName;
  /** The options that a reload can change. Timings that are not configured come from the profile. */
  readonly live: LiveOptions;
  /** Permissions for the RPC Unix socket, as a number: "0660" becomes 0o660. */
  readonly rpcSocketMode: number;
}
