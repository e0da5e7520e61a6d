/**
 * Measures the time until gossip has reached 99.99 % of the members, and compares it with times that HashiCorp
 * published.
 */
import { convergenceTimes, PUBLISHED_CONVERGENCE } from "../../../tests/lab/paper/dissemination.ts";
import { count, markdownTable, type Progress, quantile, seconds } from "../tables.ts";

const MESSAGES: Readonly<Record<number, number>> = { 30: 500, 1_000: 11, 10_000: 3 };

/** Runs all measurements. @returns their results as a Markdown table. */
export function disseminationTable(progress: Progress): string {
  const rows = PUBLISHED_CONVERGENCE.map(({ members, lossRatio, publishedMs }) => {
    const messages = MESSAGES[members]!;
    const times = convergenceTimes(1, members, lossRatio, messages);
    const died = times.filter((time) => time === Infinity).length;
    progress(`${members} members, loss ${lossRatio}: median ${quantile(times, 0.5)}`);
    return [
      count(members),
      `${lossRatio * 100} %`,
      seconds(publishedMs),
      seconds(quantile(times, 0.5)),
      seconds(quantile(times, 0.9)),
      `${died} of ${count(messages)}`,
    ];
  });
  const head = ["members", "loss", "published", "median", "90th percentile", "missed a member"];
  return markdownTable(head, rows);
}
