/** Describes routine changes in the cluster history, such as a member joining, leaving or starting. */
import type { EntryKind } from "../entry.ts";
import { type Incident, isCertain } from "../schema.ts";
import {
  agentsText,
  namesText,
  type Sentence,
  sentenceOf,
  seriesOf,
  subjectOf,
  timesText,
  type TimeText,
  togetherOf,
} from "./sentence.ts";

/** @param names the affected members or agents. */
type Wording = (names: readonly string[], detail: string) => string;

const WORDINGS: Readonly<Partial<Record<EntryKind, Wording>>> = {
  joined: (names) => `${namesText(names)} joined the cluster`,
  moved: (names, address) => `${namesText(names)} moved to ${address}`,
  left: (names) => `${namesText(names)} left the cluster`,
  removed: (names) =>
    `${namesText(names)} ${names.length === 1 ? "was" : "were"} removed from the member list`,
  stopped: (names) => `${agentsText(names)} stopped`,
  started: (names, how) =>
    `${agentsText(names)} started` +
    (how === "" ? "" : ` again after exiting ${how}`),
};

export function tellChanges(incidents: readonly Incident[], timeText: TimeText): Sentence[] {
  const changes = incidents.filter(({ kind }) => Object.hasOwn(WORDINGS, kind));
  const series = seriesOf(changes, (change) => [subjectOf(change), likenessOf(change)]);
  const repeated = series.filter((same) => same.length > 1).map((same) =>
    tell(same, ` This happened${timesText(same, timeText)}.`)
  );
  const single = new Set(series.filter((same) => same.length === 1).flat());
  const groups = togetherOf(changes.filter((change) => single.has(change)), likenessOf);
  return [...repeated, ...groups.map((group) => tell(group, ""))];
}

/** Changes with the same key produce the same sentence, apart from the names. */
function likenessOf(change: Incident): unknown {
  const { kind, detail, seenBy, witnesses } = change;
  return [kind, kind === "joined" ? "" : detail, isCertain(change) || [seenBy.toSorted(), witnesses]];
}

function tell(changes: readonly Incident[], addition: string): Sentence {
  const first = changes[0]!;
  const { kind, detail, seenBy, witnesses } = first;
  const what = WORDINGS[kind]!([...new Set(changes.map(subjectOf))], detail);
  const text = isCertain(first)
    ? what
    : `Only ${namesText(seenBy)} of ${witnesses} members reported that ${what}`;
  return sentenceOf(changes, `${text}.${addition}`, kind === "started" && detail !== "");
}
