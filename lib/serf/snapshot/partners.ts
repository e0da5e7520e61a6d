/**
 * Records this node's _partners_ in the snapshot: the members that host one of its services. A restarted agent lists no
 * member that is down, so it would otherwise take itself for the service's only host. See deploy-rules.md.
 */
import { tagsOf } from "../../base/service_copy.ts";
import type { SerfEngine } from "../engine.ts";
import type { MemberEvent } from "../members/member.ts";
import type { MemberRecord } from "../members/member_table.ts";
import type { Snapshot } from "./snapshot.ts";

/** The number of partners in a snapshot. Failed ones come first. */
const PARTNERS_MAX = 64;

/** The tags that a member has when its health checks pass. Omits the services that an operator has drained. */
export function intendedTags(
  { tags, copies = [] }: Pick<MemberRecord, "tags" | "copies">,
): Map<string, string> {
  const intended = copies.filter(({ state, isAtWork }) => state !== "drained" || isAtWork);
  return new Map([...tags, ...tagsOf(intended.map((copy) => ({ ...copy, state: "passing" })))]);
}

/** Call this after {@linkcode Snapshot.onMemberEvent}, whose lines remove a member's entry. */
export function recordPartners(engine: SerfEngine, snapshot: Snapshot, { type, members }: MemberEvent): void {
  if (type === "member-leave" || type === "member-reap") return;
  const { table, localName, clock } = engine;
  const { partners } = snapshot.state;
  const own = table.get(localName)?.copies ?? [];
  if (own.length === 0) return;
  for (const { name } of members) {
    const member = table.get(name);
    if (member === undefined || name === localName) continue;
    const tags = intendedTags(member);
    if (!own.some(({ service }) => tags.has(service))) {
      snapshot.setPartner({ name, tags: {} });
      continue;
    }
    const hasFailed = type === "member-failed";
    if (!partners.has(name) && partners.size >= PARTNERS_MAX) {
      if (!hasFailed) continue;
      const all = [...partners.values()];
      snapshot.setPartner({
        name: (all.find((each) => each.goneAtMs === undefined) ?? all[0]!).name,
        tags: {},
      });
    }
    const entry = { name, tags: Object.fromEntries([...tags].sort()) };
    snapshot.setPartner(hasFailed ? { ...entry, goneAtMs: Math.floor(clock.wallMs()) } : entry);
  }
}
