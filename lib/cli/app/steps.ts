/**
 * Implements `serf app call` and `serf app serve`, the client and server for an application's deployment steps. An
 * event handler runs the client, and a systemd unit runs the server. The two communicate over a socket.
 */
import { parseApp, parseAppName, socketPath, stateDirectory, type Step, STEPS } from "../../app/app.ts";
import { prepare, switchVersion } from "../../app/deploy_steps.ts";
import { EXPLAINED_LINES, LOGS_REQUEST, type LogsRequest, serveLogs } from "../../app/journal.ts";
import { MAY_WAIT_VARIABLE } from "../../app/scripts.ts";
import { chunksOf, type Deployment, readSentFiles } from "../../app/sent_files.ts";
import { Caller, callStep, standardChannel } from "../../app/step_protocol.ts";
import { Versions } from "../../app/versions.ts";
import { attempt } from "../../base/attempt.ts";
import { errorText } from "../../base/error_text.ts";
import { printableLine } from "../../base/printable.ts";
import { serviceInNotice } from "../../base/restart_notice.ts";
import { repair } from "../../base/schema.ts";
import type { Platform } from "../../platform/platform.ts";
import { type CommandContext, CommandFailure, orFail, UsageFailure } from "../command.ts";

type Context = CommandContext<Platform>;

const LABEL_LENGTH_MAX = 64;

/** @param args the step name. A health check's `explain` command passes `logs` followed by the process name. */
export async function call({ platform }: Context, app: string, args: readonly string[]): Promise<number> {
  const step = parseStep(args[0]);
  const path = socketPath(parseAppName(app), step);
  const [request, archive] = step === "logs"
    ? [await logsRequest(args[1], platform), []]
    : await deploymentRequest(platform);
  const connection = await orFail(`Rerun 'serf app add ${app}' on this host`, platform.dialUnix(path));
  const callWith = (print: (text: string) => void) => callStep(connection, request, archive, print);
  const isOk = step === "switch"
    ? await callSwitch(callWith, platform.ui)
    : await callWith((text) => platform.ui.out(text));
  return isOk ? 0 : 1;
}

/**
 * Forwards each restart notice to the agent immediately. On success, the other lines are joined into one, because a
 * host's result includes only the last line.
 */
async function callSwitch(
  callWith: (print: (text: string) => void) => Promise<boolean>,
  ui: Platform["ui"],
): Promise<boolean> {
  const others: string[] = [];
  let rest = "";
  const isOk = await callWith((text) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    for (const line of lines) {
      if (serviceInNotice(line) === undefined) others.push(line);
      else ui.out(`${line}\n`);
    }
  });
  ui.out(`${others.join(isOk ? ". " : "\n")}${rest}\n`);
  return isOk;
}

/** @param args the step name, followed by this host's processes. */
export async function serve({ platform }: Context, name: string, args: readonly string[]): Promise<number> {
  const step = parseStep(args[0]);
  const app = parseApp(name, args.slice(1));
  const caller = new Caller(standardChannel());
  try {
    if (step === "logs") await serveLogs(app, caller, platform);
    else {
      const versions = new Versions(stateDirectory(name), platform.files);
      await { prepare, switch: switchVersion }[step]({
        caller,
        processes: app.processes,
        versions,
        platform,
      });
    }
    return 0;
  } catch (error) {
    // Report every error to the user, including system errors such as a full disk.
    caller.say(errorText(error));
    return 1;
  }
}

function parseStep(name: string | undefined): Step {
  const step = STEPS.find((each) => each === name);
  if (step === undefined) throw new UsageFailure("");
  return step;
}

async function deploymentRequest(platform: Platform): Promise<[Deployment, AsyncIterable<Uint8Array>]> {
  const directory = platform.env("SERF_FILES");
  if (!directory) throw new CommandFailure("Only the agent can run this. Deploy with 'serf rollout -file'");
  const { archivePath, ...files } = await readSentFiles(directory);
  const label = printableLine((await readInput(platform)).slice(0, LABEL_LENGTH_MAX)) || "the version";
  return [{ ...files, label, trigger: platform.env("SERF_TRIGGER") ?? "" }, chunksOf(archivePath)];
}

async function logsRequest(explained: string | undefined, platform: Platform): Promise<LogsRequest> {
  if (explained !== undefined) return { process: explained, count: EXPLAINED_LINES, isExplanation: true };
  const payload = await readInput(platform);
  const mayWait = platform.env(MAY_WAIT_VARIABLE) !== undefined;
  return { ...repair(LOGS_REQUEST, attempt(() => JSON.parse(payload))), mayWait };
}

async function readInput(platform: Platform): Promise<string> {
  return new TextDecoder().decode(await platform.readPayload("-")).trim();
}
