/** Builds the error message shown when a config error prevents the agent from starting or reloading. */
import type { CommandLine } from "../../agent/config/agent_config.ts";
import { causeOf, JoinError, ListenError, StorageError } from "../../base/errors.ts";
import { isForeignAddress, isPeerAbsent } from "../../base/error_kinds.ts";
import { printableLine } from "../../base/printable.ts";
import { type ConfigError, ServerError, UnknownEventError } from "../../support/config_error.ts";
import { ownerAdvice } from "../../support/storage_advice.ts";
import { joinAdvice } from "../../agent/join_fault.ts";
import type { Platform } from "../../platform/platform.ts";

/**
 * Describes why an agent cannot start or reload. Names the file, line and key of each fault in the configuration files,
 * as `serf validate` does.
 * @returns at least one line.
 */
export async function configFailure(
  error: ConfigError,
  { configPaths = [], eventHandlers = [] }: CommandLine,
  platform: Platform,
): Promise<string[]> {
  const advice = portAdvice(error) ?? bindAdvice(error) ?? peerAdvice(error) ?? snapshotAdvice(error);
  // The advice repeats the cause, because init scripts show only the last line.
  if (advice !== undefined) return [error.message, advice];
  // The modules are loaded on demand, because most agents never need them.
  if (configPaths.length > 0) {
    const { explainStartFailure } = await import("./config_faults.ts");
    const lines = await explainStartFailure(error, configPaths, platform);
    if (lines.length > 1 || lines[0] !== error.message) return lines;
  }
  if (causeOf(error, UnknownEventError) === undefined) return [error.message];
  const { adviceOn } = await import("./advice.ts");
  const cure = eventHandlers.map((spec) => adviceOn({ field: "eventHandlers", value: [spec] }))
    .find((text) => text !== undefined);
  return [cure === undefined ? error.message : `${error.message}. ${cure}`];
}

function portAdvice(error: ConfigError): string | undefined {
  const cause = causeOf(error, ListenError);
  if (cause?.isInUse !== true) return undefined;
  const flag = causeOf(error, ServerError)?.flag ?? "-bind";
  const what = cause.network === "unix" ? "socket" : "port";
  return `${cause.message}. Another program, perhaps another agent, is using this ${what}. Stop it, or change ${flag}`;
}

function bindAdvice(error: ConfigError): string | undefined {
  const cause = causeOf(error, ListenError);
  if (cause === undefined || !isForeignAddress(cause.message) || causeOf(error, ServerError)) {
    return undefined;
  }
  return `${cause.message}. This host doesn't have that address. If a NAT router forwards it to this host, pass it ` +
    "to -advertise instead of -bind";
}

function snapshotAdvice(error: ConfigError): string | undefined {
  const advice = ownerAdvice(error);
  return advice && `${causeOf(error, StorageError)!.message}. ${advice}`;
}

function peerAdvice(error: ConfigError): string | undefined {
  const failures = causeOf(error, JoinError)?.failures ?? [];
  for (const { text } of failures) {
    const advice = joinAdvice(text);
    if (advice !== undefined) return `${printableLine(text)}. ${advice}`;
  }
  const absent = failures.find(({ text }) => isPeerAbsent(text));
  return absent &&
    `${
      printableLine(absent.text)
    }. If that host isn't up yet, use -retry-join instead of -join to keep trying`;
}
