/** Implements `serf app run`, which runs a one-off command in an application's environment. */
import { parseAppName } from "../../app/app.ts";
import { agentUnitsOf } from "../../app/install.ts";
import { oneOffArguments, oneOffUnitName } from "../../app/one_off.ts";
import { outputOf } from "../../app/shell.ts";
import { attempt } from "../../base/attempt.ts";
import type { Platform } from "../../platform/platform.ts";
import { sleep } from "../../support/timing.ts";
import { type CommandContext, CommandFailure } from "../command.ts";
import { requireRootAndSystemd } from "./host_rights.ts";
import { hasTerminal, startUnit } from "./run_streams.ts";
import { onStopSignal } from "./stop_signals.ts";

/** After a signal, a shell exits with this number plus the signal number. */
const SIGNAL_CODE_BASE = 128;
const LAST_OUTPUT_MS = 2_000;

export async function run(
  { platform }: CommandContext<Platform>,
  name: string,
  command: readonly string[],
): Promise<number> {
  const app = parseAppName(name);
  requireRootAndSystemd(platform, "run a command in an application's environment");
  agentUnitsOf(app, platform);
  if (platform.files.stat("/run/dbus/system_bus_socket") === undefined) {
    throw new CommandFailure("'serf app run' needs D-Bus. Install the dbus package and start its service");
  }
  const unit = oneOffUnitName(app, crypto.randomUUID().slice(0, 8));
  const { child, finish } = startUnit(oneOffArguments(app, unit, command, hasTerminal()), command);
  let signalCode: number | undefined;
  const listeners = onStopSignal(platform, (number) => {
    signalCode ??= SIGNAL_CODE_BASE + number;
    attempt(() => child.kill());
  });
  const { code, signal } = await child.status;
  // The unit outlives systemd-run, so stop it explicitly. It may not exist if the signal arrived early.
  if (signalCode !== undefined || signal !== null) await outputOf(`systemctl stop ${unit} || true`, platform);
  listeners[Symbol.dispose]();
  // After a signal, a reader that has stalled must not keep this process alive.
  const fault = await Promise.race([
    finish(),
    ...signalCode === undefined ? [] : [sleep(platform.clock, LAST_OUTPUT_MS)],
  ]);
  if (fault !== undefined) platform.ui.err(`${fault}\n`);
  return signalCode ?? (fault === undefined ? code : 1);
}
