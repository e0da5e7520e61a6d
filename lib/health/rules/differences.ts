/** Finds agents whose clock or timings differ from those of the others. */
import type { ReportIndex } from "../report_index.ts";
import type { Finding } from "../finding.ts";
import type { AgentReport } from "../report.ts";
import { durationText, listNames } from "../text.ts";

/** The reports of one diagnosis are written within seconds of each other. A greater difference means a wrong clock. */
const CLOCK_MS_MAX = 60_000;

export function wrongClocks(facts: ReportIndex): Finding[] {
  const known = facts.reports.filter(({ writtenAtMs }) => writtenAtMs > 0);
  const times = known.map(({ writtenAtMs }) => writtenAtMs).sort((a, b) => a - b);
  const rightMs = times[times.length >> 1]!;
  const isRight = ({ writtenAtMs }: AgentReport) => Math.abs(writtenAtMs - rightMs) <= CLOCK_MS_MAX;
  const right = known.filter(isRight);
  const wrong = known.filter((report) => !isRight(report));
  if (wrong.length === 0) return [];
  const advice =
    "Turn on time synchronisation on each host: `timedatectl`. A wrong clock puts wrong times into logs and the history.";
  // Without a majority, nobody knows which clock is right.
  if (right.length <= wrong.length) {
    const names = known.map(({ name }) => name);
    return [{
      code: "clock-wrong",
      severity: "warning",
      text: `The clocks of ${listNames(names)} differ by ${names.length > 2 ? "up to " : ""}${
        durationText(times.at(-1)! - times[0]!)
      }.`,
      evidence: ["No majority of the agents agrees on the time, so it is unclear which clocks are right."],
      advice,
      members: names,
    }];
  }
  const errorMs = ({ writtenAtMs }: AgentReport) => Math.abs(writtenAtMs - rightMs);
  return wrong.sort((a, b) => errorMs(b) - errorMs(a)).map(({ name, writtenAtMs }) => {
    const offsetMs = writtenAtMs - rightMs;
    return {
      code: "clock-wrong",
      severity: "warning",
      text: `The clock of ${facts.describe(name)} is ${durationText(Math.abs(offsetMs))} ${
        offsetMs > 0 ? "ahead" : "behind"
      }.`,
      evidence: [`It was compared with the clocks of ${listNames(right.map((report) => report.name))}.`],
      advice,
      members: [name],
    };
  });
}

/** Finds the agents whose probe timeout differs from that of most others. The profile or `probe_timeout` sets it. */
export function otherTimings(facts: ReportIndex): Finding[] {
  const known = facts.reports.filter(({ probeTimeoutMs }) => probeTimeoutMs > 0);
  const groups = [...Map.groupBy(known, ({ probeTimeoutMs }) => probeTimeoutMs)]
    .sort(([, a], [, b]) => b.length - a.length);
  const [most, ...others] = groups;
  if (most === undefined || others.length === 0) return [];
  const describe = ([timeoutMs, reports]: typeof most) =>
    `The probe timeout is ${durationText(timeoutMs)} on ${listNames(reports.map(({ name }) => name))}.`;
  const isUnclear = others[0]![1].length === most[1].length;
  const names = (isUnclear ? groups : others).flatMap(([, reports]) => reports.map(({ name }) => name));
  return [{
    code: "timings-differ",
    severity: "warning",
    text: isUnclear
      ? `${listNames(names)} do not have the same timings.`
      : `${listNames(names)} ${
        names.length === 1 ? "has" : "have"
      } different timings from the other members.`,
    evidence: groups.slice(0, 8).map(describe),
    advice:
      "Set the same `profile`, `probe_interval` and `probe_timeout` on all members. Otherwise, some agents suspect " +
      "healthy members, and others notice failures late.",
    members: names,
  }];
}
