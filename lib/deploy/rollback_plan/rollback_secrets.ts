/** Works out which secrets a rollback changes, and refuses one that may pair a version with the wrong files. */
import { SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import { listNames } from "../../base/human_text.ts";
import { versionIn } from "../../retained/entry.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import {
  fileFlags,
  rollbackToCommand,
  rolloutCommandOrPattern,
  selectionFlags,
} from "../model/advised_command.ts";
import type { Settings } from "../model/request.ts";
import { sendingCommand, UNLISTED_ADVICE } from "../model/secret_text.ts";
import type { VersionIdentity } from "../model/version_identity.ts";
import { quoted } from "../rollback/history.ts";
import type { Routes } from "../rollback/routes.ts";
import { type Choice, differingSecrets, lastSuccess, type Secrets } from "../secrets/choice.ts";
import { changedFiles } from "./changed_files.ts";
import type { RollbackFacts } from "./rollback_facts.ts";

/** `changed` names the secrets that the rollback would change, compared with the host's last run. */
type RollbackChoice = Choice & { readonly member: string; readonly changed: readonly string[] };

/** The secrets that the rollback gives each selected host. */
export function rollbackChoices(
  { fleet, history }: RollbackFacts,
  secrets: Secrets | undefined,
  { destinations }: Routes,
): RollbackChoice[] {
  return [...history.hosts.keys()].flatMap((member) => {
    const host = secrets?.hosts.get(member);
    if (host === undefined) return [];
    const signed = fleet.facts.get(member)!.needsSignature &&
      (destinations.get(member) ?? host.runs.at(-1))?.files;
    const choice = secrets!.chooseForRollback(host, [], signed || undefined);
    return { ...choice, member, changed: secrets!.outdatedOn(host, choice) };
  });
}

/** Describes the selected hosts that use a send which the rollback undoes, but can't get the copy from before it. */
export function unrestoredText(choices: readonly RollbackChoice[], settings: Settings): string | undefined {
  const undone = new Set(settings.secrets?.sends.map(({ id }) => id));
  const uses = choices.filter(({ isLastResort }) => isLastResort).flatMap(({ member, secrets }) =>
    secrets.filter(({ send }) => undone.has(send)).map(({ file }) => ({ member, file }))
  );
  if (uses.length === 0) return undefined;
  const members = [...new Set(uses.map(({ member }) => member))];
  const files = [...new Set(uses.map(({ file }) => file))];
  const [what, where] = [listNames(files), listNames(members)];
  const command = sendingCommand(settings.name, versionIn(settings), files, members);
  return `${what} cannot be restored on ${where}, because no live host is using the earlier copy. ` +
    `Also roll back a host that had it, or send it again with \`${command}\``;
}

/** The files that a rollback changes in a version with several, if they may be secrets which no handler lists. */
export async function unlistedChanges(
  leader: LeaderContext,
  facts: RollbackFacts,
  routes: Routes,
): Promise<string[]> {
  const { inquiry } = facts.fleet;
  const { version, files: id } = routes.main;
  if (inquiry === undefined || inquiry.hosts.some(({ listed }) => listed) || id === "") return [];
  const set = await leader.files.search.byId({ name: facts.history.name, version, id }, "");
  const names = set?.files.map(({ name }) => name) ?? [];
  const all = names.filter((file) => file !== SIGNATURE_FILE && !inquiry.files.has(file));
  const changed = all.length > 1 ? await changedFiles(leader, facts, routes) : [];
  return changed.filter((file) => all.includes(file));
}

/**
 * Checks a rollback that is to leave the secrets unchanged.
 * @throws {Error} if it would change several files without a `secrets` key, or pair a signature with other secrets.
 */
export async function checkKeptSecrets(
  leader: LeaderContext,
  facts: RollbackFacts,
  secrets: Secrets,
  settings: Settings,
  routes: Routes,
): Promise<void> {
  const { name, keepFiles } = settings;
  const byId = ({ version, files }: VersionIdentity) =>
    rollbackToCommand(name, settings, `${version}@${files}`);
  const changed = await unlistedChanges(leader, facts, routes);
  if (changed.length > (keepFiles ? 0 : 1)) {
    const version = quoted({ ...routes.main, files: "" });
    throw new Error(
      `Going back to ${version} would change ${listNames(changed)}, which may be a secret. ` +
        `${UNLISTED_ADVICE}. Or, to restore all its files, run: ${byId(routes.main)}`,
    );
  }
  for (const [member, to] of routes.destinations) {
    const host = secrets.hosts.get(member);
    if (!facts.fleet.facts.get(member)!.needsSignature || host === undefined || !lastSuccess(host)) continue;
    const signedWith = [host, ...secrets.hosts.values()].values()
      .map(({ runs }) => runs.findLast(({ isOk, files }) => isOk && files === to.files)).find(Boolean);
    const files = signedWith ? differingSecrets(signedWith, secrets.chooseForRollback(host)) : [];
    if (files.length === 0) continue;
    const flags = ["-keep-files", ...selectionFlags(settings), ...fileFlags([SIGNATURE_FILE])];
    const command = rolloutCommandOrPattern(flags, name, versionIn(settings));
    throw new Error(
      `${quoted({ ...to, files: "" })} was signed with another ${listNames(files)} than ${member} has now. ` +
        `To keep the present one, sign both, and run \`${command}\`. ` +
        `To restore the old one too, run: ${byId(to)}`,
    );
  }
}
