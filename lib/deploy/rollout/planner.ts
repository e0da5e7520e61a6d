/** Finds the targets of a roll-out, by asking the members. Planning changes no state. */
import { compareBytewise } from "../../base/go_text.ts";
import { listNames } from "../../health/text.ts";
import { hasExtension } from "../../serf/extension.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { MemberRecord } from "../../serf/members/member_table.ts";
import { FilterCheck } from "../../support/regex/filter_check.ts";
import { hasLeft, isCallable } from "../cluster.ts";
import type { Fleet, FleetParts } from "./fleet.ts";
import { unguarded } from "./next_step.ts";
import type { RolloutPlan, Version } from "./progress.ts";
import { amountOf, type Selection, type Settings } from "./request.ts";
import { checkPlainWords, selectByTags, type Tagged, whyNobody } from "./selection.ts";

type Absent = Pick<RolloutPlan, "down" | "silent" | "older" | "left">;

export class Planner {
  readonly #parts: FleetParts;
  readonly #fleet: Fleet;
  readonly #settings: Settings;
  readonly #selection: Selection;

  constructor(parts: FleetParts, fleet: Fleet, settings: Settings, selection: Selection) {
    this.#parts = parts;
    this.#fleet = fleet;
    this.#settings = settings;
    this.#selection = selection;
  }

  /** @throws {Error} for a selection that is invalid, or probably not what the user means. */
  async plan(id: number): Promise<RolloutPlan> {
    const { roster, clock } = this.#parts;
    const { filterNodes, filterTags } = this.#selection;
    const unknown = filterNodes.find((name) => roster.member(name) === undefined);
    if (unknown !== undefined) throw new Error(`The cluster has no member '${unknown}'`);
    await new FilterCheck(clock).check(filterTags);
    const all = roster.members().toSorted((a, b) => compareBytewise(a.name, b.name));
    const wanted = new Set(filterNodes);
    const named = all.filter(({ name }) => wanted.size === 0 || wanted.has(name));
    await this.#ask(this.#settings.retain ? all : await this.#possible(named));
    const selected = await this.#select(named);
    const inside = new Set(selected);
    const targets = selected.filter(({ name }) => this.#fleet.facts.get(name)?.isTarget);
    const warnings = selected.length === 0
      ? [await whyNobody(this.#tagged(named), filterTags, clock)]
      : checkPlainWords(this.#tagged(targets), filterTags);
    const retains = this.#settings.retain && targets.length > 0;
    const outside = retains ? this.#checkOutside(all.filter((member) => !inside.has(member))) : [];
    return {
      ...this.#order(targets.map(({ name }) => name)),
      ...this.#absent(selected),
      withOnce: selected.map(({ name }) => name).filter((name) => this.#fleet.facts.get(name)?.hasOnce),
      isMinority: retains && this.#isMinority(all, selected, targets.length + outside.length),
      ...{ id, outside, warnings },
    };
  }

  async #ask(members: readonly MemberRecord[]): Promise<void> {
    const fleet = this.#fleet;
    const names = members.filter(isCallable).map(({ name }) => name);
    fleet.facts.clear();
    await this.#parts.calls.askEach(names, async (name) => await fleet.ask(name) ?? await fleet.ask(name));
  }

  #tagged(members: readonly MemberRecord[]): (Tagged & { member: MemberRecord })[] {
    return members.map((member) => ({ member, name: member.name, tags: this.#fleet.tagsOf(member) }));
  }

  async #select(members: readonly MemberRecord[]): Promise<MemberRecord[]> {
    const selected = await selectByTags(this.#tagged(members), this.#selection.filterTags, this.#parts.clock);
    return selected.map(({ member }) => member);
  }

  /** Only a member itself knows whether the tag of one of its checks counts. */
  async #possible(members: readonly MemberRecord[]): Promise<MemberRecord[]> {
    const selected = new Set(await this.#select(members));
    const mayHaveTag = ({ copies }: MemberRecord) =>
      copies?.some(({ service }) => this.#selection.filterTags.has(service)) ?? true;
    return members.filter((member) => selected.has(member) || mayHaveTag(member));
  }

  #order(
    names: readonly string[],
  ): Pick<
    RolloutPlan,
    "targets" | "failing" | "batch" | "interrupted" | "current" | "restartsLeader" | "previous"
  > {
    const fleet = this.#fleet;
    const self = this.#parts.roster.localMember().name;
    const factsOf = (name: string) => fleet.facts.get(name)!;
    // A host that fails or is held serves nobody. A handler on this host may restart the agent.
    const rank = (name: string) => {
      const { isFailing, held, restarts } = factsOf(name);
      const isOut = isFailing || held.length > 0;
      return name === self && (restarts || !isOut) ? 2 : isOut ? 0 : 1;
    };
    const batch = Math.max(1, amountOf(this.#settings.batch, names.length));
    const outlook = fleet.outlook(names, batch);
    const { targets } = outlook;
    const changing = names.filter((name) => factsOf(name).current !== this.#settings.version);
    const previous = mostCommon(changing.flatMap((name) => factsOf(name).previous ?? []));
    return {
      targets: names.toSorted((a, b) => rank(a) - rank(b)),
      failing: names.filter((name) => factsOf(name).isFailing),
      batch,
      interrupted: unguarded(outlook),
      current: targets.filter(({ skip }) => skip === "current").map(({ name }) => name),
      restartsLeader: targets.some(({ isLast, skip }) => isLast && skip === undefined),
      ...previous && { previous },
    };
  }

  #absent(members: readonly MemberRecord[]): Absent {
    const { facts } = this.#fleet;
    const namesOf = (isWanted: (member: MemberRecord) => unknown) =>
      members.filter(isWanted).map(({ name }) => name);
    return {
      down: namesOf(({ status }) => status === MemberStatus.failed),
      silent: namesOf((member) => isCallable(member) && !facts.has(member.name)),
      older: namesOf((member) => member.status === MemberStatus.alive && !hasExtension(member)),
      left: namesOf((member) => hasLeft(member) || facts.get(member.name)?.isLeaving),
    };
  }

  /** @returns the targets among the members that are not selected. @throws {Error} unless all have the payload. */
  #checkOutside(members: readonly MemberRecord[]): string[] {
    const { facts } = this.#fleet;
    const targets = members.map(({ name }) => name).filter((name) => facts.get(name)?.isTarget);
    const behind = targets.filter((name) => facts.get(name)!.current !== this.#settings.version);
    const doubtful = [...behind, ...this.#absent(members).silent];
    if (doubtful.length === 0) return targets;
    throw new Error(
      `A retained roll-out cannot select members while others may lack the payload, because ${
        listNames(doubtful)
      } ` +
        "would then deploy at once. Leave out -retain, or select all and use -skip-current",
    );
  }

  /** Members outside the selection count only if this agent is cut off from most of the cluster. */
  #isMinority(all: readonly MemberRecord[], selected: readonly MemberRecord[], reached: number): boolean {
    const lostOf = (members: readonly MemberRecord[]) => {
      const { down, silent } = this.#absent(members.filter(hasExtension));
      return down.length + silent.length;
    };
    return !this.#settings.retainMinority &&
      (lostOf(selected) > reached || lostOf(all) > this.#fleet.facts.size);
  }
}

function mostCommon(versions: readonly Version[]): Version | undefined {
  return [...Map.groupBy(versions, ({ version }) => version).values()].sort((a, b) => b.length - a.length)[0]
    ?.[0];
}
