/** Turns the cluster history into readable sentences. Each module in `sentences/` describes one kind of incident. */
import { ROLLOUT_DONE } from "../base/recognized_texts.ts";
import type { ClusterHistory, Incident } from "./schema.ts";
import { tellChanges } from "./sentences/changes.ts";
import { tellChecks } from "./sentences/checks.ts";
import { tellEvents } from "./sentences/events.ts";
import { tellFailures } from "./sentences/failures.ts";
import { tellProblems } from "./sentences/problems.ts";
import { tellRepeats } from "./sentences/repeats.ts";
import { tellRestarts } from "./sentences/restarts.ts";
import {
  namesText,
  type Sentence,
  sentenceOf,
  seriesOf,
  subjectOf,
  type TimeText,
} from "./sentences/sentence.ts";
import { tellSplits } from "./sentences/splits.ts";

/** @returns the sentences in chronological order. Unknown incident kinds from newer versions are skipped. */
export function tellHistory(history: ClusterHistory, timeText: TimeText): Sentence[] {
  const { incidents, splits = [] } = history;
  const real = incidents.filter(({ isFromSplit }) => isFromSplit !== true);
  const restarts = tellRestarts(real, timeText);
  const failures = tellFailures(restarts.untold, history, timeText);
  const order = new Map(incidents.map((incident, i) => [incident, i]));
  const placeOf = ({ incidents: [first] }: Sentence) => first === undefined ? -1 : order.get(first)!;
  return [
    ...tellSplits(splits, timeText),
    ...restarts.sentences,
    ...failures.sentences.map(withReason),
    ...tellChanges(failures.untold, timeText).map(withReason),
    ...tellRepeats(real, timeText),
    ...tellChecks(real, timeText),
    ...real.filter(({ kind }) => kind === "rollout").map(tellRollout),
    ...seriesOf(real.filter(({ kind }) => kind === "rollout-restart"), ({ detail }) => detail).map(
      tellExpected,
    ),
    ...tellProblems(real, splits, timeText),
    ...tellEvents(real, timeText),
  ].sort((a, b) => a.atMs - b.atMs || placeOf(a) - placeOf(b));
}

function tellRollout(incident: Incident): Sentence {
  const { about, detail } = incident;
  return sentenceOf(
    [incident],
    `${subjectOf(incident)} rolled out \`${about}\`. ${detail}.`,
    !detail.startsWith(ROLLOUT_DONE),
  );
}

function tellExpected(incidents: readonly Incident[]): Sentence {
  const names = incidents.map(({ about }) => about);
  const verb = new Set(names).size === 1 ? "was" : "were";
  const text = `${namesText(names)} ${verb} expected to restart for the rollout of \`${
    incidents[0]!.detail
  }\`.`;
  return sentenceOf(incidents, text, false);
}

/**
 * Adds the reason only if the sentence covers a single failure or leave, because several may have different reasons.
 */
function withReason(sentence: Sentence): Sentence {
  const [end, ...more] = sentence.incidents.filter(({ kind }) => kind === "failed" || kind === "left");
  return end?.reason === undefined || more.length > 0 ? sentence : { ...sentence, reason: end.reason };
}
