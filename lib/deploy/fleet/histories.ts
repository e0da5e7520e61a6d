/**
 * Asks each member which versions it has deployed under a given name (the NAME in `serf rollout NAME VERSION`). The
 * rollback logic in lib/deploy/rollback bases its decisions on this history.
 */
import { isCallable } from "../../peers/roster.ts";
import { isHashedVersion } from "../../retained/payload_version.ts";
import type { MemberRecord } from "../../serf/members/member_table.ts";
import { encodePayload, versionIn } from "../../retained/entry.ts";
import { isValidOutcome } from "../model/release_outcome.ts";
import { hasSelection, type Settings } from "../model/request.ts";
import { identityOf, type VersionIdentity } from "../model/version_identity.ts";
import { HISTORY, PAYLOAD } from "../peers/calls.ts";
import { askTwice } from "../../peers/peer_calls.ts";
import { type DeploymentHistory, type MemberHistory, quoted, withLateCatchUps } from "../rollback/history.ts";
import type { Fleet } from "./fleet.ts";
import type { LeaderContext } from "./leader_context.ts";
import { withLostFiles } from "./lost_files.ts";

/** The maximum number of hosts to ask for a payload that is too long to be included in a run list. */
const HOLDERS_MAX = 8;

/** Collects the history of this member and of every member that has reported its facts. */
export async function askHistory(
  { cluster, retained }: LeaderContext,
  { facts, members }: Fleet,
  settings: Settings,
): Promise<DeploymentHistory> {
  const { name } = settings;
  const ask = async (member: string): Promise<MemberHistory | undefined> => {
    // The local member may have no facts, and a library member does not answer.
    const takesFiles = facts.get(member)?.takesFiles ?? false;
    const reply = await cluster.calls.ask(member, HISTORY, { name });
    return reply && { ...reply, member, outcomes: reply.outcomes.filter(isValidOutcome), takesFiles };
  };
  const asked = new Set([cluster.self, ...facts.keys()]);
  const answers = await cluster.calls.askEach([...asked], (member) => askTwice(() => ask(member)));
  const targets = new Set(members.targets);
  const isSilent = (member: MemberRecord) => {
    const told = facts.get(member.name);
    const hasRecords = told === undefined || told.isTarget;
    return isCallable(member) && hasRecords && !answers.has(member.name);
  };
  const awayAmong = (some: readonly MemberRecord[]) =>
    some.map((member) => member.name).filter((member) =>
      !answers.has(member) && facts.get(member)?.isTarget !== false
    );
  const entry = retained.table.valueOf(name);
  const version = entry && versionIn(entry).version;
  const withFiles = facts.values().map((each) => each.retained).find((each) =>
    each && each.version === version
  );
  return withLateCatchUps(withLostFiles({
    name,
    hosts: new Map(
      members.targets.flatMap((member) => answers.has(member) ? [[member, answers.get(member)!]] : []),
    ),
    unanswered: members.selected.filter(isSilent).map((member) => member.name),
    absent: awayAmong(members.selected),
    away: awayAmong(members.all),
    others: [...answers].filter(([member]) => !targets.has(member)).map(([, answer]) => answer),
    selected: hasSelection(settings) ? new Set(members.selected.map((member) => member.name)) : undefined,
    hasOtherTargets: members.outside.length > 0,
    value: entry && { ...identityOf(withFiles ?? { version }), revision: entry.revision },
  }));
}

/** The payload of a version in base64. @throws {Error} if no host has it. */
export async function payloadOf(
  { cluster: { calls }, retained }: LeaderContext,
  { name, hosts }: DeploymentHistory,
  identity: VersionIdentity,
): Promise<string> {
  const { version } = identity;
  const isRight = (payload: string | undefined) =>
    payload !== undefined && versionIn({ payload }).version === version;
  const holders = [...hosts].flatMap(([member, { runs }]) => {
    const run = runs.findLast((each) => each.version === version && !each.wasCurrent);
    return run ? { member, payload: run.payload } : [];
  });
  const listed = [...holders.map(({ payload }) => payload), retained.table.valueOf(name)?.payload].find(
    isRight,
  );
  if (listed !== undefined) return listed;
  if (!isHashedVersion(version)) return encodePayload(new TextEncoder().encode(version));
  for (const { member } of holders.slice(0, HOLDERS_MAX)) {
    const payload = (await calls.ask(member, PAYLOAD, { name, version }))?.payload;
    if (isRight(payload)) return payload!;
  }
  throw new Error(
    `No host could provide the payload of ${quoted(identity)}. Roll it out with 'serf rollout -payload-file'`,
  );
}
