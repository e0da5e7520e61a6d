/** Finds outages in the history. An outage starts when a member fails or leaves, and ends when the member returns. */
import { isAlive } from "../entry.ts";
import type { Incident } from "../schema.ts";

export interface Outage {
  /** The reports that the member failed or left, oldest first. There are several if the witnesses disagree. */
  readonly gone: [Incident, ...Incident[]];
  /** The first subsequent report that the member is alive. */
  back: Incident | undefined;
}

/**
 * @param incidents oldest first.
 * @returns each member's outages, oldest first.
 */
export function outagesOf(incidents: readonly Incident[]): ReadonlyMap<string, readonly Outage[]> {
  const outages = new Map<string, Outage[]>();
  for (const incident of incidents) {
    const { kind, about } = incident;
    const last = outages.get(about)?.at(-1);
    const open = last?.back === undefined ? last : undefined;
    if (isAlive(kind) && open !== undefined) open.back = incident;
    if (kind !== "failed" && kind !== "left") continue;
    if (open !== undefined) open.gone.push(incident);
    else if (last === undefined) outages.set(about, [{ gone: [incident], back: undefined }]);
    else outages.get(about)!.push({ gone: [incident], back: undefined });
  }
  return outages;
}
