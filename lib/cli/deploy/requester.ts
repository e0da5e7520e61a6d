/** Determines the name of the user who requested a deployment, so that it can be recorded. */
import type { Platform } from "../../platform/platform.ts";

/** Returns the user name to show in records and logs. The agent cannot verify it. */
export function requesterOf(platform: Pick<Platform, "env">): string {
  const names = ["SERF_USER", "SUDO_USER", "USER", "LOGNAME", "USERNAME"].map((variable) =>
    platform.env(variable)
  );
  return names.find((name) => name) ?? "";
}
