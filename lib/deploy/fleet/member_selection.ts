/**
 * Queries the members to find out which of them match a rollout's filters and which cannot take part. No state is
 * modified.
 */
import { compareBytewise } from "../../base/go_text.ts";
import { listNames } from "../../base/human_text.ts";
import { askTwice } from "../../peers/peer_calls.ts";
import { hasLeft, isCallable } from "../../peers/roster.ts";
import { type RetainedEntry, versionIn } from "../../retained/entry.ts";
import { hasExtension } from "../../serf/extension.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { MemberRecord } from "../../serf/members/member_table.ts";
import { FilterCheck } from "../../support/regex/filter_check.ts";
import type { RolloutPlan } from "../model/progress.ts";
import type { CommonRequest, Settings } from "../model/request.ts";
import { NO_STAMP } from "../peers/calls.ts";
import type { Cluster } from "../peers/cluster.ts";
import { Fleet } from "./fleet.ts";
import { checkPlainWords, selectByTags, whyNobody } from "../model/tag_filters.ts";
import type { LeaderContext } from "./leader_context.ts";

/** Members that failed within this time of each other may be on the other side of a network partition. */
const TOGETHER_MS = 120_000;

export type Absent = Pick<RolloutPlan, "down" | "silent" | "older" | "left">;

/**
 * Sets `fleet.members`.
 * @param asksAll false to ask only the members that could match the filters.
 * @throws {Error} if the selection is invalid, or probably not what the user meant.
 */
export async function findMembers(
  leader: LeaderContext,
  fleet: Fleet,
  { filterNodes, alsoNodes, ...settings }: Settings,
  asksAll: boolean,
): Promise<void> {
  const { cluster: { roster, clock, calls }, retained } = leader;
  const filterTags = new Map(Object.entries(settings.filterTags));
  const unknown = filterNodes.find((name) => roster.member(name) === undefined);
  if (unknown !== undefined) throw new Error(`The cluster has no member '${unknown}'`);
  await new FilterCheck(clock).check(filterTags);
  const all = roster.members().toSorted((a, b) => compareBytewise(a.name, b.name));
  const wanted = new Set(filterNodes);
  const named = all.filter(({ name }) => wanted.size === 0 || wanted.has(name));
  const tagged = (members: readonly MemberRecord[]) => members.map((member) => fleet.tagged(member));
  const kept = new Set(alsoNodes);
  const select = async () => {
    // `-auto-rollback` acts only on the hosts that its rollout selected.
    const candidates = alsoNodes !== undefined && settings.isAutomatic ? [] : named;
    const matching = new Set(
      (await selectByTags(tagged(candidates), filterTags, clock)).map(({ name }) => name),
    );
    return new Set(named.filter(({ name }) => matching.has(name) || kept.has(name)));
  };
  // Only the member itself knows whether a health check's tag counts for selection.
  const mayHaveTag = ({ copies }: MemberRecord) =>
    copies?.some(({ service }) => filterTags.has(service)) ?? true;
  const likely = await select();
  const asked = asksAll ? all : named.filter((member) => likely.has(member) || mayHaveTag(member));
  fleet.facts.clear();
  await calls.askEach(namesOf(asked.filter(isCallable)), (name) => askTwice(() => fleet.ask(name)));
  // A value that was retained a moment ago may not have reached this member yet.
  const ahead = memberWithNewerValue(fleet, retained.table.get(settings.name));
  if (ahead !== undefined) await retained.pullFrom(ahead);
  const selected = await select();
  // Without its tags, a host that is down may be a selected one.
  const unlisted = fleet.unlisted.filter(({ member }) => wanted.size === 0 || wanted.has(member))
    .map(({ member, tags }) => ({ name: member, tags: new Map(Object.entries(tags ?? {})), isSure: !tags }));
  const down = [
    ...await selectByTags(unlisted, filterTags, clock),
    ...unlisted.filter(({ isSure }) => isSure),
  ];
  for (const { name } of [...selected, ...down]) fleet.everSelected.add(name);
  const isTarget = ({ name }: MemberRecord) => fleet.facts.get(name)?.isTarget;
  const targets = [...selected].filter(isTarget);
  fleet.members = {
    all,
    selected: [...selected],
    targets: namesOf(targets),
    outside: namesOf(all.filter((member) => !selected.has(member) && isTarget(member))),
    omitsUnlisted: wanted.size + filterTags.size > 0 && hasUnlistedHost(leader, fleet, settings.name),
    warnings: selected.size === 0
      ? [await whyNobody(tagged(named), filterTags, clock)]
      : checkPlainWords(tagged(alsoNodes === undefined ? targets : []), filterTags),
  };
}

/** True if this agent doesn't list a host that is known to be down, or that the retained version was meant for. */
function hasUnlistedHost(
  { cluster: { roster }, retained, records }: LeaderContext,
  fleet: Fleet,
  name: string,
): boolean {
  const { releases } = records.releases.of(name);
  const value = retained.table.valueOf(name);
  const since = releases.findLastIndex(({ version }) => value && version === versionIn(value).version);
  return [
    ...releases.slice(Math.max(0, since)).flatMap(({ targets = [], away = [] }) => [...targets, ...away]),
    ...fleet.unlisted.map(({ member }) => member),
    ...roster.missing?.list().map((member) => member.name) ?? [],
  ].some((member) => !roster.member(member));
}

/**
 * Files are also meant for the selected members that are away, so a mistaken filter must not pass just because the host
 * that would reveal it is down. Such a member cannot say whether it is a target.
 * @throws {Error} if the rollout sends files, and a filter matches some of their recipients only by substring.
 */
export function checkRecipients(fleet: Fleet, { namedFiles, filterTags }: Settings): void {
  if (namedFiles.length === 0) return;
  const recipients = fleet.members.selected.filter((member) => mayBeTarget(fleet, member))
    .map((member) => fleet.tagged(member));
  checkPlainWords(recipients, new Map(Object.entries(filterTags)));
}

/** True if the member is a target, or cannot say whether it is one. */
export function mayBeTarget({ facts }: Fleet, member: MemberRecord): boolean {
  return facts.get(member.name)?.isTarget ?? hasExtension(member);
}

/**
 * The members that the filters select, judging by gossip alone. Empty if a filter is invalid, which planning reports.
 */
export async function selectedNames(
  cluster: Cluster,
  { name, filterNodes, filterTags }: Pick<CommonRequest, "name" | "filterNodes" | "filterTags">,
): Promise<string[]> {
  const { roster, clock } = cluster;
  const fleet = new Fleet(cluster, { name, version: "" });
  const wanted = new Set(filterNodes);
  const tagged = roster.members().filter(({ name }) => wanted.size === 0 || wanted.has(name))
    .map((member) => fleet.tagged(member));
  try {
    await new FilterCheck(clock).check(filterTags);
    return (await selectByTags(tagged, filterTags, clock)).map(({ name }) => name);
  } catch {
    return [];
  }
}

/** The targets that `-tag` no longer selects, because a handler has changed their tags. */
export async function lostTargets(
  { roster, clock }: Cluster,
  fleet: Fleet,
  { filterTags }: Settings,
  targets: readonly string[],
): Promise<string[]> {
  if (Object.keys(filterTags).length === 0) return [];
  const tagged = targets.flatMap((name) => roster.member(name) ?? []).map((member) => fleet.tagged(member));
  const matching = new Set(await selectByTags(tagged, new Map(Object.entries(filterTags)), clock));
  return tagged.filter((each) => !matching.has(each)).map(({ name }) => name);
}

/** The member that has reported the newest retained value or deletion, if that is newer than `own`. */
export function memberWithNewerValue({ facts }: Fleet, own: RetainedEntry | undefined): string | undefined {
  let newest: { member?: string; stamp: number } = { stamp: own?.revision.stamp ?? NO_STAMP };
  for (const [member, { valueStamp: stamp = NO_STAMP }] of facts) {
    if (stamp > newest.stamp) newest = { member, stamp };
  }
  return newest.member;
}

/** Groups the members that cannot take part by reason. */
export function absentOf(fleet: Fleet, members: readonly MemberRecord[]): Absent {
  const { facts } = fleet;
  const unheard = members.filter(({ name, status }) => status === MemberStatus.alive && !facts.has(name));
  return {
    down: namesOf(members.filter(({ status }) => status === MemberStatus.failed)),
    silent: namesOf(unheard.filter((member) => !fleet.isUnsupported(member))),
    older: namesOf(
      members.filter((member) => member.status === MemberStatus.alive && fleet.isUnsupported(member)),
    ),
    left: namesOf(members.filter((member) => hasLeft(member) || facts.get(member.name)?.isLeaving)),
  };
}

/**
 * The members outside the selection that lack this version or have not answered. They could deploy it at once if it
 * were retained.
 */
export function behindOutside(fleet: Fleet, version: string): string[] {
  const { all, selected, outside } = fleet.members;
  const inside = new Set(selected);
  const { silent } = absentOf(fleet, all.filter((member) => !inside.has(member)));
  return [...outside.filter((name) => fleet.facts.get(name)!.current !== version), ...silent];
}

/** @throws {Error} if `-retain` would make unselected members deploy. */
export function checkRetainable(fleet: Fleet, { retain, version }: Settings): void {
  const behind = retain ? behindOutside(fleet, version) : [];
  if (behind.length === 0) return;
  throw new Error(
    `-retain cannot be used while unselected hosts may lack the payload, because ${listNames(behind)} ` +
      "would then deploy it immediately. Omit -retain, or select all hosts and use -skip-current",
  );
}

/** True if no member outside the selection may be a target, unless it is up and has this version. */
export function coversAll(fleet: Fleet, version?: string): boolean {
  const inside = new Set(fleet.members.selected);
  return !fleet.members.omitsUnlisted &&
    fleet.members.all.every((member) =>
      inside.has(member) || !mayBeTarget(fleet, member) ||
      version !== undefined && fleet.facts.get(member.name)?.current === version
    );
}

/** True if a rollout must not leave a retained value behind that it has replaced on the hosts. */
export function replacesValue(
  fleet: Fleet,
  { retain, retainsByDefault = false, version }: Settings,
): boolean {
  return retain || retainsByDefault && coversAll(fleet, version);
}

/**
 * True if this agent may be on the minority side of a network partition. Members outside the selection count only if
 * this agent is cut off from most of the cluster.
 */
export function isMinority(fleet: Fleet): boolean {
  const { all, selected, targets, outside } = fleet.members;
  const lostOf = (members: readonly MemberRecord[]) => {
    const possible = members.filter(hasExtension);
    const failed = possible.filter(({ status }) => status === MemberStatus.failed);
    return largestGroup(failed) + absentOf(fleet, possible).silent.length;
  };
  return lostOf(selected) > targets.length + outside.length || lostOf(all) > fleet.facts.size;
}

/**
 * The largest number of these members that may have failed together. Failures learned through a push/pull have no known
 * time, so they always count.
 */
function largestGroup(failed: readonly MemberRecord[]): number {
  const seen = failed.filter(({ reason: { kind } }) => kind !== "listedGone" && kind !== "listedFailed");
  const times = seen.map(({ goneMs }) => goneMs).sort((a, b) => a - b);
  let largest = 0;
  let first = 0;
  for (let last = 0; last < times.length; last++) {
    while (times[last]! - times[first]! > TOGETHER_MS) first++;
    largest = Math.max(largest, last - first + 1);
  }
  return largest + failed.length - seen.length;
}

function namesOf(members: readonly MemberRecord[]): string[] {
  return members.map(({ name }) => name);
}
