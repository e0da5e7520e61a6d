/** The script `logs_step.js` of the executable. It runs `serf app call|serve NAME logs [ARGUMENT...]`. */
import { type LogsPlatform, runLogsStep } from "../../../../lib/cli/app/logs_step.ts";
import { createClientPlatform } from "../../../../lib/platform/deno_client.ts";
import { systemMonotonicUs } from "../../../../lib/platform/process/c_library.ts";
import { runProgram } from "../../../../lib/platform/process/run_program.ts";

const platform: LogsPlatform = {
  ...createClientPlatform(),
  systemMonotonicUs: () => Promise.resolve(systemMonotonicUs()),
  runScript: async (script, options) =>
    (await import("../../../../lib/platform/process/deno_process.ts")).runScript(script, options),
};
runProgram(
  platform.ui,
  ([, side, app, , ...args]) => runLogsStep(platform, side as "call" | "serve", app!, args),
);
