/**
 * Implements `serf agent`: starts an agent and runs it until it shuts down. See interfaces.md 2.4 for the error
 * messages and 2.6 for the output.
 */
import { Agent } from "../agent/agent.ts";
import type { AgentConfig, CommandLine } from "../agent/config/agent_config.ts";
import { AgentLogger } from "../agent/log/agent_logger.ts";
import { AgentOutput } from "../agent/log/agent_output.ts";
import { bannerText } from "./banner.ts";
import { ConfigError } from "../support/config_error.ts";
import {
  readSettings,
  requireLogFormat,
  requireLogLevel,
  resolveConfig,
} from "../agent/config/config_validate.ts";
import { isFaulty } from "./validate/start_check.ts";
import type { Mdns } from "./join/mdns.ts";
import { IdleCollector } from "./idle_collector.ts";
import { AgentJoins } from "./join/agent_joins.ts";
import {
  clusterVariables,
  warnOfInheritedCluster,
  withoutTokenDirectory,
  withScriptVariables,
} from "./script_variables.ts";
import { ServiceManager } from "./service_manager.ts";
import { SIGNAL_TEXTS, type SignalWatch, START_EXIT_CODES } from "./signals.ts";
import { Syslog } from "../agent/log/syslog.ts";
import { LogLevel } from "../base/ports.ts";
import type { Platform } from "../platform/platform.ts";
import type { DnsServer } from "../dns/dns_server.ts";
import type { HttpServer } from "../http/http_server.ts";
import type { RpcServer } from "../rpc/rpc_server.ts";
import { AgentControl } from "./control.ts";
import { warnOfHandlers } from "./validate/command_faults.ts";
import { configFailure } from "./validate/config_failure.ts";
import {
  type AgentProcess,
  joinAtStart,
  reportProcess,
  reportReady,
  startDns,
  startHttp,
  startMdns,
  startRpc,
  waitForHandlers,
} from "./listeners.ts";

/** The exit code for a faulty configuration under a service manager: EX_CONFIG in sysexits.h. */
export const FAULTY_CONFIGURATION = 78;

/** Runs an agent until a signal, `serf leave` or a failure ends it. @returns the exit code: see interfaces.md 2.11. */
export async function runAgent(
  commandLine: CommandLine,
  platform: Platform,
  signals: SignalWatch,
): Promise<number> {
  const output = new AgentOutput(platform.ui, platform.clock);
  const earlyEnd = signals.earlyEnd.then((signal) => {
    output.say(`Caught signal: ${SIGNAL_TEXTS[signal]}`);
    return START_EXIT_CODES[signal];
  });
  // A signal during startup makes the process exit, which abandons any pending DNS queries and joins.
  return await Promise.race([earlyEnd, startAndRun(commandLine, platform, output, signals)]);
}

async function startAndRun(
  commandLine: CommandLine,
  platform: Platform,
  output: AgentOutput,
  signals: SignalWatch,
): Promise<number> {
  const say = (text: string, level?: LogLevel) => output.say(text, level);
  let logger: AgentLogger | undefined;
  let syslog: Syslog | undefined;
  try {
    // This raises the process's limit of open files. Without the C library, it needs a child process and takes some
    // time, so the agent does not wait for it here.
    void platform.socketLimits();
    const settings = readSettings(commandLine, platform, say);
    output.format = requireLogFormat(settings.logFormat);
    const level = requireLogLevel(settings.logLevel);
    if (settings.enableSyslog) syslog = await Syslog.open(settings.syslogFacility, platform);
    // The logger prints nothing until `openGate()` is called.
    logger = new AgentLogger(
      platform.clock,
      level,
      (text) => platform.ui.out(text),
      output.logLine.bind(output),
    );
    logger.onShown = (level, text) => syslog?.log(level, text);
    const config = await resolveConfig(settings, platform, say);
    say("Starting Serf agent...");
    const tokens = await openTokens(config, platform);
    const variables = {
      ...await clusterVariables(config, platform),
      ...tokens?.scriptVariables ?? withoutTokenDirectory(platform),
    };
    const forScripts = withScriptVariables(platform, variables);
    const agent = await Agent.create(config, tokens?.delayScripts(forScripts) ?? forScripts, logger);
    const service = await ServiceManager.open(platform, logger);
    return await serve(
      { commandLine, settings, config, agent, logger, output, platform, say, service, tokens },
      signals,
    );
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    for (const line of await configFailure(error, commandLine, platform)) say(line, LogLevel.error);
    return await failureCode(commandLine, platform);
  } finally {
    logger?.close();
    await syslog?.close();
  }
}

async function openTokens(config: AgentConfig, platform: Platform): Promise<AgentProcess["tokens"]> {
  if (config.tokenDir === "") return undefined;
  const { TokenDirectory } = await import("./token_directory.ts");
  return await TokenDirectory.open(config, platform);
}

/**
 * Returns the exit code after a failed start. Under a service manager, a faulty configuration has a code of its own, so
 * that the manager does not start the agent again and again (`RestartPreventExitStatus=` in serf.service).
 */
async function failureCode(commandLine: CommandLine, platform: Platform): Promise<number> {
  if (!ServiceManager.isExpected(platform)) return 1;
  return await isFaulty(commandLine, platform) ? FAULTY_CONFIGURATION : 1;
}

/** Starts the listeners of an agent, waits until the agent ends, and closes them. */
async function serve(process: AgentProcess, signals: SignalWatch): Promise<number> {
  const { agent, config, logger, output, platform, say, service } = process;
  const { files, ui } = platform;
  const collector = new IdleCollector(platform, () => agent.serf.memberlist.isBusy);
  let mdns: Mdns | undefined;
  let rpc: RpcServer | undefined;
  let joins: AgentJoins | undefined;
  let dns: DnsServer | undefined;
  let http: HttpServer | undefined;
  try {
    const control = new AgentControl(process);
    reportProcess(process);
    mdns = await startMdns(process);
    rpc = await startRpc(process);
    dns = await startDns(process, () => control.settings);
    http = await startHttp(process, dns);
    say("Starting Serf agent RPC...");
    output.show(bannerText(config, agent.encrypted));
    await joinAtStart(process);
    output.show("\n==> Log data will now stream in as it occurs:\n\n");
    // From now on, output is queued. Otherwise, a slow reader of the log could block the agent, and the other members
    // would report it as failed.
    ui.queueOut();
    // When the agent starts, a configuration file can be a pipe. A reload must not read the pipe again, because this
    // could block the agent for ever.
    files.refusePipes();
    logger.openGate();
    agent.handlers.resume();
    void warnOfHandlers(config.eventHandlers, agent.serf.tags, platform, logger);
    warnOfInheritedCluster(config, platform, logger);
    joins = new AgentJoins(process, () => control.end(1));
    void reportReady(process, joins.start());
    return await control.run(signals);
  } finally {
    service.stopping();
    joins?.stop();
    mdns?.stop();
    // Event handlers may still need the agent, so any wait for them comes before the shutdown.
    await waitForHandlers(process, signals);
    await process.tokens?.withdraw();
    http?.close();
    dns?.close();
    rpc?.close();
    await new Promise<void>((resolve) => agent.serf.handOver(resolve));
    agent.shutdown();
    collector.stop();
    await agent.disk.finish();
    await service.close();
  }
}
