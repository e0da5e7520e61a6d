/**
 * Prepares to retain a version, which means saving it so that outdated hosts can install it later. Hosts that already
 * run the version are marked as up to date first. Otherwise, they would all redeploy it at the same time.
 */
import { listNames } from "../../base/human_text.ts";
import { hasLeft } from "../../peers/roster.ts";
import type { OrderedEvent } from "../../retained/entry.ts";
import { MINORITY_TEXT } from "../model/outcome.ts";
import { MARK_CURRENT } from "../peers/calls.ts";
import type { Cluster } from "../peers/cluster.ts";
import type { RolloutState } from "./rollout_state.ts";

/**
 * Tells the hosts that got the payload in an earlier run to advance their cursors to this rollout. Otherwise, they
 * would all catch up to the new value at once.
 * @returns why the payload must not be retained, or undefined.
 */
export async function prepareRetention(
  { calls, roster }: Cluster,
  { plan, trackers, settings: { files } }: RolloutState,
  event: OrderedEvent,
): Promise<string | undefined> {
  if (plan.isMinority) return MINORITY_TEXT;
  const earlier = trackers.filter(({ phase, stamp }) =>
    phase === "skipped" ? stamp !== undefined : phase === "ok" && stamp !== event.revision.stamp
  );
  const members = [...new Set([...earlier.map(({ member }) => member), ...plan.outside])]
    .filter((member) => !hasLeft(roster.member(member)));
  const answers = await calls.askAllTwice(members, MARK_CURRENT, { ...event, ...files && { files } });
  const doubtful = members.filter((member) => !answers.get(member)?.isAdopted);
  if (doubtful.length === 0) return undefined;
  const advice = plan.wayBack === undefined ? "Repeat the rollout with -skip-current" : "Repeat the rollback";
  return `${listNames(doubtful)} may no longer have the payload. ${advice}`;
}
