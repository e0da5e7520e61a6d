/**
 * Finds hosts where the local operating system refuses to send packets or open connections. The cause is determined
 * from the errors that connectivity tests returned.
 */
import type { Conclusion } from "../conclusion.ts";
import type { ReportIndex, TestedLink } from "../report_index.ts";
import type { FindingCode } from "../finding.ts";
import { isNetworkUnreachable, isOutOfFileDescriptors } from "../../base/error_kinds.ts";
import { listNames } from "../../base/human_text.ts";

export const FILES_ADVICE =
  "Raise the agent's open file limit (`LimitNOFILE`, `ulimit -n`), and check which files it has open: `ls -l /proc/PID/fd`.";

interface LocalFault {
  readonly code: FindingCode;
  readonly matches: (error: string) => boolean;
  readonly text: (host: string, peers: string) => string;
  readonly advice: string;
}

const FAULTS: readonly LocalFault[] = [
  {
    code: "files-exhausted",
    matches: isOutOfFileDescriptors,
    text: (host) => `The agent on ${host} has no file descriptors left, so it cannot open connections.`,
    advice: FILES_ADVICE,
  },
  {
    code: "route-missing",
    matches: isNetworkUnreachable,
    text: (host, peers) => `${host} has no route to ${peers}: its network is unreachable.`,
    advice:
      "Fix the netmask or the routes on that host: `ip address`, `ip route`. If only one member cannot be reached, first " +
      "check whether that member advertises the right address.",
  },
];

/** A test that failed for a local reason says nothing about the peer, so later rules ignore it. */
export function localFaults(facts: ReportIndex): Conclusion {
  const nowhere = membersWithoutRoute(facts);
  const hosts = FAULTS.flatMap((fault) => {
    const failed = facts.tests.filter(({ to, tcpError }) => fault.matches(tcpError) && !nowhere.has(to));
    return Array.from(Map.groupBy(failed, ({ from }) => from), ([name, tests]) => ({ fault, name, tests }));
  });
  const cutOff = hosts.filter(({ fault, name, tests }) =>
    fault.code === "route-missing" && isMostOf(tests, facts, name)
  );
  return {
    findings: hosts.map(({ fault: { code, text, advice }, name, tests }) => ({
      code,
      severity: "error",
      text: text(facts.describe(name), listNames(tests.map(({ to }) => to))),
      evidence: tests.slice(0, 3).map(({ to, tcpError }) => `${name} pinged ${to}: ${tcpError}.`),
      advice,
      members: [name],
    })),
    explains: { tests: hosts.flatMap(({ tests }) => tests), faultyMembers: cutOff.map(({ name }) => name) },
  };
}

/** If several agents have no route to a member, and none reaches it, then the member's address is wrong. */
function membersWithoutRoute({ tests }: ReportIndex): ReadonlySet<string> {
  const reached = new Set(
    tests.filter(({ udpMs, tcpMs }) => udpMs !== undefined || tcpMs !== undefined).map(({ to }) => to),
  );
  const failed = tests.filter(({ to, tcpError }) => isNetworkUnreachable(tcpError) && !reached.has(to));
  const agents = Map.groupBy(failed, ({ to }) => to);
  return new Set([...agents].filter(([, { length }]) => length > 1).map(([name]) => name));
}

function isMostOf(tests: readonly TestedLink[], facts: ReportIndex, name: string): boolean {
  return tests.length > facts.tests.filter(({ from }) => from === name).length / 2;
}
