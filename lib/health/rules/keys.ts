/** Finds hosts with a wrong encryption key, or without one. */
import { advise } from "../advice.ts";
import type { ReportIndex } from "../report_index.ts";
import { findCulprits, type LinkState } from "../culprits.ts";
import type { Finding } from "../finding.ts";
import type { UndecryptableSender } from "../report.ts";
import { durationText, hostOf, listNames } from "../text.ts";

/**
 * The maximum age of the undecryptable packets that this rule uses. The sender of an older packet may have the right
 * key now. A host that still has a wrong key usually sends new packets every 30 s, because it tries to join.
 */
const RECENT_MS = 90_000;

/** Packets from one sender that the member `by` could not decrypt. */
interface Refusal extends UndecryptableSender {
  readonly by: string;
  /** The name of the member that sent the packets; the source address if the member is unknown. */
  readonly from: string;
  readonly agoMs: number;
}

export function wrongKeys(facts: ReportIndex): Finding[] {
  const refusals = refusalsOf(facts);
  if (refusals.length === 0) return [];
  // Members that answer each other have the same key.
  const good: LinkState[] = facts.tests.filter(({ udpMs, tcpMs }) =>
    udpMs !== undefined || tcpMs !== undefined
  )
    .map(({ from, to }) => ({ from, to, isOk: true }));
  const failed = refusals.map(({ by, from }): LinkState => ({ from, to: by, isOk: false }));
  const { culprits, rest } = findCulprits([...good, ...failed]);
  const hasRightKey = new Set(good.flatMap(({ from, to }) => [from, to]));
  const others = rest.map(({ from }) => from).filter((name) => !hasRightKey.has(name));
  const names = culprits.size > 0 ? [...culprits.keys()] : [...new Set(others)];
  return names.map((name) => {
    facts.skippedMembers.add(name);
    return describeKeyFault(facts, name, refusals.filter(({ by, from }) => by === name || from === name));
  });
}

function refusalsOf(facts: ReportIndex): Refusal[] {
  return facts.reports.flatMap((report) =>
    report.undecryptable.map((sender) => ({
      ...sender,
      by: report.name,
      from: memberAt(facts, sender.address) ?? sender.address,
      agoMs: report.writtenAtMs - sender.atMs,
    }))
  ).filter(({ agoMs, by, from }) => agoMs <= RECENT_MS && by !== from);
}

/**
 * Finds the member that sent packets from `address`. If all members on this host have the same address, the port is
 * ignored, because TCP connections come from random ports. Otherwise the port decides.
 *
 * An agent that has changed its name is listed under both names, with the same address. In that case, the name whose
 * status has changed last is returned.
 */
function memberAt({ self }: ReportIndex, address: string): string | undefined {
  const onHost = self.members.filter((member) => hostOf(member.address) === hostOf(address));
  const isOneAgent = new Set(onHost.map((member) => member.address)).size === 1;
  const there = isOneAgent ? onHost : onHost.filter((member) => member.address === address);
  return there.sort((a, b) => b.statusAtMs - a.statusAtMs)[0]?.name;
}

function describeKeyFault(facts: ReportIndex, name: string, refusals: readonly Refusal[]): Finding {
  const evidence = refusals.slice(0, 8).map(({ by, from, packets, agoMs }) =>
    `${by} could not decrypt ${packets} ${packets === 1 ? "packet" : "packets"} from ${from}, most recently ${
      durationText(agoMs)
    } ago.`
  );
  if (facts.member(name) === undefined) return describeForeignSender(name, evidence);
  const hasNoKey = facts.reportOf(name)?.keys.length === 0;
  const isUnencrypted = hasNoKey ||
    refusals.some((refusal) => refusal.isUnencrypted && refusal.from === name);
  const host = facts.describe(name);
  return {
    code: isUnencrypted ? "key-missing" : "key-wrong",
    severity: "error",
    text: hasNoKey
      ? `${host} has no encryption key: it sends unencrypted packets to an encrypted cluster.`
      : isUnencrypted
      ? `${host} sends unencrypted packets to an encrypted cluster: it has no key, or encrypt_verify_outgoing is false.`
      : `${host} has a different encryption key from the other members.`,
    evidence,
    advice:
      advise`Copy the keyring file, or the value of encrypt_key, from ${
        goodKeyHolders(facts, name)
      } to that host, ` +
      "and restart its agent. `serf keys` cannot reach it." +
      (isUnencrypted && !hasNoKey
        ? " If it has the key, remove `encrypt_verify_outgoing` there, and reload."
        : ""),
    members: [name],
  };
}

/** Reports a sender that is not a member. It can be a new host of the cluster, or a host that does not belong to it. */
function describeForeignSender(address: string, evidence: readonly string[]): Finding {
  return {
    code: "key-wrong",
    severity: "warning",
    text: `${address} is not a member, and sends packets that members cannot decrypt.`,
    evidence,
    advice:
      "If this host belongs to the cluster, give its agent the cluster's key. If not, block it in the firewall.",
    members: [address],
  };
}

function goodKeyHolders(facts: ReportIndex, name: string): string {
  const others = facts.reports.map((report) => report.name).filter((other) => other !== name);
  return others.length === 0 ? "another member" : listNames(others.slice(0, 1));
}
