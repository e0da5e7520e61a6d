/** Finds agents that missed user events, or failed to deliver events to their handlers or RPC clients. */
import type { Finding } from "../finding.ts";
import { LOSS_KINDS, type LossKind, type LossReport, lostText } from "../../report/loss_report.ts";
import type { ReportIndex } from "../report_index.ts";
import { durationText, listNames } from "../../base/human_text.ts";

interface Wording {
  /** @param lost such as `3 user events`. */
  readonly text: (lost: string) => string;
  readonly advice: string;
}

const WORDINGS: Readonly<Record<LossKind, Wording>> = {
  "events-missed": {
    text: (lost) => `has missed ${lost}`,
    advice: "Resend the events, or apply their changes on this host manually. " +
      "`serf history` shows whether the agent was cut off or paused.",
  },
  "runs-dropped": {
    text: (lost) => `has dropped ${lost}`,
    advice: "Do the handler's missed work on this host manually. " +
      "If the handler cannot keep up, make it faster, set its `parallel` option, or send fewer events.",
  },
  "stream-dropped": {
    text: (lost) => `has dropped ${lost} for RPC clients that read too slowly`,
    advice: "To find their addresses, search this agent's log for `Dropping event to ipc.client`. " +
      "Make these clients read continuously, or subscribe to fewer events.",
  },
};

/** Returns one finding per agent and kind of loss. Events that arrived late don't count as lost. */
export function lostEvents(facts: ReportIndex): Finding[] {
  return facts.reports.flatMap(({ name, writtenAtMs, losses = [] }) =>
    LOSS_KINDS.flatMap((kind): Finding[] => {
      const loss = losses.find((each) => each.kind === kind);
      const senders = loss?.senders.filter(({ count }) => count > 0).sort((a, b) => b.count - a.count) ?? [];
      if (loss === undefined || senders.length === 0) return [];
      const { text, advice } = WORDINGS[kind];
      const total = senders.reduce((sum, { count }) => sum + count, 0);
      return [{
        code: kind,
        severity: "warning",
        text: `The agent on ${facts.describe(name)} ${text(lostText(kind, total))}.`,
        evidence: [timeText(loss, writtenAtMs), ...senders.slice(0, 7).map(senderText)],
        advice,
        members: [name],
      }];
    })
  );
}

/** Returns a note about agents that eventually received all the events they missed, but out of order. */
export function lateEvents({ reports }: ReportIndex): string[] {
  const isLate = ({ senders }: LossReport) =>
    senders.some(({ late }) => late > 0) && senders.every(({ count }) => count === 0);
  const names = reports.filter(({ losses = [] }) => losses.some(isLate)).map(({ name }) => name);
  return names.length === 0 ? [] : [`User events arrived late and out of order at ${listNames(names)}.`];
}

function timeText({ beginMs, atMs, reason }: LossReport, nowMs: number): string {
  const [first, last] = [beginMs, atMs].map((ms) => durationText(Math.max(0, nowMs - ms)));
  const when = first === last
    ? `This happened ${last} ago`
    : `This began ${first} ago, and last happened ${last} ago`;
  return reason === "" ? `${when}.` : `${when}: ${reason}.`;
}

function senderText({ name, count }: LossReport["senders"][number]): string {
  return `${count} of the events came from ${name || "other or unknown members"}.`;
}
