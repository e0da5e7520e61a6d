/** Finds members that no agent can reach over either UDP or TCP. */
import { blaming, type Conclusion } from "../conclusion.ts";
import { advise, removalAdvice, terminationAdvice } from "../advice.ts";
import type { Finding } from "../finding.ts";
import type { AgentReport, MemberReport } from "../../report/report.ts";
import type { ReportIndex } from "../report_index.ts";
import { isConnectionRefused, isUnanswered } from "../../base/error_kinds.ts";
import { durationText, listNames, portOf } from "../../base/human_text.ts";
import { overAny, stuckProcess, testEvidence } from "./link_results.ts";

/** In a network partition, the members on the other side are declared failed within this time of each other. */
const TOGETHER_MS = 30_000;

/** Finds members that answered no ping from any agent, over either UDP or TCP. */
export function unreachable(facts: ReportIndex): Conclusion {
  const { self } = facts;
  const tests = facts.unexplainedTests();
  const targets = [...new Set(tests.map(({ to }) => to))];
  const silent = targets.filter((name) => !tests.some((test) => test.to === name && overAny(test)));
  const ended = silent.filter((name) =>
    tests.some((test) => test.to === name && isConnectionRefused(test.tcpError))
  );
  const reached = targets.filter((name) => !silent.includes(name) && name !== self.name);
  // If this host cannot reach anyone, the problem is probably local, so don't blame other members.
  const known = reached.length === 0
    ? []
    : silent.filter((name) => !ended.includes(name) && hasOwnCause(facts, name));
  const lost = silent.filter((name) => !ended.includes(name) && !known.includes(name));
  const findings = [
    ...ended.map((name) => endedProcess(facts, name)),
    ...known.map((name) => lostHost(facts, name)),
  ];
  // This host receives packets, but its own packets don't arrive. The later UDP and TCP rules report that.
  const isMute = lost.length > 1 && reached.length === 0 && facts.heardFrom(self.name)!.length > 0;
  if (lost.length === 0 || isMute) return blaming(findings);
  if (reached.length === 0 && ended.length === 0 && lost.length > 1) {
    return { findings: [isolated(facts, lost)], explains: { faultyMembers: [self.name, ...lost] } };
  }
  if (lost.length > 1 && haveFailedTogether(facts, lost)) {
    return blaming([...findings, partition(facts, lost, [self.name, ...reached])]);
  }
  return blaming([...findings, ...lost.map((name) => lostHost(facts, name))]);
}

/** True if the host accepted connections or its own pings arrive, which rules out a network partition. */
function hasOwnCause(facts: ReportIndex, name: string): boolean {
  return facts.hearersOf(name).length > 0 ||
    facts.tests.some((test) => test.to === name && isUnanswered(test.tcpError));
}

/** A network partition makes all members behind it fail at once. Failures at different times have different causes. */
function haveFailedTogether(facts: ReportIndex, names: readonly string[]): boolean {
  const times = names.map((name) => facts.member(name)!).filter(({ status }) => status === "failed")
    .map(({ statusAtMs }) => statusAtMs);
  return times.length < names.length || Math.max(...times) - Math.min(...times) <= TOGETHER_MS;
}

function endedProcess(facts: ReportIndex, name: string): Finding {
  const host = facts.describe(name);
  const evidence = [...statusEvidence(facts, name), ...testEvidence(facts, name)];
  if (facts.reportOf(name) !== undefined) {
    return {
      code: "address-unreachable",
      severity: "error",
      text: `The agent on ${host} is running, but connections to that address are refused.`,
      evidence,
      advice:
        "Check that its `bind` and `advertise` options are consistent, that no other host has its IP address, and that no firewall rejects packets to it.",
      members: [name],
    };
  }
  const finding = { code: "process-ended", severity: "error", members: [name] } as const;
  const hearers = facts.hearersOf(name);
  if (hearers.length === 0) {
    const text =
      `The agent on ${host} is not running, or is not listening there: its host refuses connections.`;
    return {
      ...finding,
      text,
      evidence,
      advice:
        `Start the agent. If it is already running, check its 'bind' option and whether a firewall is blocking its port. ${
          removalAdvice(name)
        }`,
    };
  }
  // These may have been the agent's last pings. If it is still running, something else refuses the connections.
  return {
    ...finding,
    text:
      `The agent on ${host} may not be running: connections to its address are refused, although its pings have arrived.`,
    evidence: [`${listNames(hearers)} received pings from ${name}.`, ...evidence],
    advice:
      "If it is running, check whether another host has its IP address, or a firewall rejects packets to it. " +
      `Otherwise, start it. ${removalAdvice(name)}`,
  };
}

function isolated(facts: ReportIndex, lost: readonly string[]): Finding {
  return {
    code: "isolated",
    severity: "error",
    text: `${facts.describe(facts.self.name)} cannot reach any of the ${lost.length} other known members.`,
    evidence: lost.slice(0, 3).flatMap((name) => testEvidence(facts, name)),
    advice:
      advise`Check this host's network, and that UDP and TCP port ${
        portOf(facts.self.address)
      } are open in both directions.` + adviceIfFailed(facts, lost),
    members: [facts.self.name],
  };
}

function partition(facts: ReportIndex, lost: readonly string[], reached: readonly string[]): Finding {
  return {
    code: "partition",
    severity: "error",
    text: `${listNames(reached)} cannot reach ${
      listNames(lost)
    }: the network is partitioned, or these hosts are down.`,
    evidence: lost.slice(0, 8).flatMap((name) => statusEvidence(facts, name)),
    advice:
      "Check the network between the two groups. Run `serf doctor` on a member of the other group too." +
      adviceIfFailed(facts, lost),
    members: lost,
  };
}

function lostHost(facts: ReportIndex, name: string): Finding {
  const hearers = facts.hearersOf(name);
  const evidence = [...statusEvidence(facts, name), ...testEvidence(facts, name)];
  const host = facts.describe(name);
  const port = portOf(facts.addressOf(name));
  // A host that accepts connections receives packets, so its firewall is not the cause.
  const isStuck = facts.tests.some((test) => test.to === name && isUnanswered(test.tcpError));
  if (hearers.length > 0 && !isStuck) {
    return {
      code: "inbound-blocked",
      severity: "error",
      text: `${host} receives nothing on port ${port} over either UDP or TCP, but its own packets arrive.`,
      evidence: [`${listNames(hearers)} received pings from ${name}.`, ...evidence],
      advice: advise`Open port ${port} for inbound UDP and TCP in the firewall on ${name}.`,
      members: [name],
    };
  }
  if (isStuck) return stuckProcess(facts, name, evidence);
  return {
    code: "host-unreachable",
    severity: "error",
    text: `${host} cannot be reached over either UDP or TCP.`,
    evidence,
    advice:
      advise`Check that the host is up, that it has this address and the right netmask, and that UDP and TCP port ${port} are open.` +
      adviceIfFailed(facts, [name]),
    members: [name],
  };
}

/** Pings cannot tell a terminated host from a partition. @returns "", or sentences that begin with a space. */
export function adviceIfFailed(facts: ReportIndex, names: readonly string[]): string {
  const failed = names.filter((name) => facts.member(name)?.status === "failed");
  return failed.length === 0 ? "" : ` ${terminationAdvice(failed)}`;
}

function statusEvidence(facts: ReportIndex, name: string): string[] {
  const member = facts.member(name);
  if (member === undefined || member.status === "alive" || member.statusAtMs === 0) return [];
  const ago = durationText(facts.self.writtenAtMs - member.statusAtMs);
  return [`The status of ${name} changed to ${member.status} ${ago} ago.`];
}

/** Reports the members that an agent lists as failed. Used when the diagnosis cannot run tests to find the cause. */
export function failedMembers({ members }: AgentReport): Finding[] {
  return members.filter(({ status }) => status === "failed").map(failedMember);
}

/** Reports the failed members that only other agents list. Their doctors can test the links to find the cause. */
export function failedElsewhere({ failedElsewhere = [], writtenAtMs }: AgentReport): Finding[] {
  return failedElsewhere.map((member) => ({
    ...failedMember(member),
    evidence: [
      `${member.reason}.`,
      `It failed ${
        durationText(writtenAtMs - member.statusAtMs)
      } ago. For the cause, run 'serf doctor' on the member that lists it.`,
    ],
  }));
}

function failedMember({ name, address }: MemberReport): Finding {
  return {
    code: "member-failed",
    severity: "error",
    text: `${name} (${address}) has failed: it is not answering pings.`,
    evidence: [],
    advice: advise`Check that its agent is running, and that UDP and TCP port ${portOf(address)} are open. ` +
      removalAdvice(name, "it"),
    members: [name],
  };
}
