/** Binds the sockets and starts Serf. Used both by the agent and by programs that embed Serf as a library. */
import type { Address } from "../base/address.ts";
import { isSendForbidden } from "../base/error_kinds.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { type Logger, LogLevel, type TransportSink } from "../base/ports.ts";
import type { Keyring } from "../memberlist/network/keyring.ts";
import type { GossipOptions, GossipTransport, PacketLoss, Platform } from "../platform/platform.ts";
import type { SerfEvent } from "../serf/events.ts";
import type { SerfOptions } from "../serf/options.ts";
import { Serf } from "../serf/serf.ts";
import type { SerfPorts } from "../serf/serf_ports.ts";
import { Re2Matcher } from "../support/regex/re2_matcher.ts";
import { supportAes192Soon } from "./gossip_keys.ts";

/** A firewall or a missing route makes every send fail, so one line a minute is enough. */
const SEND_LINES_PER_SECOND = 1 / 60;

interface Identity {
  readonly name: string;
  readonly address: Address;
}

export interface SerfLaunch {
  readonly options: SerfOptions;
  /** The address to bind. An empty host means all interfaces. */
  readonly bind: { readonly host: string; readonly port: number };
  readonly keyring: Keyring | undefined;
  readonly ports: Omit<SerfPorts, "clock" | "random" | "transport" | "logger" | "regex">;
  /** Returns the node's name and the address to advertise. Called after binding, because the OS may choose the port. */
  readonly identify: (bound: GossipTransport["bound"]) => Promise<Identity>;
  /** Converts a bind failure to a user-facing error. */
  readonly explainBind: (error: unknown, host: string) => Error;
  /** Converts a snapshot failure to a user-facing error. */
  readonly explainSnapshot?: (error: unknown) => Error;
  readonly onEvent: (event: SerfEvent) => void;
  /** Called once Serf has reconnected to one of the members listed in its snapshot, or has tried them all. */
  readonly onRejoined?: () => void;
  /** Wraps the gossip receiver, so that other traffic can share the gossip port. */
  readonly sharePort?: (gossip: TransportSink) => TransportSink;
}

export interface LaunchedSerf {
  readonly serf: Serf;
  readonly transport: GossipTransport;
}

type LaunchPlatform = Pick<Platform, "clock" | "random" | "bindGossip">;

/** Binds the sockets and starts Serf. Closes the sockets on failure. */
export async function launchSerf(
  launch: SerfLaunch,
  platform: LaunchPlatform,
  logger: Logger,
): Promise<LaunchedSerf> {
  const { clock, random } = platform;
  const sendLog = new LogLimiter(clock, logger, 1, SEND_LINES_PER_SECOND);
  let serf: Serf | undefined;
  const transport = await bind(launch, platform, {
    tcpTimeoutMs: launch.options.memberlist.tcpTimeoutMs,
    onPacketsLost: (loss) => logger.log(LogLevel.warn, lossText(loss)),
    onSendFailed(to, error) {
      sendLog.log(LogLevel.warn, sendFailureText(error));
      serf?.memberlist.linkTests.onSendFailed(to, error);
    },
  });
  try {
    const ports = { clock, random, transport, logger, regex: new Re2Matcher(clock), ...launch.ports };
    serf = createSerf(launch, await launch.identify(transport.bound), transport.bound.port, ports);
    serf.start(launch.onRejoined);
    transport.start(launch.sharePort?.(serf.memberlist) ?? serf.memberlist);
    if (launch.keyring !== undefined) supportAes192Soon(launch.keyring, logger);
    return { serf, transport };
  } catch (error) {
    transport.close();
    throw error;
  }
}

async function bind(
  launch: SerfLaunch,
  platform: LaunchPlatform,
  options: GossipOptions,
): Promise<GossipTransport> {
  const host = launch.bind.host || "0.0.0.0";
  try {
    return await platform.bindGossip(host, launch.bind.port, options);
  } catch (error) {
    throw launch.explainBind(error, host);
  }
}

function createSerf(
  launch: SerfLaunch,
  { name, address }: Identity,
  bindPort: number,
  ports: SerfPorts,
): Serf {
  const options = { ...launch.options, memberlist: { ...launch.options.memberlist, name } };
  try {
    return new Serf(options, { address, bindPort }, ports, launch.onEvent, launch.keyring);
  } catch (error) {
    throw launch.explainSnapshot?.(error) ?? error;
  }
}

function sendFailureText(error: string): string {
  const suspect = isSendForbidden(error) ? "firewall" : "network and routes";
  return `memberlist: Failed to send UDP packet: ${error}. Check this host's ${suspect}`;
}

function lossText({ lostPackets, bufferBytes, wantedBytes }: PacketLoss): string {
  return `memberlist: ${lostPackets} UDP packets were lost, because the receive buffer of ${bufferBytes} bytes was full. ` +
    `Set net.core.rmem_max to ${wantedBytes} (sysctl), and restart the agent`;
}
