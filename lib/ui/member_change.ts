/**
 * Describes what changed in a `member-update` event by comparing the member's old and new tags and address. The event
 * itself contains only the new values.
 */
import type { MemberReport } from "../report/report.ts";
import { listNames } from "../base/human_text.ts";

export type Announced = Pick<MemberReport, "address" | "tags">;

/**
 * @param services the member's tags that are set by health checks.
 * @returns a phrase to follow one or more member names, such as `stopped serving web`.
 */
export function changeText(
  before: Announced | undefined,
  after: Announced,
  services: readonly string[],
): string {
  if (before === undefined) return "announced new tags or a new address";
  const old = new Map(Object.entries(before.tags));
  const now = new Map(Object.entries(after.tags));
  const lost = [...old.keys()].filter((key) => !now.has(key));
  const set = [...now.keys()].filter((key) => old.get(key) !== now.get(key));
  const isService = (key: string) => services.includes(key);
  const begun = set.filter((key) => isService(key) && !old.has(key));
  const changes: readonly (readonly [verb: string, objects: readonly string[]])[] = [
    ["moved to", before.address === after.address ? [] : [after.address]],
    ["stopped serving", lost.filter(isService)],
    ["started serving", begun],
    ["removed the tag", lost.filter((key) => !isService(key))],
    ["set", set.filter((key) => !begun.includes(key)).map((key) => `${key}=${now.get(key)}`)],
  ];
  return changes.flatMap(([verb, objects]) => objects.length === 0 ? [] : `${verb} ${listNames(objects)}`)
    .join(", ") || "announced the same tags again";
}
