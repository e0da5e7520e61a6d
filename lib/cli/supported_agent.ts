/** Refuses to work with an agent that lacks a command, or that would silently ignore a part of it. */
import { printable } from "./output.ts";
import type { AgentReport } from "../report/report.ts";
import type { RpcClient } from "../rpc/rpc_client.ts";
import { isUnsupported } from "../rpc/rpc_error.ts";
import { isSupported, OLDEST_SUPPORTED } from "../version.ts";
import { CommandFailure, orFail } from "./command.ts";

/** The client cannot tell HashiCorp's agent from an old release of ours, because both close the connection. */
export const UNSUPPORTED_TEXT = "this agent does not support the command, so nothing was done. " +
  "If it is HashiCorp's agent, use -rpc-addr to connect to another one. Otherwise, upgrade and restart it";

/** Like {@linkcode orFail}, for an RPC command that HashiCorp's agents lack. */
export function orFailIfUnsupported<T>(prefix: string, work: Promise<T>): Promise<T> {
  return orFail(
    prefix,
    work.catch((cause) => {
      throw isUnsupported(cause) ? new Error(UNSUPPORTED_TEXT, { cause }) : cause;
    }),
  );
}

/**
 * Call this before a request that changes a deployment. An agent ignores the fields that it does not know, so an old
 * one would do something other than what was asked.
 * @returns the agent's report.
 * @throws {CommandFailure}
 */
export async function requireSupportedAgent(
  client: RpcClient,
  prefix: string,
): Promise<AgentReport> {
  const report = await orFailIfUnsupported(prefix, client.report());
  if (isSupported(report.version)) return report;
  throw new CommandFailure(
    printable`The agent runs ${report.version}, but this command needs ${OLDEST_SUPPORTED} or later. Upgrade and restart it`,
  );
}
