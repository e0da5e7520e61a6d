/**
 * Summarizes all members for metrics and the list of services. In a large cluster, the garbage collector takes most of
 * the time, so the summaries share every object that they can.
 */
import type { ServiceNews } from "../../base/service_copy.ts";
import type { MemberHistory } from "../../report/member_history.ts";
import type { MemberSummary } from "../../report/report.ts";
import { checkedServices } from "../../report/services.ts";
import { MEMBER_STATUS_NAMES, MemberStatus } from "../../serf/members/member.ts";
import type { MemberRecord } from "../../serf/members/member_table.ts";
import { decodeTags, readNews } from "../../serf/members/tags.ts";

type Copies = MemberSummary["copies"];

const NO_TAGS = Object.freeze({});

/** A member gets new metadata for every change, such as a drain, so an entry cannot be outdated. */
const decoded = new WeakMap<Uint8Array, ServiceNews | undefined>();

/**
 * @param service the service whose tag is needed, or "" for all services that have a health check.
 * @param others members that only this agent's peers list. Their health checks count too.
 */
export function summariesOf(
  members: readonly MemberRecord[],
  history: MemberHistory,
  service: string,
  others: readonly MemberSummary[],
): MemberSummary[] {
  const news = members.map(newsOf);
  const services = service === "" ? checkedServices([...news, ...others]) : new Set([service]);
  return members.map(({ name, address, status, meta }, i) => {
    const { copies, failedRuns } = news[i] ?? {};
    const { failures, returns, refutations } = history.countsOf(name);
    return {
      name,
      address: address.toString(),
      status: MEMBER_STATUS_NAMES[status],
      statusAtMs: status === MemberStatus.left ? history.statusAtMs(name) : 0,
      failures,
      returns,
      refutations,
      copies,
      failedRuns,
      tags: checksAll(copies, services) ? NO_TAGS : uncheckedTags(meta, copies, services),
    };
  });
}

function checksAll(copies: Copies, services: ReadonlySet<string>): boolean {
  for (const service of services) if (!checks(copies, service)) return false;
  return true;
}

function checks(copies: Copies, service: string): boolean {
  for (const copy of copies ?? []) if (copy.service === service) return true;
  return false;
}

function uncheckedTags(
  meta: Uint8Array,
  copies: Copies,
  services: ReadonlySet<string>,
): MemberSummary["tags"] {
  const tags = decodeTags(meta, (key) => services.has(key) && !checks(copies, key));
  return tags.size === 0 ? NO_TAGS : Object.fromEntries(tags);
}

function newsOf({ meta }: MemberRecord): ServiceNews | undefined {
  if (!decoded.has(meta)) decoded.set(meta, readNews(meta));
  return decoded.get(meta);
}
