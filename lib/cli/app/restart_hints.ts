/** The hints that `serf app restart` adds to its errors and progress reports. */
import { parseAppName, processIn, serviceOf } from "../../app/app.ts";
import type { RolloutProgress } from "../../deploy/model/progress.ts";

const HOST_NAME = /^\w[\w.-]*$/;

/**
 * Says what to do instead of listing hosts or processes after the application's name. A name such as `worker2` can be
 * either.
 * @returns undefined if the arguments look like neither.
 * @throws {AppError} if the application name is invalid.
 */
export function hintOnArguments(app: string, args: readonly string[]): string | undefined {
  const units = args.map((process) => serviceOf(parseAppName(app), process));
  if (!args.every((arg) => HOST_NAME.test(arg))) return undefined;
  const forHosts = `If you meant a host, use ${args.map((host) => `-node=${host}`).join(" ")}`;
  if (units.some((unit) => processIn(unit, app) === undefined)) return forHosts;
  const command = `sudo systemctl restart ${units.join(" ")}`;
  return `${forHosts} instead. If you meant a process, run this on its host: ${command}`;
}

/** The leader cannot tell a restart from a rollout, so it suggests flags that only `serf rollout` has. */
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
    .replace("after -wait=", "after waiting ");
}
