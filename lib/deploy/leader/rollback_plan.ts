/** Plans a rollback from the records of its targets: what it takes back, where it goes, and whether it retains. */
import { shellWord } from "../../base/shell_command.ts";
import { listNames } from "../../health/text.ts";
import { Capability, capabilityOf } from "../model/capability.ts";
import { versionIn } from "../model/entry.ts";
import type { RolloutPlan } from "../model/progress.ts";
import type { Settings } from "../model/request.ts";
import { versionText } from "../model/run_text.ts";
import {
  decodeIdentityKey,
  identified,
  identityKey,
  identityOf,
  labelOf,
  meantBy,
} from "../model/version_identity.ts";
import { type HeardRollout, PAYLOAD, RUNS, type RunsReply } from "../peers/calls.ts";
import { VersionOrder } from "../records/way_back.ts";
import { Fleet } from "./fleet.ts";
import type { LeaderContext } from "./leader_context.ts";
import { behindOutside, findMembers, type SelectedMembers } from "./member_selection.ts";

/** What the targets remember of one name. Its versions are the keys of identities. */
interface Past {
  readonly order: VersionOrder;
  readonly replies: ReadonlyMap<string, RunsReply>;
  readonly heard: readonly HeardRollout[];
  readonly retained: string | undefined;
}

/**
 * Completes the settings of a rollback with the versions that it takes back, and the one that it goes to.
 * @param word the version, or the id of the files, that the user has named.
 * @throws {Error} if the records have no single answer.
 */
export async function chooseWayBack(
  leader: LeaderContext,
  settings: Settings,
  word: string | undefined,
): Promise<Settings> {
  const { targets, warnings } = await findMembers(
    leader.cluster,
    new Fleet(leader.cluster, settings),
    settings,
    false,
  );
  if (targets.length === 0) {
    throw new Error(
      warnings[0] ??
        `No selected member that answers has a handler for 'user:${settings.name}'. Check the name, and 'serf members'`,
    );
  }
  const past = await askPast(leader, settings, targets);
  const { order } = past;
  const newest = order.versions.at(-1);
  if (newest === undefined) {
    throw new Error(`No target has a record of '${settings.name}'. 'serf deployed' lists the names`);
  }
  const wanted = word === undefined ? undefined : versionMeantBy(word, order);
  const version = wanted ?? onlyWayBack(order, newest);
  const takesBack = wanted === undefined ? [newest] : order.after([wanted]);
  if (takesBack.length === 0) {
    throw new Error(
      `${quoted(version)} is the newest version, so no way leads back to it. Name an earlier one, or none`,
    );
  }
  return {
    ...settings,
    ...decodeIdentityKey(version),
    payload: await payloadOf(leader, settings.name, past, version),
    takesBack,
  };
}

function versionMeantBy(word: string, { versions }: VersionOrder): string {
  const meant = meantBy(word, versions.map(decodeIdentityKey)).map(identityKey);
  if (meant.length === 1) return meant[0]!;
  const list = (some: readonly string[]) => listNames(some.toReversed().map(quoted));
  throw new Error(
    meant.length === 0
      ? `No target has a record of the version '${word}'. They know ${list(versions)}`
      : `'${word}' has had different files: ${list(meant)}. Name one of these`,
  );
}

/** Chooses where `-auto-rollback` would go, or says why it cannot. */
export async function chooseFallback(
  leader: LeaderContext,
  settings: Settings,
  targets: readonly string[],
): Promise<{ readonly fallback?: RolloutPlan["fallback"]; readonly warning?: string }> {
  const past = await askPast(leader, settings, targets);
  const answers = past.order.presentVersions(identityKey(settings));
  const [version] = answers.keys();
  const cannot = (why: string) => ({ warning: `-auto-rollback will do nothing, because ${why}` });
  if (version === undefined) return cannot("no target has had an earlier version");
  if (answers.size > 1) return cannot(`the targets have different versions: ${answersText(answers)}`);
  const good = decodeIdentityKey(version);
  return await payloadOf(leader, settings.name, past, version)
    .then(
      (payload) => ({ fallback: { version: good.version, payload, ...good.files && { files: good.files } } }),
      () => cannot(`no host has the payload of ${quoted(version)}`),
    );
}

/** Adds to a plan which targets have something to take back, and whether the rollback retains. */
export async function planWayBack(
  leader: LeaderContext,
  fleet: Fleet,
  settings: Settings,
  members: SelectedMembers,
  plan: RolloutPlan,
  leadingMs: number,
): Promise<RolloutPlan> {
  const past = await askPast(leader, settings, plan.targets);
  const { order, replies } = past;
  // Versions that are newer than those in the request are taken back too, if they began before this rollback had its
  // lease: they come from a roll-out that it has stopped. A later one is a repair to which it has yielded, and stays.
  const stopped = order.after([...settings.takesBack, identityKey(settings)])
    .filter((version) => order.originOf(version)!.ageMs >= leadingMs);
  const bad = [...settings.takesBack, ...stopped];
  const affected = new Set(order.hostsWith(bad));
  const targets = plan.targets.filter((name) => replies.has(name));
  const lastState = (name: string) => replies.get(name)!.names[0]?.runs[0]?.state;
  const failing = targets.filter((name) => fleet.facts.get(name)!.isFailing || lastState(name) !== "ok");
  const others = targets.filter((name) => !affected.has(name));
  const hasGood = (name: string) => fleet.facts.get(name)!.current === settings.version;
  const wouldDeploy = others.filter((name) =>
    !hasGood(name) && !failing.includes(name) && replies.get(name)!.names[0]!.hasRetained
  );
  const behind = [...wouldDeploy, ...behindOutside(fleet, members, settings.version)];
  const isDue = isRetentionDue(leader, fleet, settings, bad, past, affected.size > 0);
  const isOlder = (name: string) => capabilityOf(fleet.facts.get(name)!) < Capability.records;
  const unanswered = plan.targets.filter((name) => !replies.has(name));
  const present = bad.filter((version) => order.hostsWith([version]).length > 0);
  const named = [...order.versions, ...bad].map(decodeIdentityKey);
  const from = (present.length > 0 ? present : settings.takesBack.slice(-1)).reverse()
    .map((version) => ({
      by: "",
      from: "",
      ageMs: 0,
      ...order.originOf(version),
      version: labelOf(decodeIdentityKey(version), named),
    }));
  const to = { ...versionIn(settings), version: labelOf(settings, named) };
  const running = targets.filter((name) => affected.has(name) && lastState(name) === "running");
  return {
    ...plan,
    targets,
    failing,
    current: others,
    outside: [...others.filter(hasGood), ...members.outside],
    older: [...plan.older, ...unanswered.filter(isOlder)],
    silent: [...plan.silent, ...unanswered.filter((name) => !isOlder(name))],
    warnings: [
      ...plan.warnings,
      ...isDue && behind.length > 0 ? [unretainedText(settings.version, behind)] : [],
    ],
    wayBack: { from, to, retains: isDue && behind.length === 0, running },
  };
}

/**
 * True if the good version must be retained anew. There are two cases:
 * - The retained version is a bad one.
 * - It is the good one, but its revision lies before the bad one. A host that returns with the bad version would then
 *   not catch up.
 */
function isRetentionDue(
  { retained }: LeaderContext,
  { facts }: Fleet,
  settings: Settings,
  bad: readonly string[],
  { heard, retained: kept }: Past,
  hasAffected: boolean,
): boolean {
  const value = retained.table.valueOf(settings.name);
  if (value === undefined || kept === undefined) return false;
  if (kept !== identityKey(settings)) return bad.includes(kept);
  const stamps = [
    ...Array.from(facts.values(), ({ lastStamp = 0 }) => lastStamp),
    ...heard.map(({ stamp }) => stamp),
  ];
  return hasAffected || stamps.some((stamp) => stamp > value.place.stamp);
}

/** Asks for all runs. Without a selection, a roll-out or a retained value counts even if no target has run it. */
async function askPast(
  { cluster: { calls, roster, clock }, retained }: LeaderContext,
  settings: Settings,
  targets: readonly string[],
): Promise<Past> {
  const { name, filterNodes, filterTags } = settings;
  const ask = (member: string) => calls.ask(member, RUNS, { name, detail: "history" });
  const self = roster.localMember().name;
  const answers = await calls.askEach(
    [...new Set([self, ...targets])],
    async (member) => await ask(member) ?? await ask(member),
  );
  const replies = new Map(targets.flatMap((member) => {
    const reply = answers.get(member);
    return reply !== undefined && capabilityOf(reply) >= Capability.records ? [[member, reply] as const] : [];
  }));
  const isSelection = filterNodes.length + Object.keys(filterTags).length > 0;
  const told = [...(isSelection ? replies : answers).values()].flatMap(({ heard }) => heard)
    .filter(({ isTarget }) => isTarget || !isSelection);
  const heard = [
    ...new Map(told.sort((a, b) => a.ageMs - b.ageMs).map((each) => [each.stamp, each])).values(),
  ].map((each) => ({ ...each, version: identityKey(identityOf(each)) }));
  const histories = identified(
    new Map(Array.from(replies, ([member, { names }]) => [member, names[0]?.runs ?? []])),
  );
  const value = retained.table.valueOf(name);
  const plain = value && versionIn(value);
  const withFiles = [...answers.values()].map(({ names }) => names[0]?.retained).find((each) =>
    each && each.version === plain?.version
  );
  const identity = plain && identityKey(identityOf(withFiles ?? plain));
  const kept = isSelection ? undefined : value &&
    {
      version: identity!,
      by: "",
      from: value.from,
      ageMs: Math.max(0, clock.wallMs() - value.atMs),
    };
  const isUnrun = kept !== undefined && !new VersionOrder(histories, heard).versions.includes(kept.version);
  return {
    order: new VersionOrder(histories, isUnrun ? [...heard, kept] : heard),
    replies,
    heard,
    retained: identity,
  };
}

/** The version before the newest one. @throws {Error} if there is none, or if the hosts have had different ones. */
function onlyWayBack(order: VersionOrder, newest: string): string {
  const answers = order.waysBack(newest);
  const [version] = answers.keys();
  if (version === undefined) {
    throw new Error(
      `No target has had a good version before ${quoted(newest)}. Roll out one with 'serf rollout'`,
    );
  }
  if (answers.size === 1) return version;
  throw new Error(
    `The hosts had different versions before ${quoted(newest)}: ${
      answersText(answers)
    }. Add the one that you want as a second argument`,
  );
}

/** The payload of a version in base64. @throws {Error} if no host has it. */
async function payloadOf(
  { cluster: { calls }, retained }: LeaderContext,
  name: string,
  { order, replies }: Past,
  identity: string,
): Promise<string> {
  const { version } = decodeIdentityKey(identity);
  const value = retained.table.valueOf(name);
  const isRight = (payload: string | undefined) =>
    payload !== undefined && versionIn({ payload }).version === version;
  const listed = [order.find(identity).payload, value?.payload].find(isRight);
  if (listed !== undefined) return listed;
  const holders = [...replies].filter(([, { names }]) =>
    names[0]?.runs.some((run) => run.version === version)
  );
  for (const [member] of holders.slice(0, 8)) {
    const payload = (await calls.ask(member, PAYLOAD, { name, version }))?.payload;
    if (isRight(payload)) return payload!;
  }
  throw new Error(
    `No host can tell the payload of ${quoted(version)}. Roll it out with 'serf rollout -payload-file'`,
  );
}

function answersText(answers: ReadonlyMap<string, readonly string[]>): string {
  return Array.from(answers, ([version, members]) => `${quoted(version)} on ${listNames(members)}`).slice(
    0,
    8,
  ).join("; ");
}

function unretainedText(version: string, behind: readonly string[]): string {
  return `${quoted(version)} will not be retained, because ${listNames(behind)} would then deploy it at once`;
}

function quoted(identity: string): string {
  const { version: plain, files } = decodeIdentityKey(identity);
  const version = files === "" ? plain : `${plain}@${files}`;
  return version === "" ? versionText({ version }) : shellWord(version) ?? version;
}
