/** Describes when the cluster was partitioned, and which members were on each side. */
import { durationText, listNames } from "../../base/human_text.ts";
import type { Split } from "../schema.ts";
import { lastTimeText, type Sentence, seriesOf, type TimeText } from "./sentence.ts";

export function tellSplits(splits: readonly Split[], timeText: TimeText): Sentence[] {
  const spans = splits.map((split) => ({ ...split, lastMs: split.endMs ?? split.atMs }));
  return seriesOf(spans, ({ sides, endMs }) => [loneMember(sides) ?? sides, endMs === undefined]).map(
    (same) => {
      const { atMs, endMs, sides } = same[0]!;
      const lone = loneMember(sides);
      const longest = durationText(Math.max(...same.map(({ atMs, lastMs }) => lastMs - atMs)));
      const time = endMs === undefined
        ? "until the end of this period"
        : same.length === 1
        ? `for ${longest}`
        : `${same.length} times ${lastTimeText(same, timeText)}, for up to ${longest}`;
      const text = lone === undefined
        ? `The cluster was split ${time}: ${sidesText(sides)}.`
        : `${lone} was cut off from the other members ${time}. Its agent kept running.`;
      return { atMs, text, isTrouble: true, incidents: [] };
    },
  );
}

/** Returns the member that was alone on its side, if all other members were together. */
function loneMember([first, second, third]: Split["sides"]): string | undefined {
  return first!.length > 1 && second!.length === 1 && third === undefined ? second![0] : undefined;
}

function sidesText([first, ...others]: Split["sides"]): string {
  const rest = others.map((side) => `${listNames(side)} on ${others.length === 1 ? "the other" : "another"}`);
  return [`${listNames(first!)} ${first!.length === 1 ? "was" : "were"} on one side`, ...rest].join(", ");
}
