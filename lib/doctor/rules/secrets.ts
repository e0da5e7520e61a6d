/**
 * Finds hosts that wait for a secret or have missed one, and handlers that need a `secrets` key. A suggested command
 * never takes a secret from the working directory, and never sends one to more than one host, because the doctor cannot
 * know which file belongs to which group.
 */
import { listNames } from "../../base/human_text.ts";
import { NO_SECRET_SOURCE } from "../../base/recognized_texts.ts";
import { shellCommand } from "../../base/shell_command.ts";
import { sentText } from "../../report/secret_rows.ts";
import type { SecretGroup } from "../../report/secrets.ts";
import { advise } from "../advice.ts";
import { brokenRuns } from "../causes/host_faults.ts";
import { nodeFlag } from "../causes/repair_command.ts";
import { keyAdvice, lacksSecretsKey } from "../causes/secret_remedy.ts";
import { runsOn, type SurveyedDeployment } from "../causes/surveyed.ts";
import type { Finding } from "../finding.ts";
import type { ReportIndex } from "../report_index.ts";

/** For each rule, because the names come from other members. */
const FINDINGS_MAX = 16;
const EVIDENCE_MAX = 4;
/** At most this many hosts are named in a suggested command. */
const NAMED_MAX = 16;

export function awaitedSecrets(facts: ReportIndex): Finding[] {
  return (facts.facts.deployments ?? []).flatMap((deployment): Finding[] => {
    const { name, secrets = [], isRollingOut } = deployment;
    const stuck = facts.reports.filter(({ awaitedFiles }) =>
      awaitedFiles?.some((each) => each.name === name && each.failure.startsWith(NO_SECRET_SOURCE))
    ).map((report) => report.name);
    // A running rollout may bring the secret, and a host that didn't answer may have it.
    const isCertain = !isRollingOut && secrets.every(({ state }) => state !== "unknown");
    const groups = secrets.filter(({ state, members }) =>
      state === "waiting" && (isCertain || members.some((member) => stuck.includes(member)))
    );
    const members = membersOf(groups);
    return groups.length === 0 ? [] : [{
      code: "secret-missing",
      severity: "warning",
      text: `${subjectOf(members, "is", "are")} waiting for ${
        filesOf(groups)
      }, and cannot deploy \`${name}\`.`,
      evidence: groups.slice(0, EVIDENCE_MAX).map(({ file, members, sent }) =>
        sent
          ? `No live host has the ${file} for ${listNames(members)}, which was ${sentText(sent)}.`
          : `Other hosts were sent ${file}, but ${subjectOf(members, "was", "were")} not.`
      ),
      advice: sendAdvice(deployment, groups, members, stuck.includes(members[0]!)),
      members,
    }];
  }).slice(0, FINDINGS_MAX);
}

/** @param isCatchingUp true if the first host is waiting to install the retained version. */
function sendAdvice(
  deployment: SurveyedDeployment,
  groups: readonly SecretGroup[],
  [member, ...others]: readonly string[],
  isCatchingUp: boolean,
): string {
  const own = groups.filter(({ members }) => members.includes(member!));
  const flags = [nodeFlag(member!), ...own.map(({ file }) => `-file=${file}=PATH`)];
  const installed = isCatchingUp ? undefined : runsOn(deployment, member!);
  const { name, runs } = deployment;
  const chosen = installed ?? runs.find(({ isRetained }) => isRetained || runs.length === 1);
  const command = chosen?.command(flags) ??
    `${shellCommand(["serf rollout", ...flags].join(" "), { name })} VERSION`;
  const how = own.some(({ sent }) => sent) ? "Start a host that has the copy, or send" : "Send";
  const whom = others.length > 0 ? "each host its own copy, for example" : advise`${member!} its own copy`;
  return `${how} ${whom}: ` +
    advise`\`${command}\`. If it needs none, use \`-drop=${own[0]!.file}\` instead of \`-file\`.`;
}

/** One finding for each version, because a host gets its secret by running its own version again. */
export function missedSecrets({ facts: { deployments = [] } }: ReportIndex): Finding[] {
  return deployments.filter(({ isRollingOut }) => !isRollingOut).flatMap(({ name, runs, secrets = [] }) => {
    const waiting = new Set(membersOf(secrets.filter(({ state }) => state === "waiting")));
    return runs.filter(({ state }) => state === "ok").flatMap((run): Finding[] => {
      const hosts = new Set(run.members.filter((member) => !waiting.has(member)));
      const groups = secrets.filter(({ state }) => state === "missed")
        .map((group) => ({ ...group, members: group.members.filter((member) => hosts.has(member)) }))
        .filter(({ members }) => members.length > 0);
      if (groups.length === 0) return [];
      const members = membersOf(groups);
      const flags = members.slice(0, NAMED_MAX).map(nodeFlag);
      const isRolledBack = groups.some((group) => group.isRolledBack);
      const command = isRolledBack ? undefined : run.command(flags);
      const rest = command !== undefined && members.length > NAMED_MAX
        ? " Then run `serf doctor` again for the other hosts."
        : "";
      return [{
        code: "secret-outdated",
        severity: "warning",
        text: `${subjectOf(members, "has", "have")} missed a change of ${filesOf(groups)} for \`${name}\`.`,
        evidence: groups.slice(0, EVIDENCE_MAX).map(({ file, members, sent }) =>
          sent
            ? `${file} was ${sentText(sent)}, but ${subjectOf(members, "is", "are")} not up to date.`
            : `No copy of ${file} is meant for ${listNames(members)} any more.`
        ),
        advice: (isRolledBack
          ? "This version was rolled back too. Repeat that rollback or, if there has been a rollout since, the last rollout."
          : command === undefined
          ? "Repeat the rollout that made the change, with the same files and the same hosts."
          : advise`Deploy the same version again, which applies the change: \`${command}\`.`) + rest,
        members,
      }];
    });
  }).slice(0, FINDINGS_MAX);
}

/** A failed run has a finding of its own, and so has a rollout that also left the hosts on different versions. */
export function unfinishedSecrets({ facts: { deployments = [] } }: ReportIndex): Finding[] {
  return deployments.flatMap(({ name, runs, secrets = [], isRollingOut }): Finding[] => {
    if (isRollingOut || runs.some(({ state }) => state !== "ok")) return [];
    const hasSeveralVersions = new Set(runs.map(({ version }) => version)).size > 1;
    const groups = secrets.filter(({ state, sent }) =>
      state === "current" && sent?.isUnfinished && !(hasSeveralVersions && sent.version !== undefined)
    );
    const members = membersOf(groups);
    return groups.length === 0 ? [] : [{
      code: "secret-outdated",
      severity: "warning",
      text: `A rollout of ${filesOf(groups)} for \`${name}\` did not finish, so only ${
        subjectOf(members, "has", "have")
      } its copy.`,
      evidence: groups.slice(0, EVIDENCE_MAX).map(({ file, sent }) => `${file} was ${sentText(sent!)}.`),
      advice: "Repeat that rollout, with the same files and the same hosts.",
      members,
    }];
  }).slice(0, FINDINGS_MAX);
}

/** A host that has already refused a run gets the same advice in the finding about that run. */
export function unlistedSecrets(facts: ReportIndex): Finding[] {
  const all = facts.reports.flatMap((report) =>
    (report.installations ?? []).filter(({ needsSecretsKey }) => needsSecretsKey)
      .filter(({ name }) =>
        !brokenRuns(facts, report).some((run) => run.name === name && lacksSecretsKey(run))
      )
      .map(({ name }) => ({ name, member: report.name }))
  );
  return Array.from(Map.groupBy(all, ({ name }) => name), ([name, same]): Finding => {
    const members = same.map(({ member }) => member).sort();
    return {
      code: "secrets-unlisted",
      severity: "warning",
      text: `The handler for \`${name}\` on ${listNames(members)} needs a \`secrets\` key.`,
      evidence: [
        "One of the version's files was sent only to some hosts, so it may be a secret.",
        "Until a handler has the key, these hosts refuse catch-ups and events that bring other files.",
      ],
      advice: keyAdvice(name, members),
      members,
    };
  }).slice(0, FINDINGS_MAX);
}

function membersOf(groups: readonly SecretGroup[]): string[] {
  return [...new Set(groups.flatMap(({ members }) => members))].sort();
}

function filesOf(groups: readonly SecretGroup[]): string {
  return listNames([...new Set(groups.map(({ file }) => file))].sort());
}

function subjectOf(members: readonly string[], singular: string, plural: string): string {
  return `${listNames(members)} ${members.length === 1 ? singular : plural}`;
}
