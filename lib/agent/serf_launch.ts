/** Binds the sockets and starts Serf, for an agent and for a member in a user's program. */
import type { Address } from "../base/address.ts";
import { type Logger, LogLevel, type TransportSink } from "../base/ports.ts";
import type { Keyring } from "../memberlist/network/keyring.ts";
import type { GossipTransport, PacketLoss, Platform } from "../platform/platform.ts";
import type { SerfEvent } from "../serf/events.ts";
import type { SerfOptions } from "../serf/options.ts";
import { Serf } from "../serf/serf.ts";
import type { SerfPorts } from "../serf/serf_ports.ts";
import { Re2Matcher } from "../support/regex/re2_matcher.ts";
import { supportAes192Soon } from "./gossip_keys.ts";

interface Identity {
  readonly name: string;
  readonly address: Address;
}

export interface SerfLaunch {
  readonly options: SerfOptions;
  /** An empty host stands for all addresses. */
  readonly bind: { readonly host: string; readonly port: number };
  readonly keyring: Keyring | undefined;
  readonly ports: Omit<SerfPorts, "clock" | "random" | "transport" | "logger" | "regex">;
  /** Returns the name and the address to advertise. They can depend on the port that the system has chosen. */
  readonly identify: (bound: GossipTransport["bound"]) => Promise<Identity>;
  /** Returns the error for the user if a socket cannot be bound. */
  readonly explainBind: (error: unknown, host: string) => Error;
  /** Returns the error for the user if Serf cannot use its snapshot. */
  readonly explainSnapshot?: (error: unknown) => Error;
  readonly onEvent: (event: SerfEvent) => void;
  /** Called when Serf has joined a member in its snapshot, or has none left to try. */
  readonly onRejoined?: () => void;
  /** Returns what receives the traffic of the port, if that is not only gossip. */
  readonly sharePort?: (gossip: TransportSink) => TransportSink;
}

export interface LaunchedSerf {
  readonly serf: Serf;
  readonly transport: GossipTransport;
}

type LaunchPlatform = Pick<Platform, "clock" | "random" | "bindGossip">;

/** If it fails, no socket stays open. */
export async function launchSerf(
  launch: SerfLaunch,
  platform: LaunchPlatform,
  logger: Logger,
): Promise<LaunchedSerf> {
  const { clock, random } = platform;
  const transport = await bind(launch, platform, logger);
  try {
    const ports = { clock, random, transport, logger, regex: new Re2Matcher(clock), ...launch.ports };
    const serf = createSerf(launch, await launch.identify(transport.bound), transport.bound.port, ports);
    serf.start(launch.onRejoined);
    transport.start(launch.sharePort?.(serf.memberlist) ?? serf.memberlist);
    if (launch.keyring !== undefined) supportAes192Soon(launch.keyring, logger);
    return { serf, transport };
  } catch (error) {
    transport.close();
    throw error;
  }
}

async function bind(launch: SerfLaunch, platform: LaunchPlatform, logger: Logger): Promise<GossipTransport> {
  const host = launch.bind.host || "0.0.0.0";
  try {
    return await platform.bindGossip(host, launch.bind.port, {
      tcpTimeoutMs: launch.options.memberlist.tcpTimeoutMs,
      onPacketsLost: (loss) => logger.log(LogLevel.warn, lossText(loss)),
    });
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

function lossText({ lostPackets, bufferBytes, wantedBytes }: PacketLoss): string {
  return `memberlist: ${lostPackets} UDP packets were lost, because the receive buffer of ${bufferBytes} bytes was full. ` +
    `Set net.core.rmem_max to ${wantedBytes} (sysctl), and restart the agent`;
}
