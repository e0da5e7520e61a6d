/** At rest, no screen is green while a copy fails, or a host's last run of a retained name has failed. See docs/checks.md. */
import type { Host } from "../world/host.ts";
import type { World } from "../world/world.ts";
import type { Verdicts } from "./facts.ts";
import { isForgotten } from "./order_rules.ts";
import { deploymentsOf } from "./rest_rules.ts";

/** How each command tells of a copy that fails, and of a run that has failed. */
const SCREENS = {
  status: { copy: /^.*The service \w+ is (?:down|degraded)/m, run: /last run of deploy has failed/ },
  services: { copy: / fails?\b/, run: /last run of deploy has failed/ },
  doctor: { copy: /service-down|check-failing|[Tt]he (?:check|service) /, run: /deploy/ },
};

/** @param isRetained true if `deploy` has a retained value. */
export async function judgeScreens(
  world: World,
  viewer: Host,
  isRetained: boolean,
  verdicts: Verdicts,
): Promise<void> {
  const live = world.hosts.filter(({ isUp }) => isUp);
  const broken = { copy: live.find(hasFailingCopy), run: isRetained ? live.find(hasFailedRun) : undefined };
  if (broken.copy === undefined && broken.run === undefined) return;
  for (const [screen, patterns] of Object.entries(SCREENS)) {
    const { output, label } = await world.run(viewer, screen);
    for (const what of ["copy", "run"] as const) {
      if (broken[what] === undefined) continue;
      const isTold = patterns[what].test(output) && !output.includes("No problems found");
      verdicts.expect(
        "green",
        isTold,
        world.nowMs,
        `${label} (${screen}) hides the failed ${what} on ${broken[what].name}`,
      );
    }
  }
}

/** After a good version, `serf status` warns only of what is still broken. */
export async function judgeRecovery(world: World, viewer: Host, verdicts: Verdicts): Promise<void> {
  if (world.hosts.some((host) => !host.isUp || hasFailingCopy(host))) return;
  const { output, label } = await world.run(viewer, "status");
  const warns = Object.values(SCREENS.status).some((pattern) => pattern.test(output));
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

function hasFailedRun(host: Host): boolean {
  const last = deploymentsOf(host).at(-1);
  return last !== undefined && last.outcome !== "ok" && !isForgotten(last, host.agent);
}
