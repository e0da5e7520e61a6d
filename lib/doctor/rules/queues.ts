/** Finds long message queues, and members that send too many events or queries. */
import { advise } from "../advice.ts";
import type { Finding } from "../finding.ts";
import type { AgentReport } from "../../report/report.ts";
import type { ReportIndex } from "../report_index.ts";
import { listNames } from "../../base/human_text.ts";
import type { Storm } from "../../report/traffic.ts";

/** A queue with this many messages is a problem. A healthy queue is empty within seconds. */
const QUEUE_LENGTH_MAX = 1_000;

/**
 * Finds long message queues. Messages spread to all members, so the same queue is usually long on many members. One
 * finding lists all of them.
 */
export function queues(facts: ReportIndex): Finding[] {
  const kinds = new Set(facts.reports.flatMap(({ queues }) => Object.keys(queues)));
  return [...kinds].flatMap((kind) => {
    const long = withLongQueue(facts, kind);
    const storm = stormOf(facts, kind);
    if (long.length === 0) return [];
    const names = long.map(({ name }) => name);
    return [{
      code: "queue-long",
      severity: "warning",
      text: `Up to ${long[0]!.queues[kind]} messages about ${kind} are queued on ${listNames(names)}: ` +
        `they are being sent faster than gossip can spread them.${
          storm === undefined ? "" : ` ${stormText(storm)}`
        }`,
      evidence: storm?.senders.slice(1).map((sender) => sentText(sender)) ?? [],
      advice: adviceFor(kind, storm?.senders[0]?.name ?? ""),
      members: names,
    }];
  });
}

/** Returns a note for each storm that has not filled a queue. It may be intentional, or it may be a runaway script. */
export function quietStorms(facts: ReportIndex): string[] {
  return ["events", "queries"].flatMap((kind) => {
    const storm = stormOf(facts, kind);
    return storm === undefined || withLongQueue(facts, kind).length > 0
      ? []
      : `${stormText(storm)} Check whether this is intended.`;
  });
}

/** Returns the reports in which this queue is long, longest first. */
function withLongQueue({ reports }: ReportIndex, kind: string): AgentReport[] {
  const lengthOf = ({ queues }: AgentReport) => queues[kind] ?? 0;
  return reports.filter((report) => lengthOf(report) >= QUEUE_LENGTH_MAX).sort((a, b) =>
    lengthOf(b) - lengthOf(a)
  );
}

/** Returns the storm as reported by the agent that received the most messages of this kind. */
function stormOf({ reports }: ReportIndex, kind: string): Storm | undefined {
  return reports.flatMap(({ storms = [] }) => storms).filter((storm) => storm.kind === kind)
    .sort((a, b) => b.count - a.count)[0];
}

function stormText({ kind, count, senders: [top] }: Storm): string {
  return `At least ${count} ${kind} were sent in the last two minutes.${
    top === undefined ? "" : ` ${sentText(top)}`
  }`;
}

function sentText({ name, count, example }: Storm["senders"][number]): string {
  return `${name || "Unidentified members"} sent ${count} of them, such as "${example}".`;
}

/** @param sender "" if it is unknown. */
function adviceFor(kind: string, sender: string): string {
  if (kind === "members") {
    return "Many members are changing state at once. Look for members that keep failing and returning.";
  }
  if (sender === "") return advise`Send fewer ${kind}.`;
  return advise`Find the program or the event handler on ${sender} that sends these ${kind}, and slow it down.`;
}
