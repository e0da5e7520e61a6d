/** Starts the agent's built-in HTTP server on `http_addr`. */
import type { Agent } from "../agent/agent.ts";
import { AuditLog } from "../access/audit_log.ts";
import { warnIfOpen } from "../access/open_server_warning.ts";
import { resolveListenAddress } from "../agent/config/address_choice.ts";
import { splitHostPort, withLoopback } from "../base/host_port.ts";
import type { Platform } from "../platform/platform.ts";
import type { DnsCounters } from "../dns/dns_server.ts";
import { AgentSource } from "./agent_source.ts";
import { HttpServer } from "./http_server.ts";
import { processMetrics } from "./process_metrics.ts";

/**
 * Starts the agent's HTTP server on `http_addr`.
 * @throws {Error} with the same text as Go: `listen tcp 127.0.0.1:7380: bind: address already in use`.
 */
export async function serveAgent(agent: Agent, platform: Platform, dns?: DnsCounters): Promise<HttpServer> {
  const { httpAddr, access, startJoin, retryJoin, joinCommand } = agent.config;
  const text = withLoopback(httpAddr);
  const { host, port } = await resolveListenAddress(text, platform);
  const hasAddresses = startJoin.length + retryJoin.length > 0 || joinCommand !== "";
  const isJoining = () => hasAddresses && !agent.reporter.hasJoined && agent.members().length === 1;
  const source = new AgentSource(agent, platform.clock, isJoining);
  const names = [splitHostPort(text).host.toLowerCase()];
  const metrics = processMetrics(agent, platform, dns);
  const handlerNames = () => agent.handlers.names();
  const audit = new AuditLog(platform.clock, agent.logger);
  const server = await HttpServer.start(source, platform, {
    host,
    port,
    access,
    names,
    audit,
    metrics,
    handlerNames,
  });
  warnIfOpen(agent.logger, access, host, `HTTP server at ${server.url}`, "read cluster state");
  return server;
}
