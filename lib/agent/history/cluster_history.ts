/**
 * Reconstructs the cluster history by merging the histories of several members, called witnesses. One member's history
 * is not enough, because a network partition may have cut that member off.
 */
import { shuffle } from "../../base/sampling.ts";
import type { Clock, Random } from "../../base/ports.ts";
import { type Entry, isOwn, lastMsOf } from "../../history/entry.ts";
import { isEvent } from "../../history/event_share.ts";
import { mergeHistories } from "../../history/merge.ts";
import { LEARNING_MS, type Witness } from "../../history/reports.ts";
import type { ClusterHistory, Happenings, Incident } from "../../history/schema.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { Serf } from "../../serf/serf.ts";
import { decodeJson } from "../../wire/json.ts";
import type { AgentHistory } from "./agent_history.ts";
import { encodeHistoryRequest, type HistoryPeriod, witnessOf } from "./history_exchange.ts";

/** Maximum number of other members to ask for their history. More histories would rarely change the merged result. */
const WITNESSES_MAX = 15;
/**
 * How long to wait for a member's history. The timeout is generous, because slow members tend to have the most to
 * report.
 */
const ANSWER_MS = 4_000;
/** Extra time added to the end of the requested period, because timestamps from other hosts are imprecise. */
const CLOCK_ERROR_MS = 1_500;
/**
 * How much extra history to fetch before and after the requested period.
 *
 * - Before: to identify agents that started just before the period. A newly started agent may record old changes as if
 *   they were new.
 * - After: to catch incidents that happened during the period but were noticed later.
 */
const MARGIN_MS = LEARNING_MS;

/**
 * Fetches the histories of other members and merges them with this agent's history.
 * @param paced schedules the expensive merge step. See ListPacer.run().
 */
export async function findClusterHistory(
  own: Pick<AgentHistory, "partOf">,
  serf: Pick<Serf, "ask" | "localMember" | "members">,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
  period: HistoryPeriod,
  paced: <T>(work: () => T) => Promise<T>,
): Promise<ClusterHistory> {
  const { name: self } = serf.localMember();
  const { beginAgeMs, endAgeMs, member } = period;
  const members = serf.members();
  const others = members.filter(({ name, status }) => name !== self && status === MemberStatus.alive)
    .map(({ name }) => name);
  shuffle(others, random);
  // If the user asked about a specific member, always query that member. A member's pauses, handler failures and
  // restarts are recorded only in its own history.
  const asked = others.sort((a, b) => Number(b === member) - Number(a === member)).slice(0, WITNESSES_MAX);
  const wider = { beginAgeMs: beginAgeMs + MARGIN_MS, endAgeMs: Math.max(0, endAgeMs - MARGIN_MS), member };
  const ownPart = own.partOf(wider);
  const { writtenAtMs } = ownPart;
  const answers = await Promise.all(asked.map((name) => ask(serf, clock, name, wider)));
  const beginMs = writtenAtMs - beginAgeMs;
  const endMs = writtenAtMs - endAgeMs + CLOCK_ERROR_MS;
  const witnesses = [
    { name: self, clockAheadMs: 0, ...ownPart },
    ...answers.filter((answer) => answer !== undefined),
  ]
    .map((witness) => within(witness, beginMs - MARGIN_MS, endMs + MARGIN_MS));
  const found = select(await paced(() => mergeHistories(witnesses)), beginMs, endMs, member);
  const isKnown = member === "" || members.some(({ name }) => name === member) ||
    witnesses.some(({ knowsMember }) => knowsMember) || found.incidents.length > 0;
  return {
    writtenAtMs,
    witnesses: witnesses.map(({ name, beginMs: ownMs, isCut, clockAheadMs }) => {
      const askedMs = beginMs + clockAheadMs;
      return { name, beginMs: Math.max(ownMs, askedMs), isCut: isCut && ownMs > askedMs, clockAheadMs };
    }),
    silent: asked.filter((_, i) => answers[i] === undefined),
    ...others.length > asked.length && { unasked: others.length - asked.length },
    ...!isKnown && { isUnknownMember: true },
    ...found,
  };
}

/** Removes entries outside a period. A misbehaving member may send entries that were not requested. */
function within<W extends Witness>(witness: W, beginMs: number, endMs: number): W {
  const { entries, clockAheadMs } = witness;
  const isInside = (entry: Entry) =>
    lastMsOf(entry) - clockAheadMs >= beginMs && entry.atMs - clockAheadMs <= endMs;
  return { ...witness, entries: entries.filter(isInside) };
}

/**
 * Selects the incidents and partitions in a period.
 * @param member the member to filter by, or "" for all members.
 */
function select(all: Required<Happenings>, beginMs: number, endMs: number, member: string): Happenings {
  const isAbout = (incident: Incident) =>
    !isEvent(incident) && member === (isOwn(incident.kind) ? incident.seenBy[0] : incident.about);
  return {
    incidents: all.incidents.filter((incident) =>
      lastMsOf(incident) >= beginMs - CLOCK_ERROR_MS && incident.atMs <= endMs &&
      (member === "" || isAbout(incident))
    ),
    splits: all.splits.filter((split) =>
      (split.endMs ?? Infinity) >= beginMs && split.atMs <= endMs &&
      (member === "" || split.sides.some((side) => side.includes(member)))
    ),
  };
}

function ask(
  serf: Pick<Serf, "ask">,
  clock: Clock,
  name: string,
  period: HistoryPeriod,
): Promise<ReturnType<typeof witnessOf>> {
  const askedMs = clock.wallMs();
  return new Promise((resolve) =>
    serf.ask(name, encodeHistoryRequest(period), ANSWER_MS, (_, answer) => {
      resolve(answer && witnessOf(name, decodeJson(answer), askedMs, clock.wallMs()));
    })
  );
}
