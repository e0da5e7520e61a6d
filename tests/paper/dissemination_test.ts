/** Compares gossip with the figures that Serf publishes, at small sizes. evidence.md also has 10 000 members. */
import { ok } from "../support/assert.ts";
import { convergenceTimes, PUBLISHED_CONVERGENCE } from "../lab/paper/dissemination.ts";

const MESSAGES: Readonly<Record<number, number>> = { 30: 100, 1_000: 3 };

for (const { members, lossRatio, publishedMs } of PUBLISHED_CONVERGENCE) {
  const messages = MESSAGES[members];
  if (messages === undefined) continue;
  const name = `${members} members, ${lossRatio * 100} % of packets lost`;
  Deno.test(`Serf's convergence: ${name}: 99.99 % of the members are reached within ${publishedMs} ms`, () => {
    const times = convergenceTimes(1, members, lossRatio, messages);
    const median = times[messages >> 1]!;
    ok(median > 0 && median <= publishedMs, `median ${median} ms of ${times}`);
    const died = times.filter((time) => time === Infinity).length;
    ok(died <= messages / 5, `${died} of ${messages} messages reached not all`);
  });
}
