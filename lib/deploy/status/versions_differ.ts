/** The doctor's rule for a roll-out that was neither finished nor taken back. */
import { advise } from "../../health/advice.ts";
import { rollbackCommand } from "../../health/deployments.ts";
import type { Finding } from "../../health/finding.ts";
import { durationText, listNames } from "../../health/text.ts";
import { rolloutCommand } from "../model/advised_command.ts";
import type { Deployed, Deployment } from "../model/inventory.ts";

/** A canary may run this long without a warning. */
const CANARY_MS = 600_000;
const FINDINGS_MAX = 16;
const EVIDENCE_MAX = 8;

/**
 * Returns a finding for each deployment that has different versions on different hosts. It skips a deployment during a
 * roll-out, and for a short time afterwards.
 */
export function versionsDiffer(
  { deployments, rollouts }: Pick<Deployed, "deployments" | "rollouts">,
): Finding[] {
  const isRolledOut = (name: string) =>
    rollouts.some((view) => view.name === name && (view.end === undefined || view.ageMs < CANARY_MS));
  return deployments.filter(({ name }) => !isRolledOut(name)).flatMap(findingOf).slice(0, FINDINGS_MAX);
}

/** Hosts whose version is unknown are left out. */
function findingOf({ name, runs, catchingUp, retained }: Deployment): Finding[] {
  const counted = new Set(catchingUp);
  const groups = runs.map((group) => ({
    ...group,
    version: group.label ?? group.version,
    members: group.members.filter((member) => counted.has(member)),
  }))
    .filter(({ version, members }) => version !== undefined && members.length > 0);
  // A new host catches up with the retained version late, although that can be the earlier one.
  const newest = groups.find(({ way }) => way !== "catch-up") ?? groups[0];
  const others = groups.filter(({ version }) => version !== newest?.version);
  if (newest === undefined || others.length === 0 || newest.ageMs < CANARY_MS) return [];
  const earlier = others.find(({ isRetained }) => isRetained) ?? others.find(({ state }) => state === "ok") ??
    others[0]!;
  const flags = ["-skip-current", ...retained ? ["-retain"] : []];
  const finish = rolloutCommand(flags, name, newest);
  const finishText = finish === undefined
    ? "To finish, repeat the roll-out with -skip-current."
    : advise`To finish, run \`${finish}\`.`;
  const versions = [...new Set(groups.map(({ version }) => `'${version}'`))];
  return [{
    code: "versions-differ",
    severity: "warning",
    text: `The hosts have different versions of \`${name}\`, and no roll-out runs: ${listNames(versions)}.`,
    evidence: groups.slice(0, EVIDENCE_MAX).map(({ version, state, members, ageMs, isRetained }) =>
      `'${version}' ${state === "failed" ? "failed" : "began"} on ${listNames(members)} ${
        durationText(ageMs)
      } ago.` +
      (isRetained ? " It is retained." : "")
    ),
    advice: finishText + advise` To go back, run \`${rollbackCommand(name)}\`.`,
    members: groups.filter(({ version }) => version !== earlier.version).flatMap(({ members }) => members),
  }];
}
