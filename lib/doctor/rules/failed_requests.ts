/** Finds members that answer pings over TCP, but do not send a status report when asked. */
import { advise, removalAdvice } from "../advice.ts";
import { blaming, type Conclusion, membersOf } from "../conclusion.ts";
import type { Finding } from "../finding.ts";
import { linksWith } from "../pinged_links.ts";
import { hasResent, isFaulty, type ReportIndex, type TestedLink } from "../report_index.ts";
import { isConnectionRefused, isReadTimeout } from "../../base/error_kinds.ts";
import { listNames } from "../../base/human_text.ts";
import { answersLate } from "./late_answers.ts";
import { overTcp } from "./link_results.ts";

/** A report counts as failing after this many requests in a row have timed out. */
export const TIMEOUTS_MIN = 3;

/** The members that this agent reached over TCP but whose report requests failed, each with its test and errors. */
function failedRequests(facts: ReportIndex): { test: TestedLink; errors: readonly string[] }[] {
  const errorsOf = new Map(Object.entries(facts.facts.failedRequests ?? {}));
  return facts.unexplainedTests().filter((test) => test.from === facts.self.name && overTcp(test)).flatMap(
    (test) => {
      const errors = errorsOf.get(test.to);
      return errors === undefined ? [] : { test, errors };
    },
  );
}

/**
 * Finds agents that exited during the diagnosis. They have a mix of passed and failed tests, which later rules would
 * mistake for broken links. A member that left the cluster in the meantime is not reported.
 */
export function endedMeanwhile(facts: ReportIndex): Conclusion {
  const left = facts.self.members.filter(({ status }) => status === "left").map(({ name }) => name);
  const ended = failedRequests(facts).filter(({ test, errors }) =>
    !left.includes(test.to) && isConnectionRefused(errors.at(-1) ?? "")
  );
  const findings = ended.map(({ test: { from, to }, errors }): Finding => ({
    code: "process-ended",
    severity: "error",
    text: `The agent on ${
      facts.describe(to)
    } exited during this diagnosis: its host now refuses connections.`,
    evidence: [`It answered ${from} at first. The last request for its report failed: ${errors.at(-1)}.`],
    advice: `Start the agent, or wait for its service manager to restart it. Check its log for the reason. ${
      removalAdvice(to)
    }`,
    members: [to],
  }));
  return { findings, explains: { faultyMembers: [...left, ...membersOf(findings)] } };
}

/** Finds links where pings get through but reports don't. In a diagnosis, only reports use full-size TCP packets. */
export function failingReports(facts: ReportIndex): Conclusion {
  const { self } = facts;
  // Packet loss or a busy process can also cause timeouts.
  const isSound = (test: TestedLink) =>
    !isFaulty(test) && !hasResent(test) && !answersLate(facts, test.to) &&
    linksWith(linksWith(facts.pingedLinks, test.from), test.to).every(({ lost }) => lost.length === 0);
  const names = failedRequests(facts).filter(({ test, errors }) =>
    errors.length >= TIMEOUTS_MIN && errors.every(isReadTimeout) && isSound(test)
  ).map(({ test }) => test.to).sort();
  // If no report at all arrives, the cause is probably the path to this host.
  if (names.length > 1 && facts.reports.length === 1) {
    const text = `Reports from ${listNames(names)} do not reach ${
      facts.describe(self.name)
    }, although pings get through.`;
    return blaming([reportFinding(self.name, text)]);
  }
  return blaming(
    names.map((name) =>
      reportFinding(name, `${facts.describe(name)} answers pings, but its report does not arrive.`)
    ),
  );
}

function reportFinding(name: string, text: string): Finding {
  return {
    code: "report-failed",
    severity: "warning",
    text: `${text} Large TCP packets are probably being dropped.`,
    evidence: [`At least ${TIMEOUTS_MIN} requests in a row connected but then timed out.`],
    advice: advise`Set the MTU on ${name} to match the network, and allow ICMP through the firewall. ` +
      "Other services on this path probably hang too, and `packet_size` will not help them.",
    members: [name],
  };
}
