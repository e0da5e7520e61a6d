/** Logs administrative commands and refused requests, with the name of the token and the address of the client. */
import { LogLimiter } from "../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";
import type { AccessToken } from "./access_tokens.ts";
import { roleFor } from "./roles.ts";

/** Writes the log lines that begin with `agent.audit:`. Commands and refused requests have separate rate limits. */
export class AuditLog {
  readonly #commands: LogLimiter;
  readonly #refusals: LogLimiter;

  constructor(clock: Clock, logger: Logger) {
    this.#commands = new LogLimiter(clock, logger, 100, 2);
    this.#refusals = new LogLimiter(clock, logger, 10, 0.2);
  }

  /**
   * Logs a command that needs the role `admin`, and ignores other commands. Call this method before the command runs,
   * because `leave` ends the agent.
   * @param flag follows the name of the command, such as ` -off`.
   */
  onCommand(command: string, token: AccessToken, remote: string, flag: string): void {
    if (roleFor(command) !== "admin") return;
    this.#commands.log(LogLevel.info, `agent.audit: ${command}${flag} by ${clientText(token, remote)}`);
  }

  /** Logs that a client sent a command that its role does not allow. */
  onRefused(command: string, token: AccessToken, remote: string): void {
    const text = `${clientText(token, remote)}: ${neededRoleText(command)}`;
    this.#refusals.log(LogLevel.warn, `agent.audit: Refused ${text}`);
  }

  /** Logs that a client sent a token that is not configured. */
  onWrongToken(remote: string): void {
    this.#refusals.log(LogLevel.warn, `agent.audit: Refused ${remote}: wrong token`);
  }
}

/** The error text for a command that the client's role does not allow. */
export function refusalText(command: string, { name, role }: AccessToken): string {
  return `Permission denied: ${neededRoleText(command)}. The role of '${name}' is ${role}`;
}

function neededRoleText(command: string): string {
  return `${command} needs a token with the role ${roleFor(command)}`;
}

function clientText({ name }: AccessToken, remote: string): string {
  return name === "" ? remote : `'${name}' at ${remote}`;
}
