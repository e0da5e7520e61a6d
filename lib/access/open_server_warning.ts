/** Logs a warning if other hosts can access one of the agent's servers without a token. */
import { parseIp } from "../base/address.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { isLoopback } from "../base/special_addresses.ts";
import type { AccessTokens } from "./access_tokens.ts";

/**
 * Logs a warning if other hosts can use a server without a token.
 * @param host the IP literal at which the server listens.
 * @param effect what other hosts can do, such as `control this agent`.
 */
export function warnIfOpen(
  logger: Logger,
  { initial }: AccessTokens,
  host: string,
  server: string,
  effect: string,
): void {
  if (initial === undefined || isLoopback(parseIp(host)!)) return;
  const advice = `any host that can reach it can ${
    initial.role === "guest" ? "read cluster state" : effect
  }. Set rpc_auth`;
  logger.log(LogLevel.warn, `agent: The ${server} requires no token: ${advice}`);
}
