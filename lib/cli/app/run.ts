/** `serf app run`. */
import { parseAppName } from "../../app/app.ts";
import { agentUnitsOf } from "../../app/install.ts";
import { oneOffArguments, oneOffUnitName } from "../../app/one_off.ts";
import { outputOf } from "../../app/shell.ts";
import { attempt } from "../../base/attempt.ts";
import type { Platform } from "../../platform/platform.ts";
import { type CommandContext, CommandFailure } from "../command.ts";
import { requireRootAndSystemd } from "./host_rights.ts";

/** The signals that end the command, with their numbers. */
const SIGNALS = [["SIGHUP", 1], ["SIGINT", 2], ["SIGTERM", 15]] as const;
/** After a signal, a shell exits with this number plus that of the signal. */
const SIGNAL_CODE_BASE = 128;

export async function run(
  { platform }: CommandContext<Platform>,
  name: string,
  command: readonly string[],
): Promise<number> {
  const app = parseAppName(name);
  requireRootAndSystemd(platform, "run a command of an application");
  agentUnitsOf(app, platform);
  if (platform.files.stat("/run/dbus/system_bus_socket") === undefined) {
    throw new CommandFailure("'serf app run' needs D-Bus. Install the package dbus, and start it");
  }
  const unit = oneOffUnitName(app, crypto.randomUUID().slice(0, 8));
  const { child, copied } = start(app, unit, command);
  let signalCode: number | undefined;
  const removers = SIGNALS.filter(([, number]) => !isIgnored(number)).map(([signal, number]) =>
    platform.onSignal(signal, () => {
      signalCode ??= SIGNAL_CODE_BASE + number;
      attempt(() => child.kill());
    })
  );
  const { code, signal } = await child.status;
  // The unit outlives systemd-run. It does not exist if the signal has come early.
  if (signalCode !== undefined || signal !== null) await outputOf(`systemctl stop ${unit} || true`, platform);
  await copied;
  for (const remove of removers) remove();
  return signalCode ?? code;
}

/** True if the caller has turned the signal off, as `nohup` does. A listener would turn it on again. */
function isIgnored(signal: number): boolean {
  const mask = /^SigIgn:\s*(\w+)$/m.exec(Deno.readTextFileSync("/proc/self/status"))?.[1] ?? "0";
  return (BigInt(`0x${mask}`) & 1n << BigInt(signal - 1)) !== 0n;
}

/** The application must never get root's terminal, with which it could read what root types later. */
function start(app: string, unit: string, command: readonly string[]) {
  const hasTerminal = [Deno.stdin, Deno.stdout, Deno.stderr].every((stream) => stream.isTerminal());
  const isPassed = (stream: { isTerminal(): boolean }) => hasTerminal || !stream.isTerminal();
  const child = new Deno.Command("systemd-run", {
    args: oneOffArguments(app, unit, command, hasTerminal),
    env: { SYSTEMD_ADJUST_TERMINAL_TITLE: "0", SYSTEMD_TINT_BACKGROUND: "0" },
    stdin: isPassed(Deno.stdin) ? "inherit" : "null",
    stdout: isPassed(Deno.stdout) ? "inherit" : "piped",
    stderr: isPassed(Deno.stderr) ? "inherit" : "piped",
  }).spawn();
  const copies = (["stdout", "stderr"] as const).filter((name) => !isPassed(Deno[name]))
    .map((name) => child[name].pipeTo(Deno[name].writable, { preventClose: true }));
  return { child, copied: Promise.allSettled(copies) };
}
