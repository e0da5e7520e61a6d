/**
 * A leader that restarts itself is deployed last. If it is also broken, the rollout may stop rather than take down the
 * service's only healthy host. The operator then follows the advice in the output, and the second attempt must succeed.
 */
import type { Command } from "../world/command.ts";
import { handlerOf } from "./facts.ts";

/** True only if the command gave that advice, and the leader really is broken and would restart. */
export function needsAnotherLeader({ host, name, exitCode, output }: Command): boolean {
  return exitCode === 1 && output.includes(`To repair ${host.name} first, run the command on another host`) &&
    handlerOf(host, name)?.restarts !== undefined &&
    host.application.answering.values().some(({ isOn }) => !isOn);
}
