/** `serf app run`. */
import { parseAppName } from "../../app/app.ts";
import { agentUnitsOf } from "../../app/install.ts";
import { oneOffArguments, oneOffUnitName } from "../../app/one_off.ts";
import { outputOf } from "../../app/shell.ts";
import { attempt } from "../../base/attempt.ts";
import type { Platform } from "../../platform/platform.ts";
import { type CommandContext, CommandFailure } from "../command.ts";
import { requireRootAndSystemd } from "./host_rights.ts";

/** They end the command. The exit codes are those of a shell. */
const EXIT_CODES = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 } as const;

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
  const removers = Object.entries(EXIT_CODES).map(([signal, code]) =>
    platform.onSignal(signal as keyof typeof EXIT_CODES, () => {
      signalCode ??= code;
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
