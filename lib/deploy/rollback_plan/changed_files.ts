/** Finds the files that a rollback changes, so that nobody restores an old secret without being told. */
import { CHANGES } from "../file_sets/calls.ts";
import { identityOf, type VersionIdentity } from "../model/version_identity.ts";
import { type DeploymentHistory, everyoneIn, lastRunOf, type MemberHistory } from "../rollback/history.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import type { Routes } from "../rollback/routes.ts";
import type { RollbackFacts } from "./rollback_facts.ts";

/** The maximum number of hosts to ask about one pair of file sets. */
const ASKED_MAX = 8;

/** @returns the sorted names of the files that change on at least one host, without the secrets. */
export async function changedFiles(
  leader: LeaderContext,
  { history, fleet }: RollbackFacts,
  { destinations }: Routes,
): Promise<string[]> {
  const moves = new Map([...destinations].flatMap(([member, to]) => {
    const host = history.hosts.get(member)!;
    const from = presentOn(host);
    return host.takesFiles && from.files !== to.files ? [[`${from.files} ${to.files}`, { from, to }]] : [];
  }));
  const names = await Promise.all(moves.values().map(({ from, to }) => compare(leader, history, from, to)));
  const secrets = fleet.inquiry?.files;
  return [...new Set(names.flat())].filter((file) => !secrets?.has(file)).sort();
}

/** Only a host with both sets can compare them file by file. Without one, every file counts if the sets differ. */
async function compare(
  { cluster: { calls, self }, files: { search } }: LeaderContext,
  history: DeploymentHistory,
  from: VersionIdentity,
  to: VersionIdentity,
): Promise<string[]> {
  const { name } = history;
  const usersOf = (id: string) =>
    everyoneIn(history).filter(({ runs }) => runs.some(({ files }) => files === id));
  const asked = usersOf(to.files).filter((host) => presentOn(host).files === from.files).slice(0, ASKED_MAX);
  const replies = await calls.askAll(asked.map(({ member }) => member), CHANGES, { name, id: to.files });
  const changed = [...replies.values()].flatMap(({ names }) => names);
  if (changed.length > 0) return changed;
  const find = ({ version, files: id }: VersionIdentity) =>
    id === "" ? undefined : search.byId({ name, version, id }, usersOf(id)[0]?.member ?? self);
  const sets = await Promise.all([from, to].map(find));
  return sets[0]?.digest === sets[1]?.digest
    ? []
    : sets.flatMap((set) => set?.files ?? []).map((file) => file.name);
}

function presentOn(host: MemberHistory): VersionIdentity {
  return identityOf(lastRunOf(host) ?? {});
}
