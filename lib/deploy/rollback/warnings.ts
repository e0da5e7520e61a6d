/** Warns about effects of a rollback that the user may not expect. Unlike guard.ts, this file never stops one. */
import { ageText, listNames } from "../../base/human_text.ts";
import { SIGNATURE_FILE } from "../../base/app_file_names.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { PastRun, RollbackMark } from "../model/release.ts";
import {
  distinct,
  identityOf,
  isCompatible,
  type Versioned,
  type VersionIdentity,
} from "../model/version_identity.ts";
import { type DeploymentHistory, lastRunOf, quoted, releaseOf, releasesOf } from "./history.ts";
import { failureText, reasonsToAvoid } from "./outcomes.ts";
import type { Routes } from "./routes.ts";

/** @param changedFiles the names of the files that the rollback changes. */
export function rollbackWarnings(
  history: DeploymentHistory,
  mark: RollbackMark,
  routes: Routes,
  changedFiles: readonly string[],
): string[] {
  return [
    markedBadWarning(history, mark, routes),
    ...distinct([...routes.destinations.values()]).map((version) => failedElsewhereWarning(history, version)),
    undoneUpdateWarning(history, routes, changedFiles),
    stillRetainedWarning(history, mark, routes),
  ].filter((text) => text !== undefined);
}

/** Warns if the user named a version that is marked bad. */
function markedBadWarning(
  history: DeploymentHistory,
  { to }: RollbackMark,
  routes: Routes,
): string | undefined {
  if (to === undefined) return undefined;
  const members = [...routes.destinations.keys()];
  const reasons = reasonsToAvoid(history, to, members);
  if (reasons.length === 0) return undefined;
  const takenBack = members.filter((member) =>
    reasons.some(({ kind, hasSelected }) => kind === "rollback" && hasSelected(member))
  );
  return takenBack.length > 0
    ? releasedAgainText(to, takenBack)
    : `${quoted(to)} ${failureText(reasons)}, and is being released again`;
}

/** @param takenBack the hosts on which the version was rolled back. */
export function releasedAgainText(version: VersionIdentity, takenBack: readonly string[]): string {
  return `${quoted(version)} was rolled back on ${listNames(takenBack)}, and is being released again`;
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

/**
 * Warns if the hosts leave a version that an earlier attempt at this rollback retained. The version stays retained while
 * a member is away, because that member may be running it. See `judgeValue` in routes.ts.
 */
function stillRetainedWarning(
  { value, hosts, hasOtherTargets }: DeploymentHistory,
  { since }: RollbackMark,
  routes: Routes,
): string | undefined {
  if (value === undefined || since === undefined || routes.value !== "other" || hasOtherTargets) {
    return undefined;
  }
  const hasValue = (run: Versioned | undefined) => run !== undefined && isCompatible(identityOf(run), value);
  const isAttempt = (run: PastRun) =>
    run.intent === "rollback" && run.revision !== undefined && isNewer(run.revision, since) &&
    !isNewer(value.revision, run.revision);
  const wasAttempted = hosts.values().some(({ runs }) => runs.some((run) => isAttempt(run) && hasValue(run)));
  const isKept = [...hosts].some(([member, host]) =>
    hasValue(routes.destinations.get(member) ?? lastRunOf(host))
  );
  if (!wasAttempted || isKept) return undefined;
  return `${
    quoted({ ...value, files: "" })
  } is still retained from an earlier rollback, so new hosts will get it. ` +
    "To replace it, roll out the version that you want to all hosts with -retain";
}

/** People who roll back their code rarely mean to restore a secret that they replaced in the meantime. */
function undoneUpdateWarning(
  history: DeploymentHistory,
  { destinations }: Routes,
  changedFiles: readonly string[],
): string | undefined {
  const releases = releasesOf(history);
  const updates = [...destinations].flatMap(([member, version]) =>
    fileUpdatesSince(history.hosts.get(member)!.runs, version)
  );
  const sent = new Set(updates.flatMap((run) => releaseOf(run, releases)?.namedFiles ?? []));
  const files = changedFiles.filter((file) => sent.has(file) && file !== SIGNATURE_FILE);
  if (files.length === 0) return undefined;
  return `the rollback also undoes a separate update that sent ${listNames(files)}. ` +
    "If you still need that update, send it again afterwards with -keep-files";
}

/** The runs after the restored version that updated a later version's files without changing its payload. */
function fileUpdatesSince(runs: readonly PastRun[], restored: VersionIdentity): PastRun[] {
  const successes = runs.filter(({ state }) => state === "ok");
  const later = successes.slice(
    successes.findLastIndex((run) => isCompatible(identityOf(run), restored)) + 1,
  );
  return later.filter(({ version, files, intent }, index) =>
    intent !== "rollback" && version !== restored.version && version === later[index - 1]?.version &&
    files !== later[index - 1]?.files
  );
}
