/** Determines the name of the user who requested a deployment, so that it can be recorded. */
import type { Platform } from "../../platform/platform.ts";

/** The name that records and logs show for the user. The agent cannot verify it. */
export function requesterOf(platform: Pick<Platform, "env">): string {
  const names = ["SERF_USER", "SUDO_USER", "USER", "LOGNAME", "USERNAME"].map((variable) =>
    platform.env(variable)
  );
  return names.find((name) => name) ?? "";
}
