/** Records in a set's origins what a rollout changes, and for which hosts it is meant. */
import { SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import type { Candidate, HostFiles } from "../file_sets/file_rule.ts";
import type { Selection } from "../model/advised_command.ts";
import {
  ABSENT,
  differingFiles,
  type Grant,
  hostList,
  isOnlyCode,
  type Lineage,
  lineageOf,
  type Origins,
} from "../model/origins.ts";
import { renamedArchives } from "../model/renamed_archives.ts";
import { exactFilters } from "../model/tag_filters.ts";
import type { DeploymentHistory } from "../rollback/history.ts";
import { rollbacksOf } from "../rollback/outcomes.ts";
import type { TargetFiles } from "./target_files.ts";

/** A host that has missed more promotions in a row must be sent the code. */
const REPLACED_MAX = 16;

/**
 * Updates the lineage of the files that a rollout sends or drops.
 * @param next the new set, with the origins that it inherits.
 */
export function withChanges(
  next: Candidate,
  named: readonly string[],
  { history, hosts, releases }: TargetFiles,
  stamp: number,
): Origins {
  const { version, origins } = next;
  const isFirstRollout = hosts.every(({ runs }) => runs.at(-1)?.version !== version);
  const copiesOf = (name: string) =>
    hosts.map((host) => replacedOn(host, origins, name)).filter(({ length }) => length > 0);
  const names = named.filter((name) => copiesOf(name).length > 0);
  // If other hosts got this payload with other files, the difference may be a secret of these hosts.
  const isVariant = names.filter((name) => name !== SIGNATURE_FILE).length > 1 &&
    releases.some((each) =>
      each.version === version && !each.isTarget && each.files !== next.files &&
      rollbacksOf(history, each).length === 0
    );
  // A job that is rerun after a failure sends all of its code again.
  const isRerun = ({ runs, present }: HostFiles) =>
    runs.at(-1)!.version === version && runs.at(-1)!.state !== "ok" &&
    present!.files.every(({ name, codeOf }) =>
      codeOf !== version || named.includes(name) || lineageOf(origins, name).key === ABSENT
    );
  const changed = names.flatMap((name): Lineage[] => {
    const inherited = lineageOf(origins, name);
    const { key } = inherited;
    const earlier = copiesOf(name);
    if (isFirstRollout) {
      const lists = earlier.map((copies) => copies.flatMap(({ key, replaces }) => [key, ...replaces]));
      // If the rollout fails, a host that it never reached must not count as having had the same file.
      const common = [...new Set(lists[0])].filter((each) => lists.every((list) => list.includes(each)));
      const replaces = !isVariant ? common : inherited.codeOf === version ? inherited.replaces : [];
      return [{ name, key, codeOf: version, codeAt: stamp, replaces: replaces.slice(0, REPLACED_MAX) }];
    }
    // A canary that already has this file makes this the same change as before.
    if (hosts.some(({ present }) => present && lineageOf(present, name).key === key)) return [];
    // The file is code if a later payload has changed it on any of the hosts.
    const copies = earlier.flat().sort((a, b) => b.codeAt - a.codeAt);
    const copy = copies.find((each) => each.codeOf === version) ?? copies[0]!;
    const isRebuilt = copy.codeOf === version &&
      hosts.some((host) => host.present && (isOnlyCode(host.present, copy.name, version) || isRerun(host)));
    const code = {
      ...copy.codeOf === version && { codeOf: version },
      replaces: isRebuilt ? copy.replaces : [],
    };
    return [{ name, key, codeAt: copy.codeAt, ...code, updatedAt: stamp }];
  });
  const others = origins.files.filter(({ name }) => !changed.some((each) => each.name === name));
  return { ...origins, files: [...others, ...changed] };
}

/** The copies of a file that a new set replaces on a host: the present one, and the last one that worked. */
function replacedOn({ present, working }: HostFiles, next: Origins, name: string): Lineage[] {
  return [present, working].flatMap((own) => {
    if (own === undefined) return [];
    const copy = lineageOf(own, renamedArchives(own, next).get(name) ?? name);
    if (copy.name === name && copy.key === lineageOf(next, name).key) return [];
    // Several files that a canary alone has had changed may well include its own secret.
    const isShared = own.grants.some(({ names, hosts }) => names.includes(name) && hosts === undefined);
    const changes = differingFiles(own, next).filter((each) => each !== SIGNATURE_FILE);
    const isLinked = isShared || changes.length === 1 || own !== working || copy.name !== name;
    const renamed = copy.name === name ? {} : { key: ABSENT, replaces: [] };
    return { ...copy, ...!isLinked && copy.codeOf !== undefined && { replaces: [] }, ...renamed };
  });
}

/** The fields that limit a grant to the hosts that a command selects. Those that are away need it most. */
export function scopeOf(
  { filterNodes, filterTags }: Selection,
  { selected, absent, hosts }: DeploymentHistory,
): Pick<Grant, "hosts" | "tags"> {
  if (selected === undefined) return {};
  return {
    hosts: hostList([...absent, ...hosts.keys()]),
    ...filterNodes.length === 0 && { tags: exactFilters(filterTags) },
  };
}

/** The members that are away and that a grant leaves out. One of them that returns rebuilt is no new host. */
export function exceptionsOf(
  { away }: DeploymentHistory,
  isMeant: (member: string) => boolean,
): Pick<Grant, "except"> {
  const others = away.filter((member) => !isMeant(member));
  return others.length === 0 ? {} : { except: hostList(others) };
}
