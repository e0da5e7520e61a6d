/**
 * Reports hosts that an agent deliberately rejected. These rules run early because they know the exact cause, whereas
 * later rules have to guess from lost pings.
 */
import { blaming, type Conclusion } from "../conclusion.ts";
import { advise } from "../advice.ts";
import type { Finding, Remark } from "../finding.ts";
import {
  evidenceOf,
  findOddEnds,
  isLoopbackAddress,
  linksOf,
  type RefusedLink,
  refusedLinks,
} from "../refusals.ts";
import type { ReportIndex, TestedLink } from "../report_index.ts";
import { hostOf, listNames } from "../../base/human_text.ts";
import { overTcp, overUdp, testEvidence } from "./link_results.ts";

export function wrongLabels(facts: ReportIndex): Conclusion {
  const links = refusedLinks(facts, "label");
  const { odd, rival } = findOddEnds(facts, links);
  const finding = (members: readonly string[], text: string): Finding => {
    const advice = "Set the same `label` on all members, and restart the agents on which you change it.";
    return {
      code: "label-wrong",
      severity: "error",
      text,
      evidence: evidenceOf(linksOf(members[0]!, links)),
      advice,
      members,
    };
  };
  if (rival !== undefined) {
    const both = [facts.self.name, rival];
    const hosts = listNames(both.map((name) => facts.describe(name)));
    return blaming([finding(both, `${hosts} have different labels. Either one could be wrong.`)]);
  }
  const findings = odd.filter((name) => facts.member(name) !== undefined)
    .map((name) => finding([name], `${facts.describe(name)} has a different label from the other members.`));
  return blaming(findings);
}

const EXCLUSIONS = {
  network: {
    cause: "because of allowed_networks",
    advice:
      "Add the refused addresses to `allowed_networks`, and reload. If a refused host uses the wrong address, correct its `bind` or `advertise`. If it does not belong in the cluster, stop its agent.",
  },
  version: {
    cause: "because their protocol versions are incompatible",
    advice: "Remove `protocol` from the configuration of these hosts, or upgrade the oldest agent.",
  },
} as const;

/** Agents that refuse the same members share a finding. It blames the smaller side, or both sides in a tie. */
export function excludedMembers(facts: ReportIndex): Conclusion {
  const findings = (["network", "version"] as const).flatMap((reason) => {
    const links = refusedLinks(facts, reason).filter((link) => isWanted(facts, link));
    const namesOf = (some: readonly RefusedLink[], end: "by" | "from") =>
      [...new Set(some.map((link) => link[end]))].sort();
    const refusedBy = Map.groupBy(links, ({ by }) => by);
    const groups = Map.groupBy(links, ({ by }) => namesOf(refusedBy.get(by)!, "from").join());
    return Array.from(groups.values(), (same): Finding => {
      const refusing = namesOf(same, "by");
      const refused = namesOf(same, "from");
      const hosts = refused.map((name) =>
        `${name} (${hostOf(same.find(({ from }) => from === name)!.address)})`
      );
      const smallest = Math.min(refusing.length, refused.length);
      const members = [refused, refusing].filter(({ length }) => length === smallest).flat();
      return {
        code: "member-refused",
        severity: "error",
        text: `${listNames(refusing)} ${refusing.length === 1 ? "refuses" : "refuse"} ${listNames(hosts)} ${
          EXCLUSIONS[reason].cause
        }.`,
        evidence: evidenceOf(same),
        advice: EXCLUSIONS[reason].advice,
        members,
      };
    });
  });
  return blaming(findings);
}

/** False for a stranger, and for a member that was removed. */
function isWanted(facts: ReportIndex, { from, isStranger }: RefusedLink): boolean {
  return !isStranger && facts.member(from)?.status !== "left";
}

/**
 * Only a remark, because labels and `allowed_networks` are meant to refuse strangers. Still, a stranger may be a new
 * host that is trying to join.
 */
export function refusedStrangers(facts: ReportIndex): Remark[] {
  const { faultyMembers } = facts.explained;
  const links = refusedLinks(facts, "label", "network").filter((link) =>
    !isWanted(facts, link) && !faultyMembers.has(link.by) && !faultyMembers.has(link.from)
  );
  return Array.from(Map.groupBy(links, ({ reason }) => reason), ([reason, same]) => {
    const members = [...new Set(same.map(({ from }) => from))].sort();
    const option = reason === "label" ? "label" : "allowed_networks";
    const text = `Messages from ${
      listNames(members)
    } are refused because of the ${option} option. Fix it if these hosts belong to this cluster.`;
    return { code: "host-refused", text, members };
  });
}

/** Finds members that advertise a loopback address in a cluster of several hosts. */
export function loopbackMembers(facts: ReportIndex): Conclusion {
  const refused = refusedLinks(facts, "loopback");
  const isLocal = (name: string) => isLoopbackAddress(facts.addressOf(name));
  // There may be no refusal to go by: HashiCorp's agents accept a member with a loopback address,
  // and the member itself refuses nothing.
  const across = facts.tests.filter(({ from, to }) => isLocal(from) !== isLocal(to));
  const testsOf = Map.groupBy(across, ({ from, to }) => isLocal(from) ? from : to);
  const cutOff = [...testsOf].filter(([, tests]) =>
    !tests.some(overUdp) && tests.some((test) => showsOtherHost(facts, test))
  );
  // Agents that refused the new address can still reach the member at its old one.
  const moved = across.filter(({ to, address }) => isLocal(to) && !isLoopbackAddress(address));
  const names = new Set([
    ...moved.map(({ to }) => to),
    ...refused.map(({ from }) => from),
    ...cutOff.map(([name]) => name),
  ]);
  const findings = Array.from(names, (name): Finding => {
    const links = refused.filter(({ from }) => from === name);
    return {
      code: "address-unreachable",
      severity: "error",
      text: `${name} advertises the loopback address ${
        hostOf(links[0]?.address ?? facts.addressOf(name))
      }, which no other host can reach.`,
      evidence: links.length > 0 ? evidenceOf(links) : testEvidence(facts, testsOf.get(name)![0]!.to),
      advice:
        advise`Remove that address from \`bind\` and \`advertise\` on ${name}, and the loopback device from \`interface\`. Then restart its agent.`,
      members: [name],
    };
  });
  return blaming(findings);
}

/**
 * Agents on the same host can mix loopback and other addresses, so a test between them may fail simply because one has
 * exited. That is ruled out if TCP works, or if a different agent answered at the loopback address.
 */
function showsOtherHost(facts: ReportIndex, test: TestedLink): boolean {
  return overTcp(test) || Object.hasOwn(facts.facts.answeredBy, test.to);
}
