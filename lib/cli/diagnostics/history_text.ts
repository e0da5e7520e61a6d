/** Formats the output of `serf history`. */
import type { ClusterHistory } from "../../history/schema.ts";
import { tellHistory } from "../../history/story.ts";
import { listNames } from "../../base/human_text.ts";
import { localTimeText } from "../../support/local_time.ts";
import { type Paint, wrapText } from "../paint.ts";

/** Shorter gaps at the start of a member's history are not reported. */
const TOLERANCE_MS = 60_000;

/** Formats a local date, such as `2026-12-24`. */
const dayText = (ms: number) => localTimeText(ms).slice(0, 10);
/** Formats a local time of day, such as `01:42:10`. */
const clockText = (ms: number) => localTimeText(ms).slice(11, 19);
const dateText = (ms: number) => `${dayText(ms)} ${clockText(ms)}`;

/** The user's request. Times are in milliseconds since the Unix epoch, and `member` is "" for all members. */
export interface HistoryQuestion {
  readonly beginMs: number;
  readonly endMs: number;
  readonly member: string;
}

/** @param width the terminal width, or Infinity to disable wrapping. */
export function historyText(
  history: ClusterHistory,
  question: HistoryQuestion,
  width: number,
  paint: Paint,
): string {
  const { beginMs, endMs, member } = question;
  if (history.isUnknownMember === true) {
    const text = `No such member: '${member}' is not in the member list or the history. ` +
      "Run `serf members` to list the names.";
    return wrapText(text, width) + "\n";
  }
  const sentences = tellHistory(
    history,
    (ms, sinceMs) => dayText(ms) === dayText(sinceMs) ? clockText(ms) : dateText(ms),
  );
  const seers = listNames(history.witnesses.map(({ name }) => name).sort());
  const blocks = [wrapText(`${dateText(beginMs)} to ${dateText(endMs)}, as ${seers} saw it:`, width)];
  for (const [day, ofDay] of Map.groupBy(sentences, ({ atMs }) => dayText(atMs))) {
    const lines = ofDay.flatMap(({ atMs, text, reason, isTrouble }) => {
      const time = clockText(atMs);
      const indent = " ".repeat(time.length + 2);
      const told = wrapText(text, width, indent).slice(time.length);
      const why = reason === undefined ? [] : [paint("dim", wrapText(`Reason: ${reason}.`, width, indent))];
      return [time + (isTrouble ? paint("yellow", told) : told), ...why];
    });
    blocks.push([paint("bold", day), ...lines].join("\n"));
  }
  const begins = history.witnesses.map(({ name, beginMs, clockAheadMs, isCut = false }) => {
    return { name, ms: beginMs - clockAheadMs, isCut };
  }).sort((a, b) => a.ms - b.ms);
  if (sentences.length === 0 && begins[0]!.ms < endMs) blocks.push("Nothing happened.");
  const notes = [...gapNotes(history, begins, question), ...absenceNotes(history, member)];
  return [...blocks, ...notes.map((note) => wrapText(note, width))].join("\n\n") + "\n";
}

/** The time from which a witness's history is complete, according to the responding agent's clock. */
interface Begin {
  readonly name: string;
  readonly ms: number;
  readonly isCut: boolean;
}

/** Lists the witnesses whose history covers only part of the period. @param begins sorted, earliest first. */
function gapNotes(
  { incidents }: ClusterHistory,
  begins: readonly Begin[],
  { beginMs, endMs, member }: HistoryQuestion,
): string[] {
  const notes: string[] = [];
  const first = begins[0]!;
  const cut = begins.filter(({ isCut }) => isCut);
  if (!first.isCut && first.ms > Math.min(beginMs + TOLERANCE_MS, endMs - 1)) {
    notes.push(`These agents remember nothing before ${dateText(first.ms)}.`);
  }
  const isNew = ({ name, ms }: Begin) =>
    incidents.find(({ about }) => about === name)?.kind === "joined" &&
    incidents.some(({ kind, about, atMs }) =>
      kind === "joined" && about === name && atMs >= ms - TOLERANCE_MS
    );
  const late = begins.filter((begin) =>
    !begin.isCut && begin.ms > first.ms + TOLERANCE_MS && (member === "" || member === begin.name) &&
    !isNew(begin)
  );
  if (late.length > 0) {
    const whose = late.length === 1 ? "history" : "histories";
    const when = late.length === 1 ? "only goes back to" : "start later. The shortest only goes back to";
    notes.push(`The ${whose} of ${namesOf(late)} ${when} ${dateText(late.at(-1)!.ms)}.`);
  }
  if (cut.length > 0) {
    const until = dateText(cut.at(-1)!.ms);
    notes.push(
      `The response was too large to include what ${
        namesOf(cut)
      } saw before ${until}. To see it, use -until='${until}'.`,
    );
  }
  return notes;
}

/** Names the members whose histories are missing. */
function absenceNotes({ silent, unasked = 0 }: ClusterHistory, member: string): string[] {
  const notes: string[] = [];
  if (silent.length > 0) {
    const which = silent.length === 1 ? "It is" : "They are";
    notes.push(
      `No history was received from ${
        listNames(silent.toSorted())
      }. ${which} either not responding or running a different program.`,
    );
  }
  if (unasked > 0 && member === "") {
    const who = unasked === 1 ? "One more member was" : `${unasked} more members were`;
    notes.push(`${who} not asked. To see a member's pauses, restarts and failed handlers, use -member.`);
  }
  return notes;
}

function namesOf(begins: readonly Begin[]): string {
  return listNames(begins.map(({ name }) => name).sort());
}
