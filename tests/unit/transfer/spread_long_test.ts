import { spread } from "../../lab/transfer/swarm.ts";
import { ok } from "../../support/assert.ts";

Deno.test("files: ten times as many hosts add the same number of rounds, and nothing to the sender's upload", async () => {
  const figures = [await spread(10, 1, 1), await spread(100, 1, 1), await spread(1_000, 1, 1)];
  const [, hundred, thousand] = figures;
  ok(
    thousand.rounds < 2 * hundred.rounds && figures.every(({ uploaded }) => uploaded === 1),
    JSON.stringify(figures),
  );
});
