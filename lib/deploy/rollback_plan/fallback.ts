/** Works out, before a rollout starts, what `-auto-rollback` would be able to do. */
import { listNames } from "../../base/human_text.ts";
import { SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import { EMPTY_SET } from "../file_sets/empty_set.ts";
import type { RolloutPlan } from "../model/progress.ts";
import type { RollbackMark } from "../model/release.ts";
import type { Settings } from "../model/request.ts";
import { identityOf, isSameIdentity, labelField, labelOf } from "../model/version_identity.ts";
import { type DeploymentHistory, quoted } from "../rollback/history.ts";
import { fallbacksOf } from "../rollback/routes.ts";
import { markOwnRelease } from "../rollback/scope.ts";
import type { Fleet } from "../fleet/fleet.ts";
import { payloadOf } from "../fleet/histories.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";

/** Finds the version that `-auto-rollback` would restore, or explains why there is none. */
export async function chooseFallback(
  leader: LeaderContext,
  fleet: Fleet,
  history: DeploymentHistory,
  settings: Settings,
): Promise<{ readonly fallback?: RolloutPlan["fallback"]; readonly warning?: string }> {
  const own = identityOf(settings);
  const mark = markOwnRelease(history, own);
  const fallbacks = fallbacksOf(history, mark);
  const [main, ...others] = fallbacks.filter((version) => !isSameIdentity(version, own));
  const cannot = (why: string) => ({ warning: `-auto-rollback will do nothing, because ${why}` });
  if (main === undefined) return cannot(whyNoFallback(history, fallbacks.length > 0));
  const payload = await payloadOf(leader, history, main).catch(() => undefined);
  if (payload === undefined) return cannot(`no host has the payload of ${quoted(main)}`);
  const { version, files } = main;
  const all = [main, ...others, identityOf(settings)];
  const labels = others.map((other) => labelOf(other, all));
  const warning = await unsignedWarning(leader, fleet, history, mark);
  return {
    ...warning && { warning },
    fallback: {
      version,
      payload,
      ...files && { files },
      ...labelField(main, all),
      ...labels.length > 0 && { others: labels },
    },
  };
}

function whyNoFallback({ unanswered }: DeploymentHistory, haveOwnVersion: boolean): string {
  if (unanswered.length > 0) {
    return `${listNames(unanswered)} did not answer, so the earlier version is unknown`;
  }
  return haveOwnVersion ? "every target has either this version or none" : "no target has an earlier version";
}

/** Warns if hosts that require a signature would return to a version that has none. */
async function unsignedWarning(
  { files: { search } }: LeaderContext,
  { facts }: Fleet,
  history: DeploymentHistory,
  mark: RollbackMark,
): Promise<string | undefined> {
  const hosts = new Map(history.hosts.entries().filter(([member]) => facts.get(member)?.needsSignature));
  const [holder] = hosts.keys();
  if (holder === undefined) return undefined;
  for (const { version, files } of fallbacksOf({ ...history, hosts }, mark)) {
    const set = files === ""
      ? EMPTY_SET
      : await search.byId({ name: history.name, version, id: files }, holder);
    if (set === undefined || set.files.some(({ name }) => name === SIGNATURE_FILE)) continue;
    return `-auto-rollback cannot restore ${quoted({ version, files })}, because it is not signed. ` +
      "If this rollout fails, sign that version and roll it out";
  }
  return undefined;
}
