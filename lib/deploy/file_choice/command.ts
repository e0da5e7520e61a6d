/** Describes a rollout command to the code that chooses its files, and builds the commands that refusals suggest. */
import { SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import { fileFlags, rolloutCommandOrPattern, selectionFlags } from "../model/advised_command.ts";
import type { Settings } from "../model/request.ts";
import type { DeploymentHistory, MemberHistory } from "../rollback/history.ts";
import type { Inquiry } from "../secrets/inquiry.ts";

export interface Command {
  readonly settings: Settings;
  readonly history: DeploymentHistory;
  readonly inquiry: Inquiry;
  /** The targets that take files and have answered. */
  readonly takers: readonly MemberHistory[];
  /** The names given with `-file` and with `-drop`, without the secrets. */
  readonly named: readonly string[];
  readonly dropped: readonly string[];
  /** True for a command of `serf app`, which means the build of each target's last run, even if that failed. */
  readonly meansLastRun: boolean;
}

/** False if the command names only secrets, `serf.sig` or nothing. */
export function namesVersion({ named, dropped }: Command): boolean {
  return [...named, ...dropped].some((file) => file !== SIGNATURE_FILE);
}

/** The user's command, with some settings changed. */
export function commandWith(
  { settings, history }: Pick<Command, "settings"> & Partial<Command>,
  changes: Omit<Partial<Settings>, "payload"> & { readonly payload?: string | undefined },
): string {
  const changed = { ...settings, ...changes };
  const { name, payload, retain, retainsByDefault, namedFiles, dropped = [] } = changed;
  const flags = Object.entries({
    "-retain": retain,
    "-retain=false": !retain && !retainsByDefault && history?.value !== undefined,
    "-auto-rollback": changed.autoRollback,
    "-skip-current": changed.skipCurrent,
    "-keep-files": changed.keepFiles,
    "-all-groups": changed.allGroups,
  }).flatMap(([flag, isSet]) => isSet ? flag : []);
  const files = fileFlags([...namedFiles, ...dropped], namedFiles);
  return rolloutCommandOrPattern(
    [...flags, ...selectionFlags(changed), ...files],
    name,
    payload === undefined ? {} : { payload },
  );
}

/** The changes that limit a command to some hosts. */
export function onlyOn(
  { retain, retainsByDefault }: Settings,
  members: readonly string[],
): Partial<Settings> {
  return {
    filterNodes: members,
    filterTags: {},
    retain: false,
    retainsByDefault: retain || retainsByDefault === true,
  };
}
