/** Describes the user events in the cluster history. */
import { OTHER_NAMES } from "../entry.ts";
import { isEvent } from "../event_share.ts";
import type { Incident } from "../schema.ts";
import {
  countOf,
  lastTimeText,
  type Sentence,
  sentenceOf,
  seriesOf,
  timesText,
  type TimeText,
} from "./sentence.ts";

/**
 * Only the most recently used event names get their own sentences, so that user events don't drown out other incidents.
 */
const NAMES_MAX = 12;

export function tellEvents(incidents: readonly Incident[], timeText: TimeText): Sentence[] {
  const events = incidents.filter(isEvent);
  const named = events.filter(({ detail }) => detail !== OTHER_NAMES);
  const names = new Set([...new Set(named.map(({ about }) => about).reverse())].slice(0, NAMES_MAX));
  const isShown = ({ about, detail }: Incident) => detail !== OTHER_NAMES && names.has(about);
  const sentences = seriesOf(events.filter(isShown), ({ about }) => about).map((same) =>
    sentenceOf(same, `The user event \`${same[0]!.about}\` arrived${timesText(same, timeText)}.`, false)
  );
  const others = events.filter((event) => !isShown(event));
  const count = countOf(others);
  if (count === 0) return sentences;
  const text = count === 1
    ? "One more user event arrived. Its name is not shown."
    : `${count} more user events arrived ${lastTimeText(others, timeText)}. Their names are not shown.`;
  return [...sentences, sentenceOf(others, text, false)];
}
