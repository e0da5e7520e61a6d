/** Checks the prerequisites for managing applications on this host: root privileges and systemd. */
import type { Platform } from "../../platform/platform.ts";
import { CommandFailure } from "../command.ts";

/** @param action the words after "Only root can". */
export function requireRootAndSystemd({ files }: Platform, action: string): void {
  if (files.stat("/run/systemd/system") === undefined) {
    throw new CommandFailure(
      "'serf app' needs Linux with systemd. Elsewhere, write a handler for 'serf rollout'",
    );
  }
  if (Deno.uid() !== 0) throw new CommandFailure(`Only root can ${action}. Use sudo`);
}
