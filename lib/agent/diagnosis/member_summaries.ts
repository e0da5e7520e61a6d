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
  const summaries = members.map(({ name, address, status, meta }) => {
    const news = newsIn(meta);
    const { failures, returns, refutations } = history.countsOf(name);
    return {
      name,
      address: address.toString(),
      status: MEMBER_STATUS_NAMES[status],
      statusAtMs: status === MemberStatus.left ? history.statusAtMs(name) : 0,
      failures,
      returns,
      refutations,
      copies: news?.copies,
      failedRuns: news?.failedRuns,
      tags: NO_TAGS,
    };
  });
  const services = service === "" ? checkedServices([...summaries, ...others]) : new Set([service]);
  summaries.forEach((summary, i) => {
    const isNeeded = (key: string) =>
      services.has(key) && !summary.copies?.some((copy) => copy.service === key);
    if (!services.values().some(isNeeded)) return;
    const tags = decodeTags(members[i]!.meta, isNeeded);
    if (tags.size > 0) summary.tags = Object.fromEntries(tags);
  });
  return summaries;
}

function newsIn(meta: Uint8Array): ServiceNews | undefined {
  if (!decoded.has(meta)) decoded.set(meta, readNews(meta));
  return decoded.get(meta);
}
