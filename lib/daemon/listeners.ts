/** The individual steps of agent startup and shutdown, such as opening the mDNS, RPC, DNS and HTTP listeners. */
import { DEFAULT_CLUSTER, runtimeDirectory } from "../access/clusters.ts";
import { ADDRESS_FILE, comparableAddress, findGroupFault } from "../access/token_files.ts";
import { warnIfOpen } from "../access/open_server_warning.ts";
import type { Agent } from "../agent/agent.ts";
import type { AgentConfig, AgentSettings, CommandLine } from "../agent/config/agent_config.ts";
import type { AgentLogger } from "../agent/log/agent_logger.ts";
import type { AgentOutput } from "../agent/log/agent_output.ts";
import { resolveListenAddress } from "../agent/config/address_choice.ts";
import { orExplainAsync, ServerError, toConfigError } from "../support/config_error.ts";
import type { Mdns } from "./join/mdns.ts";
import type { ServiceManager } from "./service_manager.ts";
import type { SignalWatch } from "./signals.ts";
import { waitAtMost } from "../support/timing.ts";
import { faultText } from "../base/error_text.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { LogLevel } from "../base/ports.ts";
import { unixPath, withLoopback } from "../base/host_port.ts";
import type { DnsServer } from "../dns/dns_server.ts";
import type { HttpServer } from "../http/http_server.ts";
import type { Platform, StreamListener } from "../platform/platform.ts";
import { RpcServer } from "../rpc/rpc_server.ts";
import { localAddress } from "./script_variables.ts";
import type { TokenDirectory } from "./token_directory.ts";

/**
 * The maximum burst of log lines about internal errors and pauses of the process. A process pauses when it is stopped
 * or its host is overloaded.
 */
const FAULT_LINES_BURST = 10;
/** The maximum average rate of log lines about internal errors and pauses of the process, in lines per second. */
const FAULT_LINES_PER_SECOND = 0.1;

/** After this time, the agent tells the service manager that it is ready, even if its first join is still running. */
const FIRST_JOIN_MS = 15_000;

/** A running agent, and the objects that the parts of its process share. */
export interface AgentProcess {
  readonly commandLine: CommandLine;
  /** The configuration at the start. A reload compares the new configuration with it. */
  readonly settings: AgentSettings;
  readonly config: AgentConfig;
  readonly agent: Agent;
  readonly logger: AgentLogger;
  readonly platform: Platform;
  readonly output: AgentOutput;
  readonly service: ServiceManager;
  /** Undefined without the option `token_dir`. */
  readonly tokens: TokenDirectory | undefined;
  readonly say: (line: string, level?: LogLevel) => void;
}

/** The agent logs a pause of its process if the pause is at least this long. Short pauses are normal on a busy host. */
const LOGGED_PAUSE_MS_MIN = 1_000;

/** Logs internal errors and pauses of the process. Prints the metrics at SIGUSR1 and SIGUSR2. */
export function reportProcess({ agent, logger, platform }: AgentProcess): void {
  const lines = new LogLimiter(platform.clock, logger, FAULT_LINES_BURST, FAULT_LINES_PER_SECOND);
  // After an exception from a timer or a socket, the agent keeps running. The log lines are limited, because each
  // packet can cause the same exception.
  platform.onFault((error) => lines.log(LogLevel.error, `agent: internal error: ${faultText(error)}`));
  platform.onStall((stalledMs) => {
    agent.reporter.onStall(stalledMs);
    agent.history.onStall(stalledMs);
    // After this time, the other members may have declared this one failed.
    const { suspicionMult, probeIntervalMs } = agent.config.live;
    if (stalledMs >= suspicionMult * probeIntervalMs) agent.losses.signalGap();
    if (stalledMs < LOGGED_PAUSE_MS_MIN) return;
    const seconds = (stalledMs / 1000).toFixed(1);
    const text = `agent: The process did not run for ${seconds} s: it was paused or overloaded`;
    lines.log(LogLevel.warn, text);
  });
  // The npm package's launcher sends SIGUSR2 in place of SIGUSR1, at which Deno would open its debugger.
  for (const name of ["SIGUSR1", "SIGUSR2"] as const) {
    platform.onSignal(name, () => platform.ui.err(agent.metrics.dump()));
  }
}

/**
 * Starts to search for members over mDNS, if the agent has the option `discover`.
 * @throws {ConfigError} `Error starting mDNS listener: ...`
 */
export async function startMdns({ agent, config, platform }: AgentProcess): Promise<Mdns | undefined> {
  if (config.discover === "") return undefined;
  return await orExplainAsync("Error starting mDNS listener", async () => {
    // The module is loaded on demand, so that agents without mDNS start faster.
    const { Mdns } = await import("./join/mdns.ts");
    return await Mdns.start(agent, agent.serf.memberlist.local, platform);
  });
}

/** @throws {ServerError} if `start` fails. */
async function startServer<T>(protocol: "RPC" | "DNS" | "HTTP", start: () => Promise<T>): Promise<T> {
  try {
    return await start();
  } catch (cause) {
    const { message } = toConfigError(`Error starting ${protocol} listener`, cause);
    throw new ServerError(`-${protocol.toLowerCase()}-addr`, message, { cause });
  }
}

/**
 * Starts the RPC server.
 * @throws {ConfigError} `Error starting RPC listener: ...`
 */
export async function startRpc(process: AgentProcess): Promise<RpcServer> {
  const { agent, config, platform } = process;
  const clientsMax = (await platform.socketLimits()).rpcClients - await dnsSockets(process);
  const { listener, address } = await startServer("RPC", () => listenForRpc(process));
  await publish(process, address).catch((error) => {
    listener.close();
    throw error;
  });
  const server = new RpcServer(agent, platform.clock, listener, {
    access: config.access,
    clientsMax,
  });
  server.start();
  return server;
}

/** @returns the listener, and the address at which clients on this host reach it. */
async function listenForRpc(
  { config, logger, platform }: AgentProcess,
): Promise<{ listener: StreamListener; address: string }> {
  const { access, rpcAddr, rpcSocketMode } = config;
  const path = unixPath(rpcAddr);
  if (path !== undefined) {
    return { listener: await platform.listenUnix(path, rpcSocketMode), address: rpcAddr };
  }
  const { host, port } = await resolveListenAddress(rpcAddr, platform);
  const listener = platform.listenStream(host, port);
  warnIfOpen(logger, access, host, `RPC server at ${rpcAddr}`, "control this agent");
  return { listener, address: localAddress(host, listener.port) };
}

/** Writes the files where commands look up their token and, if the agent runs as a service, its RPC address. */
async function publish({ config, logger, platform, tokens }: AgentProcess, address: string): Promise<void> {
  await tokens?.publish(address);
  const fault = tokens && findGroupFault(config.tokenDir, platform.files);
  if (fault !== undefined) logger.log(LogLevel.warn, `agent: ${fault}`);
  const directory = runtimeDirectory(config.cluster || DEFAULT_CLUSTER);
  // Only the service may write it, because nothing else removes the file after a crash.
  if (platform.env("RUNTIME_DIRECTORY") !== directory) return;
  const path = `${directory}/${ADDRESS_FILE}`;
  const text = `${comparableAddress(address, platform)}\n`;
  await orExplainAsync("Error publishing the RPC address", async () => {
    if (platform.files.stat(path) === undefined) await platform.files.create([{ path, text, mode: 0o644 }]);
  });
}

/**
 * Starts the DNS server, if the agent has the option `dns_addr`.
 * @param options returns the settings of the last reload.
 * @throws {ConfigError} `Error starting DNS listener: ...`
 */
export async function startDns(
  process: AgentProcess,
  options: () => AgentSettings,
): Promise<DnsServer | undefined> {
  const { agent: { serf, metrics, inquiries }, config, logger, platform } = process;
  const { clock, random } = platform;
  if (config.dnsAddr === "") return undefined;
  return await startServer("DNS", async () => {
    // The module is loaded on demand, so that agents without DNS start faster.
    const { DnsServer } = await import("../dns/dns_server.ts");
    const { host, port } = await resolveListenAddress(withLoopback(config.dnsAddr), platform);
    const { startJoin, retryJoin, joinCommand, discover } = config;
    const expectsMembers = [startJoin, retryJoin, joinCommand, discover, serf.remembered].some(({ length }) =>
      length > 0
    );
    const parts = {
      serf,
      clock,
      random,
      logger,
      metrics,
      options,
      expectsMembers,
      socketsMax: await dnsSockets(process),
    };
    const server = new DnsServer(await platform.bindService(host, port), parts);
    inquiries.unknownNames = () => server.unknownNames.frequent;
    inquiries.silentNames = () => server.regularNames.silent;
    return server;
  });
}

/** DNS over TCP takes its sockets from the RPC share, so that an agent without DNS reserves none. */
async function dnsSockets({ config, platform }: AgentProcess): Promise<number> {
  return config.dnsAddr === "" ? 0 : Math.floor((await platform.socketLimits()).rpcClients / 4);
}

/**
 * Starts the HTTP server, if the agent has the option `http_addr`.
 * @throws {ConfigError} `Error starting HTTP listener: ...`
 */
export async function startHttp(
  { agent, config, platform }: AgentProcess,
  dns: DnsServer | undefined,
): Promise<HttpServer | undefined> {
  if (config.httpAddr === "") return undefined;
  return await startServer("HTTP", async () => {
    // The module is loaded on demand, so that agents without HTTP start faster.
    const { serveAgent } = await import("../http/agent_server.ts");
    return await serveAgent(agent, platform, dns?.counters);
  });
}

/** Joins the cluster at the addresses in `start_join`. @throws {ConfigError} if no address could be contacted. */
export async function joinAtStart({ agent, config, output, say }: AgentProcess): Promise<void> {
  const { startJoin, replayOnJoin } = config;
  if (startJoin.length === 0) return;
  say(`Joining cluster...(replay: ${replayOnJoin})`);
  const count = await orExplainAsync("", () => agent.join(startJoin, replayOnJoin));
  output.show(`    Join completed. Synced with ${count} initial agents\n`);
}

/**
 * Tells the service manager when the agent is ready, and how many members there are.
 * @param firstJoin resolves when the first attempt of `retry_join` and `join_command` has a result.
 */
export async function reportReady(
  { agent, platform: { clock }, service }: AgentProcess,
  firstJoin: Promise<void>,
): Promise<void> {
  if (!service.isPresent) return;
  agent.onEvent(({ type }) => {
    if (type !== "user" && type !== "query") service.showMembers(agent.members());
  });
  await waitAtMost(clock, firstJoin, FIRST_JOIN_MS);
  service.showMembers(agent.members());
  service.ready();
}

/** A `restarts` handler may have caused the shutdown. Its exit code matters, so every agent waits this long for it. */
const EXIT_CODE_MS = 5_000;

/**
 * Waits for running event handlers to finish, or for a SIGINT or SIGTERM, if the agent's exit would kill them. That is
 * the case under systemd and in a container. Elsewhere, waits at most {@linkcode EXIT_CODE_MS}.
 */
export async function waitForHandlers(
  { agent: { handlers }, platform, say, service }: AgentProcess,
  signals: SignalWatch,
): Promise<void> {
  handlers.close();
  const count = handlers.runningCount;
  if (count === 0) return;
  if (!service.isPresent && !isInContainer(platform)) {
    const mayBeCause = handlers.configured.some(({ restarts }) => restarts !== undefined);
    return mayBeCause ? await waitAtMost(platform.clock, handlers.ended(), EXIT_CODE_MS) : undefined;
  }
  say(`Waiting for ${count} ${count === 1 ? "event handler" : "event handlers"} to finish...`);
  await Promise.race([handlers.ended(), signals.nextEnd()]);
}

/**
 * True if the agent is the first process of a container, or if the variable `container` is set. Images and container
 * tools set it for programs that an init process starts. systemd does not pass it to services.
 */
function isInContainer({ env, runtime }: Pick<Platform, "env" | "runtime">): boolean {
  return runtime.pid === 1 || (env("container") ?? "") !== "";
}
