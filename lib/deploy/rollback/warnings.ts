/** Warns about effects of a rollback that the user may not expect. Unlike guard.ts, this file never stops one. */
import { ageText, listNames } from "../../base/human_text.ts";
import type { RollbackMark } from "../model/release.ts";
import { distinct, identityOf, isCompatible, type VersionIdentity } from "../model/version_identity.ts";
import { type DeploymentHistory, lastRunOf, quoted } from "./history.ts";
import { failureText, reasonsToAvoid } from "./outcomes.ts";
import type { Routes } from "./routes.ts";

export function rollbackWarnings(
  history: DeploymentHistory,
  mark: RollbackMark,
  routes: Routes,
): string[] {
  return [
    markedBadWarning(history, mark, routes),
    ...distinct([...routes.destinations.values()]).map((version) => failedElsewhereWarning(history, version)),
  ].filter((text) => text !== undefined);
}

/** Warns if the user named a version that is marked bad. */
function markedBadWarning(
  history: DeploymentHistory,
  mark: RollbackMark,
  routes: Routes,
): string | undefined {
  const { to } = mark;
  if (to === undefined) return undefined;
  const members = [...routes.destinations.keys()];
  const reasons = reasonsToAvoid(history, to, members);
  if (reasons.length === 0) return undefined;
  const takenBack = members.filter((member) =>
    reasons.some(({ kind, hasSelected }) => kind === "rollback" && hasSelected(member))
  );
  return takenBack.length > 0
    ? releasedAgainText(to, takenBack)
    : `${quoted(to)} ${failureText(reasons)}, and is being deployed again`;
}

/** @param takenBack the hosts on which the version was rolled back. */
export function releasedAgainText(version: VersionIdentity, takenBack: readonly string[]): string {
  return `${quoted(version)} was rolled back on ${listNames(takenBack)}, and is being deployed again`;
}

/**
 * Warns if the version failed on an unselected host. A selected host needs no warning, because it goes first and so
 * protects the other hosts.
 */
function failedElsewhereWarning({ others }: DeploymentHistory, version: VersionIdentity): string | undefined {
  const failures = others.flatMap((host) => {
    const run = lastRunOf(host);
    return run?.state === "failed" && isCompatible(identityOf(run), version)
      ? { member: host.member, ageMs: run.ageMs }
      : [];
  });
  if (failures.length === 0) return undefined;
  const hosts = listNames(failures.map(({ member }) => member));
  const age = ageText(Math.min(...failures.map(({ ageMs }) => ageMs)));
  return `${
    quoted({ ...version, files: "" })
  } failed on ${hosts} ${age}, and may fail on the selected hosts too`;
}
