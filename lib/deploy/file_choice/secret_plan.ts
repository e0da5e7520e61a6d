/** Finds the targets that cannot take part because of their secrets, and those whose secrets a rollout changes. */
import { listNames } from "../../base/human_text.ts";
import { versionIn } from "../../retained/entry.ts";
import type { Fleet } from "../fleet/fleet.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { mayBeTarget } from "../fleet/member_selection.ts";
import type { RolloutPlan } from "../model/progress.ts";
import { isRollback, type Settings } from "../model/request.ts";
import { awaitedText, sendingCommand } from "../model/secret_text.ts";
import { distinct, identityOf } from "../model/version_identity.ts";
import { commandWith, onlyOn } from "./command.ts";

/**
 * Removes the hosts that wait for a secret from the fleet's targets, as if they were down, and also those that did not
 * tell which secrets they use.
 * @throws {Error} if no target remains, or if a target's agent cannot keep secrets apart from versions.
 */
export async function planSecrets(
  leader: LeaderContext,
  fleet: Fleet,
  settings: Settings,
): Promise<Pick<RolloutPlan, "silent" | "warnings" | "withoutSecret" | "secrets">> {
  const { inquiry, members, facts } = fleet;
  const { name } = settings;
  if (inquiry === undefined) return { silent: [], warnings: [] };
  const takers = members.targets.filter((member) => facts.get(member)!.takesFiles);
  const secrets = await inquiry.secrets(settings.secrets);
  const old = takers.filter((member) => inquiry.answers.get(member)?.state === "");
  if (old.length > 0 && (secrets.sends.length > 0 || await hasStoredSecret(leader, fleet, settings, old))) {
    throw new Error(
      `'${name}' has secrets, and ${listNames(old)} must be upgraded to get them from this agent. ` +
        "Or use -node to select only hosts that run the same agent version, and run the command on one of them",
    );
  }
  const silent = takers.filter((member) => !inquiry.answers.has(member));
  const choices = isRollback(settings) ? [] : takers.filter((member) => inquiry.answers.get(member)?.host)
    .flatMap((member) => secrets.hosts.get(member) ?? []).map((host) => ({ host, ...secrets.choose(host) }));
  const waiting = choices.filter(({ awaited }) => awaited.length > 0);
  const names = waiting.map(({ host }) => host.name);
  const files = [...new Set(waiting.flatMap(({ awaited }) => awaited))];
  // One command can serve only the hosts that wait for the same copies, so the advice begins with one such group.
  const copiesOf = ({ host, awaited }: typeof waiting[number]) =>
    awaited.map((file) => `${file}/${secrets.sendOf(host, file)?.key}`).join();
  const [first = []] = Map.groupBy(waiting, copiesOf).values();
  const [advised, advisedFiles] = [first.map(({ host }) => host.name), first[0]?.awaited ?? []];
  const areAllWaiting = names.length > 0 && names.length === members.targets.length;
  if (areAllWaiting && !leader.leases.isRollingOut(name)) {
    // Selected hosts that are down may have other secrets.
    const isAll = members.selected.filter((member) => mayBeTarget(fleet, member)).length === advised.length;
    const namedFiles = [...settings.namedFiles, ...advisedFiles];
    const command = commandWith({ settings }, { namedFiles, ...!isAll && onlyOn(settings, advised) });
    throw new Error(`No target can deploy, because ${awaitedText(files, listNames(names), command)}`);
  }
  // Behind another rollout, they may still get their secret in time. If not, the first one fails and says so.
  const withoutSecret = areAllWaiting ? [] : names;
  const leftOut = new Set([...silent, ...withoutSecret]);
  fleet.members = { ...members, targets: members.targets.filter((member) => !leftOut.has(member)) };
  fleet.withOldSecrets = new Set(
    choices.filter((each) => secrets.outdatedOn(each.host, each).length > 0).map(({ host }) => host.name),
  );
  const sends = isRollback(settings) ? [] : settings.secrets?.sends ?? [];
  const changed = sends.filter(({ kind }) => kind !== "echo");
  const used = new Set(choices.flatMap((choice) => choice.secrets.map(({ send }) => send)));
  for (const { id } of sends) used.delete(id);
  // A rollout that is still running may yet finish.
  const failed = leader.leases.isRollingOut(name) ? [] : secrets.sends.filter(({ isOk }) => !isOk);
  const unfinished = new Set(failed.flatMap(({ id, file }) => used.has(id) ? file : []));
  const reason = () =>
    awaitedText(files, listNames(names), sendingCommand(name, versionIn(settings), advisedFiles, advised));
  return {
    silent,
    warnings: [
      ...withoutSecret.length === 0 ? [] : [`${listNames(names)} will be left out, because ${reason()}`],
      ...Array.from(
        unfinished,
        (file) =>
          `the last rollout of ${file} did not finish, so some hosts keep an older copy. Repeat that rollout`,
      ),
    ],
    ...withoutSecret.length > 0 && { withoutSecret },
    ...changed.length > 0 && { secrets: [...new Set(changed.map(({ file }) => file))] },
  };
}

/** True if the version to deploy, or one that these hosts have, contains a secret. */
async function hasStoredSecret(
  { files: { search } }: LeaderContext,
  { facts, inquiry }: Fleet,
  settings: Settings,
  members: readonly string[],
): Promise<boolean> {
  const secrets = inquiry!.files;
  const good = members.flatMap((member) => facts.get(member)!.good ?? []);
  const versions = distinct([settings, ...good].map(identityOf));
  for (const { version, files: id } of versions.filter(({ files }) => files)) {
    const set = await search.byId({ name: settings.name, version, id }, members[0]!);
    if (set?.files.some(({ name }) => secrets.has(name))) return true;
  }
  return false;
}
