/** Detects whether the host has rebooted since it started a deployment. */
import type { Platform } from "../../platform/platform.ts";
import { waitAtMost } from "../../support/timing.ts";
import type { Boot } from "../records/record.ts";

/**
 * A command is needed because the runtime does not let the agent read /proc directly. A container has its own boot ID,
 * but shares its host's uptime.
 */
export const BOOT_ID_COMMAND = "cat /proc/sys/kernel/random/boot_id || sysctl -n kern.bootsessionuuid";
const BOOT_ID = /^[0-9a-f-]{36}$/im;
const COMMAND_MS = 10_000;
/** Tolerance for comparing uptimes, which have a resolution of one second. */
const UPTIME_STEP_MS = 2_000;

export type BootPlatform = Pick<Platform, "clock" | "uptimeMs" | "runScript">;

/** Identifies the current boot. The `id` is "" if the command fails or hangs. */
export async function readBoot(platform: BootPlatform): Promise<Boot> {
  let id = "";
  const onOutput = (chunk: Uint8Array) => {
    id ||= BOOT_ID.exec(new TextDecoder().decode(chunk))?.[0] ?? "";
  };
  const ended = platform.runScript(BOOT_ID_COMMAND, { env: {}, input: new Uint8Array(), onOutput });
  await waitAtMost(platform.clock, ended.catch(() => {}), COMMAND_MS);
  return { id, uptimeMs: platform.uptimeMs(), atMs: Math.round(platform.clock.wallMs()) };
}

/**
 * Compares the boot IDs. If either is missing, assumes a reboot if the uptime has decreased, or is shorter than the
 * time elapsed since `before`.
 */
export function hasBooted(before: Boot, now: Boot): boolean {
  if (before.id !== "" && now.id !== "") return before.id !== now.id;
  return now.uptimeMs < before.uptimeMs || now.uptimeMs + UPTIME_STEP_MS < now.atMs - before.atMs;
}
