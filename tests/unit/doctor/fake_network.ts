/** Facts of a diagnosis in a small network, derived from what each pair of hosts can send to each other. */
import type { Facts } from "../../../lib/doctor/finding.ts";
import type { AgentReport, LinkTest, MemberReport } from "../../../lib/report/report.ts";
import { addressOf, fakeCheck, fakeMemberReport, fakeReport, NOW_MS } from "../../support/fakes/reports.ts";

const SIZES = [100, 576, 1000, 1200, 1300, 1400];
const TIMEOUT = "dial tcp: i/o timeout";

/** The faults of a simulated network. By default, there are none. */
export interface Faults {
  /** The maximum size of a UDP payload that arrives, in bytes; 0 if none arrives. */
  readonly udp?: (from: string, to: string) => number;
  /** The error of a connection; "" if it succeeds. */
  readonly tcp?: (from: string, to: string) => string;
  /** Members with agents that send no reports, like HashiCorp's agents. */
  readonly silent?: readonly string[];
  readonly reports?: Readonly<Record<string, Partial<AgentReport>>>;
  readonly members?: Readonly<Record<string, Partial<MemberReport>>>;
  readonly answeredBy?: Readonly<Record<string, string>>;
}

/** @param names one letter each. @param self the member that runs the diagnosis. */
export function factsOf(names: string, self: string, faults: Faults): Facts {
  const { udp = () => 1_400, tcp = () => "", silent = [], reports = {}, members = {} } = faults;
  const check = (from: string, to: string): LinkTest => {
    const passes = udp(to, from) > 0 ? udp(from, to) : 0;
    const tcpError = tcp(from, to);
    const { udpMs, tcpMs, ...rest } = fakeCheck(to);
    return {
      ...rest,
      ...(passes > 0 && { udpMs: udpMs! }),
      udpBytes: Math.max(0, ...SIZES.filter((size) => size <= passes)),
      ...(tcpError === "" && { tcpMs: tcpMs! }),
      tcpError,
    };
  };
  const report = (name: string) =>
    fakeReport(name, {
      aliveCount: names.length,
      members: [...names].map((other) =>
        fakeMemberReport(other, {
          heardAtMs: other !== name && udp(other, name) > 0 ? NOW_MS - 500 : 0,
          ...members[other],
        })
      ),
      checks: [...names].filter((other) => other !== name).map((other) => check(name, other)),
      ...reports[name],
    });
  const reporting = [...names].filter((name) =>
    name !== self && !silent.includes(name) && tcp(self, name) === ""
  );
  return { self: report(self), others: reporting.map(report), answeredBy: faults.answeredBy ?? {} };
}

/** Connections to `name` fail (`in`), connections from `name` fail (`out`), or both. */
export function noTcp(name: string, direction: "in" | "out" | "both"): NonNullable<Faults["tcp"]> {
  return (from, to) =>
    direction !== "out" && to === name || direction !== "in" && from === name ? TIMEOUT : "";
}

/** Like {@linkcode noTcp}, for UDP packets. */
export function noUdp(name: string, direction: "in" | "out" | "both"): NonNullable<Faults["udp"]> {
  return (from, to) => direction !== "out" && to === name || direction !== "in" && from === name ? 0 : 1_400;
}

export { addressOf, NOW_MS, TIMEOUT };
