import { spread } from "../../lab/transfer/swarm.ts";
import { ok } from "../../support/assert.ts";

Deno.test("files: 1,000 hosts need less than twice as many rounds as 100, and the sender uploads only one copy", async () => {
  const figures = [await spread(10, 1, 1), await spread(100, 1, 1), await spread(1_000, 1, 1)];
  const [, hundred, thousand] = figures;
  ok(
    thousand.rounds < 2 * hundred.rounds && figures.every(({ uploaded }) => uploaded === 1),
    JSON.stringify(figures),
  );
});
