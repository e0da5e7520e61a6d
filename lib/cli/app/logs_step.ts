/**
 * Implements `serf app call` and `serf app serve` for the `logs` step. Following a log starts both every few seconds, so
 * the executable has a small script just for this module. Keep its imports light.
 */
import { parseApp, parseAppName } from "../../app/app.ts";
import {
  EXPLAINED_LINES,
  LOGS_REQUEST,
  type LogsRequest,
  MAY_WAIT_VARIABLE,
  serveLogs,
} from "../../app/journal.ts";
import { Caller, callStep, dialStep, standardChannel } from "../../app/step_protocol.ts";
import { errorText } from "../../base/error_text.ts";
import { parseJson } from "../../base/json.ts";
import { printableText } from "../../base/printable.ts";
import { repair } from "../../base/schema.ts";
import type { ClientPlatform, Platform } from "../../platform/platform.ts";

export type LogsPlatform = ClientPlatform & Pick<Platform, "runScript" | "systemMonotonicUs">;

/**
 * @param args for `serve`, this host's processes. For `call`, the process that a health check wants explained, if any.
 * @returns the exit code.
 */
export async function runLogsStep(
  platform: LogsPlatform,
  side: "call" | "serve",
  app: string,
  args: readonly string[],
): Promise<number> {
  try {
    if (side === "call") return await call(platform, parseAppName(app), args[0]) ? 0 : 1;
    await serveLogs(parseApp(app, args), new Caller(standardChannel()), platform);
    return 0;
  } catch (error) {
    platform.ui.out(`${printableText(errorText(error))}\n`);
    return 1;
  }
}

async function call(platform: ClientPlatform, app: string, explained: string | undefined): Promise<boolean> {
  const request = await requestOf(explained, platform);
  return await callStep(await dialStep(app, "logs", platform), request, [], (text) => platform.ui.out(text));
}

async function requestOf(explained: string | undefined, platform: ClientPlatform): Promise<LogsRequest> {
  if (explained !== undefined) return { process: explained, count: EXPLAINED_LINES, isExplanation: true };
  const payload = new TextDecoder().decode(await platform.readPayload("-"));
  const mayWait = platform.env(MAY_WAIT_VARIABLE) !== undefined;
  return { ...repair(LOGS_REQUEST, parseJson(payload)), mayWait };
}
