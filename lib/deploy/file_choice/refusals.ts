/** Refuses a rollout that may give a host the wrong secret, and says how to continue. See files.md for A to E. */
import { listNames } from "../../base/human_text.ts";
import { hasSelection, type Settings } from "../model/request.ts";
import { versionText } from "../model/run_text.ts";
import { UNLISTED_ADVICE } from "../model/secret_text.ts";
import { ownRuns } from "../file_sets/set_policy.ts";
import { endedReleases, type MemberHistory, releasesOf, targetsOf } from "../rollback/history.ts";
import { hasNotBegun, rollbacksOf } from "../rollback/outcomes.ts";
import { DROPPED } from "../model/sends.ts";
import type { Secrets } from "../secrets/choice.ts";
import { type Draft, groupsOf, lackingSecret } from "../secrets/new_sends.ts";
import { isGoodRun } from "../model/release.ts";
import { type Command, commandWith, namesVersion, onlyOn } from "./command.ts";
import { type ChosenVersion, presentRunOf } from "./version_choice.ts";

const LISTED_MAX = 4;

/** A: one secret for hosts that use different ones. @returns true if they do, but the user has allowed it. */
export function checkGroups(command: Command, secrets: Secrets, draft: Draft): boolean {
  const { settings, history, inquiry } = command;
  const isListed = (name: string) => secrets.hosts.has(name) || inquiry.answers.has(name);
  const groups = groupsOf(secrets, draft, !targetsOf(releasesOf(history)).values().every(isListed));
  if (groups.length <= 1 || settings.allGroups) return groups.length > 1;
  const hosts = groups.slice(0, LISTED_MAX).join("; ");
  throw new Error(
    `The selected hosts use ${groups.length} different copies of ${draft.file} (${hosts}), and this would replace them all. ` +
      "Select one group with -tag or -node. To give all of them the same copy, run: " +
      (findOutdated(command, { allGroups: true })?.commands ?? commandWith(command, { allGroups: true })),
  );
}

/** B: a promotion, if the version came with a new secret that a target lacks. */
export function checkPromotion(command: Command, secrets: Secrets): void {
  const { settings, takers } = command;
  const { version, namedFiles, dropped = [] } = settings;
  const movers = takers.filter(({ runs }) => (runs.findLast(isGoodRun)?.version ?? version) !== version)
    .flatMap(({ member }) => secrets.hosts.get(member) ?? []);
  for (const file of secrets.files()) {
    if (namedFiles.includes(file) || dropped.includes(file)) continue;
    const lacking = lackingSecret(secrets, file, version, movers);
    if (lacking.length === 0) continue;
    const send = secrets.sends.findLast((each) => each.file === file && each.cameWith === version)!;
    const [change, flag] = send.key === DROPPED ? ["removal of", "-drop"] : ["new", "-file"];
    throw new Error(
      `${versionText(settings)} came with a ${change} ${file}, which was not sent to ` +
        `${listNames(lacking)}. To send it there too, add ${flag}=${file}. ` +
        `To promote only the version, run: ${commandWith(command, { keepFiles: true })}`,
    );
  }
}

/** C: a secret under a payload that is older than a target's, or was rolled back. */
export function checkPayload(command: Command): void {
  const { effect, commands } = findOutdated(command, {}) ?? {};
  if (commands === undefined) return;
  const note = commands.includes("&&")
    ? "-node covers no other host, so send it again after the canary. "
    : "";
  throw new Error(`This would also return ${effect}. ${note}To change only the secret, run: ${commands}`);
}

/** @returns the command for each payload that the targets run, if the user's would take some of them back. */
function findOutdated(
  command: Command,
  changes: Partial<Settings>,
): { effect: string; commands: string } | undefined {
  const { settings, history, takers } = command;
  const releases = endedReleases(history).filter((each) => !hasNotBegun(history, each));
  const firstOf = (payload: string | undefined) => releases.findIndex(({ version }) => version === payload);
  const last = releases.findLast(({ version }) => version === settings.version);
  if (last === undefined || namesVersion(command)) return undefined;
  // If the version came with nothing but secrets, as an image's tag may, this command is the only way to retry it.
  const wasRolledBack = rollbacksOf(history, last).length > 0 && !(last.namedFiles?.length && !last.files);
  const runOf = ({ runs }: MemberHistory) => ownRuns(runs)[0];
  const running = Map.groupBy(takers.filter(runOf), (host) => runOf(host)!.version ?? "");
  const isOutdatedBy = (other: string) =>
    other !== settings.version && (wasRolledBack || firstOf(other) > firstOf(settings.version));
  const hasOtherSuccess = ({ runs }: MemberHistory) =>
    ownRuns(runs).some(({ state, version }) => state === "ok" && version !== settings.version);
  const [newer] = [...running].filter(([payload, hosts]) =>
    isOutdatedBy(payload) && hosts.some(hasOtherSuccess)
  );
  if (newer === undefined) return undefined;
  const fresh = takers.filter((host) => !runOf(host)).map(({ member }) => member);
  const commands = Array.from(running, ([, hosts], index) => {
    const members = [...hosts.map(({ member }) => member), ...index === 0 ? fresh : []];
    const { payload } = runOf(hosts[0]!)!;
    return commandWith(command, { ...changes, payload, ...running.size > 1 && onlyOn(settings, members) });
  });
  const hosts = listNames(newer[1].map(({ member }) => member));
  const effect = `${hosts} from ${versionText({ version: newer[0] })} to ${versionText(settings)}`;
  return {
    effect: effect + (wasRolledBack ? ", which was rolled back" : ""),
    commands: commands.join(" && "),
  };
}

/** E: several files without a `secrets` key, unless the command sends them all, to all hosts. */
export function checkUnlisted(
  { settings, takers, inquiry }: Command,
  { names, ids, isPromotion }: ChosenVersion,
): void {
  const isWhole = !isPromotion && !settings.keepFiles && !hasSelection(settings);
  const moves = takers.some((host) => {
    const run = presentRunOf(host);
    return run?.version !== settings.version || !ids.includes(run.files ?? "");
  });
  if (isWhole || !moves || names.length <= 1 || inquiry.hosts.some(({ listed }) => listed)) return;
  const isOld = takers.every(({ member }) => !inquiry.answers.get(member)?.state);
  throw new Error(
    `This version has several files (${listNames(names)}), and one may be a secret. ` +
      (isOld ? "Run the command on one of the targets, which have not been upgraded yet" : UNLISTED_ADVICE),
  );
}
