/**
 * Builds the {@linkcode ClientPlatform} for CLI commands. It avoids importing Node.js modules, because Deno 2.9
 * compiles each one on first use, which slows startup.
 */
import { signalAlarm } from "./alarms.ts";
import { onSignal, resolveHost, runtimeInfo } from "./deno_host.ts";
import { createRandom } from "./deno_random.ts";
import { FaultHook } from "./faults.ts";
import { DenoFiles } from "./files/deno_files.ts";
import { connect } from "./net/deno_tcp.ts";
import { dialStream } from "./net/dial.ts";
import { dialUnix } from "./net/dial_unix.ts";
import type { ClientPlatform } from "./platform.ts";
import { SystemClock } from "./system_clock.ts";
import { DenoUi } from "./terminal/deno_ui.ts";
import { readPayload, readSecretLine } from "./terminal/input.ts";

export function createClientPlatform(): ClientPlatform {
  return {
    clock: new SystemClock(new FaultHook(), signalAlarm),
    random: createRandom(),
    ui: new DenoUi(),
    files: new DenoFiles(),
    runtime: runtimeInfo(),
    env: (name) => Deno.env.get(name),
    readSecretLine,
    readPayload,
    openInput: async (path) => (await import("./files/deno_input.ts")).openInput(path),
    dialStream: (...dial) => dialStream({ connect, resolveHost, alarm: signalAlarm }, ...dial),
    dialUnix,
    onSignal,
  };
}
