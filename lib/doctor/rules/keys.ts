/** Finds hosts whose encryption key is wrong or missing, and hosts that missed a key rotation. */
import type { Conclusion } from "../conclusion.ts";
import { advise } from "../advice.ts";
import { findDifference } from "../difference.ts";
import type { Finding } from "../finding.ts";
import { evidenceOf, findOddEnds, linksOf, type RefusedLink, refusedLinks } from "../refusals.ts";
import type { ReportIndex } from "../report_index.ts";
import { listNames } from "../../base/human_text.ts";

export function wrongKeys(facts: ReportIndex): Conclusion {
  const links = refusedLinks(facts, "key", "plain");
  const { odd, rival } = findOddEnds(facts, links);
  if (rival !== undefined) {
    const both = [facts.self.name, rival];
    const keyless = both.find((name) => sendsPlain(facts, name, links));
    const finding = keyless === undefined ? twoKeys(facts, rival, links) : keyFault(facts, keyless, links);
    return { findings: [finding], explains: { faultyMembers: both } };
  }
  const findings = odd.map((name) => {
    const own = linksOf(name, links);
    return facts.member(name) === undefined ? foreignSender(name, own) : keyFault(facts, name, own);
  });
  return { findings, explains: { faultyMembers: odd } };
}

function hasNoKey(facts: ReportIndex, name: string): boolean {
  return facts.reportOf(name)?.keys.length === 0;
}

function sendsPlain(facts: ReportIndex, name: string, links: readonly RefusedLink[]): boolean {
  return hasNoKey(facts, name) || links.some(({ reason, from }) => reason === "plain" && from === name);
}

function keyFault(facts: ReportIndex, name: string, links: readonly RefusedLink[]): Finding {
  const host = facts.describe(name);
  const holder = facts.reports.find((report) => report.name !== name)?.name ?? "another member";
  const advice = advise`Copy the keyring file, or the value of encrypt_key, from ${holder} to that host, ` +
    "and restart its agent. `serf keys` cannot reach it.";
  const finding = { severity: "error", evidence: evidenceOf(links), advice, members: [name] } as const;
  if (hasNoKey(facts, name)) {
    const text = `${host} has no encryption key: it sends unencrypted packets to an encrypted cluster.`;
    return { code: "key-missing", text, ...finding };
  }
  if (sendsPlain(facts, name, links)) {
    return {
      code: "key-missing",
      text:
        `${host} sends unencrypted packets to an encrypted cluster: it has no key, or encrypt_verify_outgoing is false.`,
      ...finding,
      advice: `${advice} If it already has the key, remove \`encrypt_verify_outgoing\` there, and reload.`,
    };
  }
  if (links.every(({ by, from }) => sendsPlain(facts, by === name ? from : by, links))) {
    return {
      code: "key-wrong",
      text: `${host} encrypts its packets, but the other members do not.`,
      ...finding,
      advice:
        "Remove the key from that host, and restart its agent. To encrypt a running cluster, begin with " +
        "`encrypt_verify_incoming` and `encrypt_verify_outgoing` set to false.",
    };
  }
  return {
    code: "key-wrong",
    text: `${host} has a different encryption key from the other members.`,
    ...finding,
  };
}

function twoKeys(facts: ReportIndex, rival: string, links: readonly RefusedLink[]): Finding {
  const { name } = facts.self;
  return {
    code: "key-wrong",
    severity: "error",
    text: `${facts.describe(name)} and ${
      facts.describe(rival)
    } have different encryption keys. Either one could be wrong.`,
    evidence: evidenceOf(links),
    advice:
      "Copy the cluster's keyring file, or the value of encrypt_key, to the host that lacks it, and restart its agent.",
    members: [name, rival],
  };
}

/** Reports a sender that is not a member. It may be a new host trying to join, or an unrelated host. */
function foreignSender(host: string, links: readonly RefusedLink[]): Finding {
  return {
    code: "key-wrong",
    severity: "warning",
    text: `${host} is not a member, and sends packets that members cannot decrypt.`,
    evidence: evidenceOf(links),
    advice:
      "If this host belongs to the cluster, give its agent the cluster's key. If not, block it in the firewall.",
    members: [links[0]!.address],
  };
}

/** Finds agents that can still communicate, but would be cut off by the next step of a key rotation. */
export function differentKeyrings({ reports }: ReportIndex): Finding[] {
  const keyringText = ([primary, ...others]: readonly string[]) =>
    listNames([`${primary} (primary)`, ...others.sort()]);
  const difference = findDifference(
    reports.filter(({ keys }) => keys.length > 0),
    ({ keys }) => keyringText(keys),
  );
  if (difference === undefined) return [];
  const { groups, hasMajority, members } = difference;
  return [{
    code: "keys-differ",
    severity: "warning",
    text: `The keys of ${listNames(members)} differ${
      hasMajority ? " from those of the other members" : ""
    }: a key change did not reach every member.`,
    evidence: groups.slice(0, 8).map(({ value, names }) => `Fingerprints on ${listNames(names)}: ${value}.`),
    advice:
      "Repeat the last `serf keys -install`, `-use` or `-remove` before you continue the key rotation. `serf keys -list` shows how many members have each key.",
    members,
  }];
}
