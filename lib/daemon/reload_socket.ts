/**
 * Provides a Unix socket that accepts only the `reload` RPC command, for use by `systemctl reload`.
 *
 * Unlike SIGHUP, the socket can report whether the reload succeeded. The regular RPC port is not an option, because the
 * systemd unit doesn't know the address or token.
 *
 * The socket grants no extra privileges. Only root and the agent's user can connect, and both can already send SIGHUP.
 */
import { AccessTokens } from "../access/access_tokens.ts";
import { errorText } from "../base/error_text.ts";
import { LogLevel } from "../base/ports.ts";
import { RpcServer } from "../rpc/rpc_server.ts";
import type { AgentProcess } from "./listeners.ts";

const OWNER_ONLY = 0o600;
const CLIENTS_MAX = 4;

/**
 * Listens at `$RUNTIME_DIRECTORY/reload-PID.sock`. With the process ID in the name, two units that share the directory
 * cannot reload each other's agent.
 * @returns undefined without a service manager, without exactly one such directory, or after an error.
 */
export async function serveReloads(
  { agent, logger, platform, service }: AgentProcess,
): Promise<RpcServer | undefined> {
  const directory = platform.env("RUNTIME_DIRECTORY") ?? "";
  // systemd separates several directories with colons.
  if (!service.isPresent || directory === "" || directory.includes(":")) return undefined;
  try {
    const listener = await platform.listenUnix(
      `${directory}/reload-${platform.runtime.pid}.sock`,
      OWNER_ONLY,
    );
    const server = new RpcServer(agent, platform.clock, listener, {
      access: AccessTokens.of(""),
      clientsMax: CLIENTS_MAX,
      commands: ["handshake", "reload"],
    });
    server.start();
    return server;
  } catch (error) {
    const effect = "'systemctl reload' will not report a refused reload";
    logger.log(LogLevel.warn, `agent: ${effect}: ${errorText(error)}`);
    return undefined;
  }
}
