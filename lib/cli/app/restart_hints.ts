/**
 * Adapts the leader's hints for `serf app restart`. The leader cannot tell a restart from a rollout, so it suggests flags
 * that only `serf rollout` has.
 */
import type { RolloutProgress } from "../../deploy/model/progress.ts";

export function withRestartHints(progress: RolloutProgress): RolloutProgress {
  const { running, waiting, end } = progress;
  return {
    ...progress,
    running: running.map((host) => ({ ...host, failure: reword(host.failure) })),
    waiting: reword(waiting),
    ...end && { end: { ...end, retainFault: reword(end.retainFault) } },
  };
}

function reword(text: string): string {
  return text
    .replace(/; -(?:observe sets|wait limits) this| until -wait expires/, "")
    .replace(/-wait=(\S+) ends the wait/, "the wait ends after $1")
    .replace("after -wait=", "after waiting ")
    .replace("-min-healthy=0", "'serf rollout -keep-files' with $&");
}
