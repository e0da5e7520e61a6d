/** Finds the targets of a roll-out, by asking each selected member. */
import { compareBytewise } from "../../base/go_text.ts";
import type { Clock } from "../../base/ports.ts";
import type { RolloutPlan } from "../../health/deployments.ts";
import { hasExtension } from "../../serf/extension.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { MemberRecord } from "../../serf/members/member_table.ts";
import type { Serf } from "../../serf/serf.ts";
import type { PeerCalls } from "../peer_calls.ts";
import { FilterCheck } from "../../support/regex/filter_check.ts";
import { Re2Matcher } from "../../support/regex/re2_matcher.ts";
import { isValidPlace } from "../retained/entry.ts";
import { PLAN } from "./rollout_calls.ts";

/** The maximum number of requests at a time. */
const ASKING_MAX = 64;

export interface Selection {
  readonly name: string;
  readonly filterNodes: readonly string[];
  readonly filterTags: ReadonlyMap<string, string>;
  /** A number of hosts such as `2`, or a share of the targets such as `25%`. */
  readonly batch: string;
}

/** Reads `2` or `25%`. A share is rounded down. @throws {Error} for other texts. */
export function amountOf(text: string, total: number, what: string): number {
  const [, digits, percent] = /^(\d{1,6})(%?)$/.exec(text) ?? [];
  const number = Number(digits);
  if (digits === undefined || percent && number > 100) {
    throw new Error(`Write ${what} as a number such as 2, or a share such as 25%`);
  }
  return percent ? Math.floor(total * number / 100) : number;
}

/** Afterwards, the next stamp of this member is later than that of every event that a target has run. */
export async function planRollout(
  serf: Serf,
  calls: PeerCalls,
  clock: Clock,
  selection: Selection,
): Promise<RolloutPlan> {
  const { name } = selection;
  const { stamp } = serf.events.nextPlace(name);
  const self = serf.localMember().name;
  if (amountOf(selection.batch || "1", 100, "the batch") === 0) {
    throw new Error("The batch must be at least 1");
  }
  const members = (await select(serf.members(), selection, clock)).sort((a, b) =>
    compareBytewise(a.name, b.name)
  );
  const namesOf = (isWanted: (member: MemberRecord) => boolean) =>
    members.filter(isWanted).map(({ name }) => name);
  const asked = namesOf((member) => member.status === MemberStatus.alive && hasExtension(member));
  const ask = (member: string) => calls.ask(member, PLAN, { name, stamp });
  const answers = new Map<string, Awaited<ReturnType<typeof ask>>>();
  const queue = asked.values();
  await Promise.all(Array.from({ length: ASKING_MAX }, async () => {
    for (const member of queue) answers.set(member, await ask(member) ?? await ask(member));
  }));
  for (const stamp of [...answers.values()].flatMap((answer) => answer?.lastStamp ?? [])) {
    if (isValidPlace({ stamp, log: 0, number: 0 })) serf.events.onStamp(name, stamp);
  }
  const targets = asked.filter((member) => answers.get(member)?.isTarget);
  const failing = targets.filter((member) => answers.get(member)!.isFailing);
  // A host that fails already serves nobody. A handler on this host may restart the agent, which ends the roll-out.
  const rank = (member: string) => answers.get(member)!.isFailing ? 0 : member === self ? 2 : 1;
  const batch = Math.max(1, amountOf(selection.batch || "1", targets.length, "the batch"));
  const drained = new Map(targets.map((member) => [member, answers.get(member)!.drained]));
  return {
    targets: targets.sort((a, b) => rank(a) - rank(b)),
    failing,
    batch,
    interrupted: findInterrupted(serf.members(), drained, batch),
    down: namesOf(({ status }) => status === MemberStatus.failed),
    silent: asked.filter((member) => answers.get(member) === undefined),
    older: namesOf((member) => member.status === MemberStatus.alive && !hasExtension(member)),
    left: namesOf(({ status }) => status === MemberStatus.left || status === MemberStatus.leaving),
    withOnce: asked.filter((member) => answers.get(member)?.hasOnce),
  };
}

/** Finds the services whose hosts can all be drained at the same time. @param drained the tags that each target gives up. */
function findInterrupted(
  members: readonly MemberRecord[],
  drained: ReadonlyMap<string, readonly string[]>,
  batch: number,
): string[] {
  const offers = members.filter(({ status }) => status === MemberStatus.alive)
    .flatMap(({ name, tags }) => Array.from(tags.keys(), (service) => ({ name, service })));
  return [...Map.groupBy(offers, ({ service }) => service)]
    .filter(([service, hosts]) =>
      hosts.length <= batch && hosts.every(({ name }) => drained.get(name)?.includes(service))
    )
    .map(([service]) => service);
}

/** Selects as the filters of a query do. */
async function select(
  all: readonly MemberRecord[],
  { filterNodes, filterTags }: Selection,
  clock: Clock,
): Promise<MemberRecord[]> {
  const names = new Set(all.map(({ name }) => name));
  const wanted = new Set(filterNodes);
  const unknown = filterNodes.find((name) => !names.has(name));
  if (unknown !== undefined) throw new Error(`The cluster has no member '${unknown}'`);
  await new FilterCheck(clock).check(filterTags);
  let members = all.filter(({ name }) => wanted.size === 0 || wanted.has(name));
  for (const [tag, expression] of filterTags) {
    const values = members.map(({ tags }) => tags.get(tag) ?? "");
    const matched = await new Promise<readonly boolean[]>((resolve, reject) => {
      new Re2Matcher(clock).matches(
        expression,
        values,
        (matched, fault) => matched !== undefined ? resolve(matched) : reject(new Error(fault)),
      );
    });
    members = members.filter((_, index) => matched[index]);
  }
  return members;
}
