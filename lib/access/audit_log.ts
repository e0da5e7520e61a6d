/** Logs administrative commands and rejected requests, along with the token name and the client's address. */
import { LogLimiter } from "../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";
import { shellWord } from "../base/shell_command.ts";
import type { AccessToken } from "./access_tokens.ts";
import type { Role } from "./roles.ts";
import { HOW_TO_GET_A_TOKEN, NEEDS_ROLE, TOKEN_FILES, USE_SUDO } from "./token_files.ts";

/** Writes the log lines that begin with `agent.audit:`. Commands and refused requests have separate rate limits. */
export class AuditLog {
  readonly #commands: LogLimiter;
  readonly #refusals: LogLimiter;

  constructor(clock: Clock, logger: Logger) {
    this.#commands = new LogLimiter(clock, logger, 100, 2);
    this.#refusals = new LogLimiter(clock, logger, 10, 0.2);
  }

  /**
   * Call this method before the command runs, because `leave` stops the agent.
   * @param text such as `drain -off`.
   */
  onCommand(text: string, token: AccessToken, remote: string): void {
    this.#commands.log(LogLevel.info, `agent.audit: ${text} by ${clientText(token, remote)}`);
  }

  /** Logs that a client sent a command that its role does not allow. */
  onRefused(command: string, needed: Role, token: AccessToken, remote: string): void {
    const text = `${clientText(token, remote)}: ${neededRoleText(command, needed)}`;
    this.#refusals.log(LogLevel.warn, `agent.audit: Refused ${text}`);
  }

  /** Logs that a client sent a token that is not configured. */
  onWrongToken(remote: string): void {
    this.#refusals.log(LogLevel.warn, `agent.audit: Refused ${remote}: wrong token`);
  }
}

/** The error text for a command that the client's role does not allow. */
export function refusalText(command: string, needed: Role, { name, role, tokenDir }: AccessToken): string {
  const denial = `Permission denied: ${neededRoleText(command, needed)}`;
  if (tokenDir !== undefined) {
    return `${denial}. As a user who can read the tokens, set SERF_TOKEN_DIR=${shellWord(tokenDir) ?? "DIR"}`;
  }
  if (role === "guest") return `${denial}. ${needed === "admin" ? USE_SUDO : HOW_TO_GET_A_TOKEN}`;
  const isFromFile = TOKEN_FILES.some((file) => file.name === name);
  return `${denial}. The role of '${name}' is ${role}${isFromFile ? `. ${USE_SUDO}` : ""}`;
}

function neededRoleText(command: string, needed: Role): string {
  return `${command} ${NEEDS_ROLE} ${needed}`;
}

function clientText({ name }: AccessToken, remote: string): string {
  return name === "" ? remote : `'${name}' at ${remote}`;
}
