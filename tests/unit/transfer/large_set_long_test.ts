import { SMALL_PIECE_BYTES, Swarm } from "../../lab/transfer/swarm.ts";
import { PieceStore } from "../../../lib/transfer/piece_store.ts";
import { ok } from "../../support/assert.ts";

/** Counts the random draws and the look-ups in the store, which are the steps of choosing a piece. */
async function stepsPerPiece(pieces: number): Promise<number> {
  const swarm = await new Swarm(2).startAll();
  const [leader, host] = swarm.hosts;
  const { set } = await swarm.upload(leader, { app: swarm.randomBytes(pieces * SMALL_PIECE_BYTES) });
  let steps = 0;
  const counting = (method) =>
    function (...args) {
      steps++;
      return method.apply(this, args);
    };
  const { has } = PieceStore.prototype;
  PieceStore.prototype.has = counting(has);
  swarm.random.below = counting(swarm.random.below);
  try {
    const claim = host.sets.claim(set);
    await swarm.time.until(() => claim.progress.isWhole, 3_600_000);
  } finally {
    PieceStore.prototype.has = has;
  }
  return steps / pieces;
}

Deno.test("files: choosing a piece takes as many steps in a set of 16 GiB as in one of 1 GiB", async () => {
  const small = await stepsPerPiece(2_048);
  ok(small < 1_000, `${small} steps`);
  const large = await stepsPerPiece(32_768);
  ok(large < 1.1 * small, `${small} and ${large} steps`);
});
