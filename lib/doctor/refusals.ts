/**
 * Detects when one agent deliberately rejects another, for example because their encryption keys or their `label`
 * config options differ. The evidence comes from the agents' reports and error replies.
 */
import { joinHostPort, parseIp } from "../base/address.ts";
import { isEncryptionMismatch, isEncryptionMissing } from "../base/error_kinds.ts";
import type { RefusalReason } from "../base/member_observer.ts";
import { findCulprits } from "./culprits.ts";
import type { AgentReport } from "../report/report.ts";
import type { ReportIndex } from "./report_index.ts";
import { overAny } from "./rules/link_results.ts";
import { durationText, hostOf } from "../base/human_text.ts";
import { isLoopback } from "../base/special_addresses.ts";

/** Older refusals are ignored, because their cause may be gone. A refused host usually retries its join every 30 s. */
export const REFUSAL_MS = 90_000;

/** The agent `by` refuses `from`. */
export interface RefusedLink {
  readonly by: string;
  /** The name of a member, or the IP address of a stranger. */
  readonly from: string;
  /** The source address of the messages, with port 0 if unknown. For a refused member, its advertised address. */
  readonly address: string;
  /** True if the name of the sender is unknown. */
  readonly isStranger: boolean;
  /** `key` means that no key could decrypt the message. `plain` means that it was definitely unencrypted. */
  readonly reason: RefusalReason | "key" | "plain";
  readonly evidence: string;
}

/** Omits refusals on links that are now working. */
export function refusedLinks(
  facts: ReportIndex,
  ...reasons: readonly RefusedLink["reason"][]
): RefusedLink[] {
  const all = [...facts.reports.flatMap((report) => reportedBy(facts, report)), ...errorReplies(facts)]
    .filter(({ reason, by, from }) => reasons.includes(reason) && by !== from);
  // Connections come from random ports, so the same agent can appear both by name and as a stranger.
  const namedHosts = new Set(
    all.filter(({ isStranger }) => !isStranger).map(({ address }) => hostOf(address)),
  );
  const works = ({ by, from, reason }: RefusedLink) =>
    (reason !== "loopback" || !isLoopbackAddress(facts.addressOf(from))) &&
    facts.tests.some((test) => test.from === by && test.to === from && test.udpMs !== undefined);
  return all.filter((link) => link.isStranger ? !namedHosts.has(link.from) : !works(link));
}

function reportedBy(
  facts: ReportIndex,
  { name: by, writtenAtMs, undecryptable, refusals = [] }: AgentReport,
): RefusedLink[] {
  const isRecent = ({ atMs }: { readonly atMs: number }) => writtenAtMs - atMs <= REFUSAL_MS;
  const ends = (address: string, name = memberAt(facts, address)) => {
    return { by, from: name ?? hostOf(address), address, isStranger: name === undefined };
  };
  const amount = (count: number, noun: string) => `${count} ${noun}${count === 1 ? "" : "s"}`;
  const when = (atMs: number) => `most recently ${durationText(writtenAtMs - atMs)} ago.`;
  return [
    ...undecryptable.filter(isRecent).map(({ address, isUnencrypted, packets, atMs }): RefusedLink => {
      const link = ends(address);
      const evidence = `${by} could not decrypt ${amount(packets, "packet")} from ${link.from}, ${
        when(atMs)
      }`;
      return { ...link, reason: isUnencrypted ? "plain" : "key", evidence };
    }),
    ...refusals.filter(isRecent).map(({ reason, host, member, count, atMs }) => {
      const link = ends(joinHostPort(host, 0), member || undefined);
      const what = `${amount(count, "message")} ${member === "" ? "sent by" : "about"} ${link.from}`;
      return { ...link, reason, evidence: `${by} refused ${what}, ${when(atMs)}` };
    }),
  ];
}

/**
 * A member that is missing a new key cannot send a report, but its error reply is readable because it uses the old key.
 * HashiCorp's agents send the same error texts.
 */
function errorReplies(facts: ReportIndex): RefusedLink[] {
  return facts.tests.filter(({ tcpError }) => isEncryptionMismatch(tcpError)).map((
    { from, to, tcpError },
  ) => ({
    by: to,
    from,
    address: facts.addressOf(from),
    isStranger: false,
    reason: isEncryptionMissing(tcpError) ? "plain" : "key",
    evidence: `${to} replied to a ping from ${from}: ${tcpError}.`,
  }));
}

/**
 * Finds the member that sent packets from `address`. If all members on that host share one address, the port is
 * ignored, because TCP connections come from random ports. Otherwise, the port must match.
 *
 * A renamed agent is listed under both names, with the same address. In that case, returns the name whose status
 * changed most recently.
 */
function memberAt({ self }: ReportIndex, address: string): string | undefined {
  const onHost = self.members.filter((member) => hostOf(member.address) === hostOf(address));
  const isOneAgent = new Set(onHost.map((member) => member.address)).size === 1;
  const there = isOneAgent ? onHost : onHost.filter((member) => member.address === address);
  return there.sort((a, b) => b.statusAtMs - a.statusAtMs)[0]?.name;
}

/**
 * Determines which hosts differ from the cluster in a setting that must match at both ends of a link.
 * @returns `odd`: the hosts that disagree with several others, or with a host that can reach others. `rival`: the other
 *   host, if the diagnosing agent disagrees with just one and there is no way to tell which is right.
 */
export function findOddEnds(
  facts: ReportIndex,
  links: readonly RefusedLink[],
): { odd: string[]; rival?: string } {
  const good = facts.tests.filter(overAny).map(({ from, to }) => ({ from, to, isOk: true }));
  const failed = links.map(({ by, from }) => ({ from, to: by, isOk: false }));
  const { culprits } = findCulprits([...good, ...failed]);
  if (culprits.size > 0) return { odd: [...culprits.keys()] };
  const connected = new Set([facts.self.name, ...good.flatMap(({ from, to }) => [from, to])]);
  const others = [...new Set(links.flatMap(({ by, from }) => [by, from]))].filter((name) =>
    !connected.has(name)
  );
  const seeksOthers = facts.self.joinFault !== undefined || links.some(({ isStranger }) => !isStranger);
  return good.length === 0 && others.length === 1 && seeksOthers
    ? { odd: [], rival: others[0]! }
    : { odd: others };
}

export function linksOf(name: string, links: readonly RefusedLink[]): RefusedLink[] {
  return links.filter(({ by, from }) => by === name || from === name);
}

export function evidenceOf(links: readonly RefusedLink[]): string[] {
  return links.slice(0, 8).map(({ evidence }) => evidence);
}

export function isLoopbackAddress(address: string): boolean {
  const ip = parseIp(hostOf(address).replace(/^\[|\]$/g, ""));
  return ip !== undefined && isLoopback(ip);
}
