/**
 * Implements `serf app call` and `serf app serve`, the client and server for an application's deployment steps. An
 * event handler runs the client, and a systemd unit runs the server. The two communicate over a socket.
 */
import { disposableList, parseApp, parseAppName, stateDirectory, type Step, STEPS } from "../../app/app.ts";
import { pathsInList } from "../../app/app_paths.ts";
import { prepare, switchVersion } from "../../app/deploy_steps.ts";
import { chunksOf, type Deployment, readSentFiles } from "../../app/sent_files.ts";
import { Caller, callStep, dialStep, standardChannel } from "../../app/step_protocol.ts";
import { CHANGED_NOTE } from "../../app/switch_notes.ts";
import { Versions } from "../../app/versions.ts";
import { attempt } from "../../base/attempt.ts";
import { errorText } from "../../base/error_text.ts";
import { printableLine } from "../../base/printable.ts";
import { serviceInNotice } from "../../app_contract/restart_notice.ts";
import type { Platform } from "../../platform/platform.ts";
import { type CommandContext, CommandFailure, UsageFailure } from "../command.ts";
import { runLogsStep } from "./logs_step.ts";

type Context = CommandContext<Platform>;

const LABEL_LENGTH_MAX = 64;

/** @param args the step name. A health check's `explain` command passes `logs` followed by the process name. */
export async function call({ platform }: Context, app: string, args: readonly string[]): Promise<number> {
  const step = parseStep(args[0]);
  if (step === "logs") return await runLogsStep(platform, "call", app, args.slice(1));
  const name = parseAppName(app);
  const [request, archive] = await deploymentRequest(platform);
  const connection = await dialStep(name, step, platform);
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
  const changes: string[] = [];
  let rest = "";
  const isOk = await callWith((text) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    for (const line of lines) {
      if (line.startsWith(CHANGED_NOTE)) changes.push(line);
      else if (serviceInNotice(line) === undefined) others.push(line);
      else ui.out(`${line}\n`);
    }
  });
  // A long result is truncated, and a failure is explained by the last line. The changes must displace neither.
  const text = isOk ? [...others, ...changes].join(". ") : [...changes, ...others].join("\n");
  ui.out(`${text}${rest}\n`);
  return isOk;
}

/** @param args the step name, followed by this host's processes. */
export async function serve({ platform }: Context, name: string, args: readonly string[]): Promise<number> {
  const step = parseStep(args[0]);
  if (step === "logs") return await runLogsStep(platform, "serve", name, args.slice(1));
  const app = parseApp(name, args.slice(1));
  const caller = new Caller(standardChannel());
  try {
    const versions = new Versions(stateDirectory(name), platform.files);
    const disposable = pathsInList(attempt(() => platform.files.readText(disposableList(name))));
    await { prepare, switch: switchVersion }[step]({
      app: name,
      caller,
      disposable,
      processes: app.processes,
      versions,
      platform,
    });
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
  const payload = new TextDecoder().decode(await platform.readPayload("-")).trim();
  const label = printableLine(payload.slice(0, LABEL_LENGTH_MAX)) || "the version";
  return [{ ...files, label, trigger: platform.env("SERF_TRIGGER") ?? "" }, chunksOf(archivePath)];
}
