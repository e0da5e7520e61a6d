/** At rest, no screen is green while a copy fails, or a host's last run of a retained name has failed. See check-rules.md. */
import type { Host } from "../world/host.ts";
import { ASSETS } from "../world/host_spec.ts";
import type { World } from "../world/world.ts";
import type { Verdicts } from "./facts.ts";
import { isForgotten } from "./order_rules.ts";
import { deploymentsOf } from "./rest_rules.ts";

/** How each command tells of a copy that fails, or of a run that has failed. */
const WARNINGS = {
  status: /The service \w+ is (?:down|degraded)|last run of deploy has failed/,
  services: / fails?\b|last run of deploy has failed/,
  doctor: /^(?![^]*No problems found)[^]*(?:check|service|deploy)/,
};

/** @param isRetained true if `deploy` has a retained value. */
export async function judgeScreens(
  world: World,
  viewer: Host,
  isRetained: boolean,
  verdicts: Verdicts,
): Promise<void> {
  const broken = world.hosts.find((host) =>
    host.isUp && (hasFailingCopy(host) || isRetained && hasFailedRun(host))
  );
  if (broken === undefined) return;
  for (const [screen, warning] of Object.entries(WARNINGS)) {
    const { output, label } = await world.run(viewer, screen);
    verdicts.expect(
      "green",
      warning.test(output),
      world.nowMs,
      `${label} (${screen}) hides the fault of ${broken.name}`,
    );
  }
}

/** After a good version, `serf status` warns only of what is still broken. */
export async function judgeRecovery(world: World, viewer: Host, verdicts: Verdicts): Promise<void> {
  if (world.hosts.some((host) => !host.isUp || hasFailingCopy(host))) return;
  const { output, label } = await world.run(viewer, "status");
  const warns = WARNINGS.status.test(output);
  // A service whose copies may all fail is down without any failing copy.
  const standsBy = /The service primary is down/.test(output);
  verdicts.expect(
    "false-alarm",
    !warns || standsBy,
    world.nowMs,
    `${label} warns, although all hosts are well`,
  );
}

function hasFailingCopy({ application, drained }: Host): boolean {
  return application.copies.some(({ service, answers, mayFail }) =>
    !answers && !mayFail && !drained.get(service)!.isOn
  );
}

/** After the failure, a handler that was added can have caught up with success. */
function hasFailedRun(host: Host): boolean {
  if (host.spec.handlers.some(({ command }) => command === ASSETS.command)) return false;
  const last = deploymentsOf(host).at(-1);
  return last !== undefined && last.outcome !== "ok" && !isForgotten(last, host.agent);
}
