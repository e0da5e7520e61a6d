/** Finds the file set for a run on this host, and refuses it if it would change a file in a way that nobody meant. */
import type { Clock } from "../../base/ports.ts";
import { versionIn } from "../../retained/entry.ts";
import { isOrdered, originOf } from "../../retained/revision.ts";
import { fileFlags, filesText, rolloutCommandOrPattern, selectionFlags } from "../model/advised_command.ts";
import { differingFiles, namesIn, type Origins, type SentSet } from "../model/origins.ts";
import { byRevision } from "../model/release.ts";
import type { RunRequest } from "../model/run_request.ts";
import { versionText } from "../model/run_text.ts";
import { selectByTags, type Tagged } from "../model/tag_filters.ts";
import { withOrigins } from "../records/marked_runs.ts";
import type { FindRequest } from "./calls.ts";
import { EMPTY_SET } from "./empty_set.ts";
import {
  type Candidate,
  chooseSet,
  foreignFiles,
  type HostFiles,
  ownSetOf,
  reuseGrants,
  unmeantFiles,
} from "./file_rule.ts";
import { OriginFinder, type RetainedSet } from "./origin_finder.ts";
import { reusableSets } from "./set_policy.ts";
import type { SetSearch } from "./set_search.ts";
import type { Base } from "./command_upload.ts";
import type { Records } from "../records/records.ts";
import type { FileList } from "../../transfer/file_list.ts";

/** The message says which files were not meant for this host, and how to send them. */
export class UnmeantFiles extends Error {}

export interface AdmissionHost {
  readonly clock: Clock;
  readonly records: Records;
  readonly search: SetSearch;
  /** This member's name, and the tags by which a rollout selects it. */
  readonly self: Tagged;
  readonly retained: RetainedSet | undefined;
  /** True if the request has the revision of the retained value. */
  readonly isRetained: boolean;
  listOf(set: Base): Promise<FileList | undefined>;
  /** Called when a catch-up has found the retained value's set, even if the host then refuses it. */
  onRetainedSet(set: SentSet): void;
}

/**
 * In a rollout, the leader usually specifies the set. A catch-up to a rollout accepts only that rollout's set, because
 * the same payload with different files is a different version. Otherwise, the host chooses among the payload's sets.
 * @returns undefined if no member has the set.
 * @throws {UnmeantFiles}
 */
export async function admitSet(local: AdmissionHost, request: RunRequest): Promise<SentSet | undefined> {
  const { trigger, name, revision, files, from, intent } = request;
  if (intent === "rollback" && !files) return EMPTY_SET;
  const { version } = versionIn(request);
  const wanted = { name, version, ...isOrdered(revision) && { revision: revision! } };
  const isOfRollout = trigger === "catch-up" && originOf(revision!) === "rollout";
  if (!files && !isOfRollout) return await chooseOwnSet(local, request, wanted);
  const set =
    await (files ? local.search.byId({ ...wanted, id: files }, from) : local.search.byRevision(wanted));
  if (set === undefined) return undefined;
  if (isOfRollout) local.onRetainedSet(set);
  const origins = isOfRollout ? set.origins : request.origins;
  // The leader judges a rollback from this host's records. The previous release sends no origins.
  if (origins === undefined) return set;
  if (intent !== "rollback") {
    const host = await hostOf(local, name, finderOf(local, name));
    const next = { version, files: set.id, origins: await withOwnTags(local, origins) };
    refuseIfAny(unmeantFiles(host, next, request.meant), request, host, next);
  }
  return { ...set, origins };
}

async function chooseOwnSet(
  local: AdmissionHost,
  request: RunRequest,
  wanted: FindRequest,
): Promise<SentSet | undefined> {
  const { name, version } = wanted;
  const finder = finderOf(local, name);
  const [host, { match, known, isCommon }] = await Promise.all([
    hostOf(local, name, finder),
    local.search.forEvent(wanted),
  ]);
  const sets = [
    ...reusableSets(known, [ownSetOf(host, version), local.retained?.files]),
    ...match ? [match] : [],
  ];
  const candidates: Candidate[] = [];
  for (const set of sets) {
    const found = await finder.set({ version, files: set.id, holder: "" }, set.origins);
    if (found !== undefined) candidates.push({ ...found, origins: await withOwnTags(local, found.origins) });
  }
  const { isRetained, retained } = local;
  // A retained event has no set, because each host chooses its own. A new host takes one that all hosts have, or one
  // without origins, because it cannot tell whom that was for.
  const preferred = retained && originOf(retained.revision) === "rollout"
    ? retained.files
    : isRetained && match &&
        (!match.origins || candidates.some((each) => each.files === match.id && isCommon(each)))
    ? match.id
    : undefined;
  const next = chooseSet(host, candidates, preferred);
  if (next === undefined) return undefined;
  const set = sets.find(({ id }) => id === next.files)!;
  const unmeant = host.present !== undefined || request.trigger === "rollout"
    ? unmeantFiles(host, next, [...request.meant ?? [], ...reuseGrants(next)])
    : next.files === preferred
    ? unmeantFiles(host, next)
    : foreignFiles(host.member, next);
  // On a host without files, `-keep-files` would build on a refused set.
  if (request.trigger === "catch-up" && (host.present || unmeant.length === 0)) local.onRetainedSet(set);
  refuseIfAny(unmeant, request, host, next);
  return set;
}

function finderOf({ records, retained, listOf }: AdmissionHost, name: string): OriginFinder {
  const { releases } = records.releases.of(name);
  // A host has not heard of the releases that it caught up to.
  const missed = records.markedRuns(name).flatMap(({ intent, revision, version = "", files, by, from }) =>
    intent === "catch-up" && files && revision && originOf(revision) === "rollout" &&
      !releases.some((each) => each.files === files)
      ? { revision, version, files, by, from, retains: true }
      : []
  );
  const all = [...releases, ...missed].sort(byRevision);
  return new OriginFinder(all.map((each) => ({ ...each, ageMs: 0, isTarget: false })), retained, listOf);
}

function hostOf({ records, self }: AdmissionHost, name: string, finder: OriginFinder): Promise<HostFiles> {
  return finder.host(self.name, records.markedRuns(name).map(withOrigins));
}

function refuseIfAny(
  unmeant: readonly string[],
  request: RunRequest,
  host: HostFiles,
  next: Candidate,
): void {
  if (unmeant.length === 0) return;
  const changed = host.present ? differingFiles(host.present, next.origins) : namesIn(next.origins);
  const flags = [
    ...selectionFlags({ filterNodes: [host.member], filterTags: {} }),
    ...host.present ? ["-keep-files"] : [],
    ...fileFlags(changed, namesIn(next.origins)),
  ];
  const command = rolloutCommandOrPattern(flags, request.name, versionIn(request));
  throw new UnmeantFiles(
    `${versionText(next)} would change the ${filesText(unmeant)}, but that was not meant for this host. ` +
      `To deploy it here, run \`${command}\``,
  );
}

/** A `-tag` filter that matches this host has selected it, even if the leader did not know the host. */
async function withOwnTags({ clock, self }: AdmissionHost, origins: Origins): Promise<Origins> {
  const grants = origins.grants.map(async (grant) => {
    const { tags, hosts: _, ...forAll } = grant;
    if (tags === undefined) return grant;
    const selected = await selectByTags([self], new Map(Object.entries(tags)), clock).catch(() => []);
    return selected.length > 0 ? forAll : grant;
  });
  return { ...origins, grants: await Promise.all(grants) };
}
