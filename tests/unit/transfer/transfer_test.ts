/** Transfers behind firewalls and on slow links, in virtual time. tests/faults/alone/file_transfer_test.ts has real ones. */
import { ROUND_MS, SMALL_PIECE_BYTES as PIECE, Swarm } from "../../lab/transfer/swarm.ts";
import { equal, match, ok, rejects } from "../../support/assert.ts";

const MINUTE = 60_000;

async function begin(size: number, pieces: number) {
  const swarm = await new Swarm(size).startAll();
  const [leader, ...targets] = swarm.hosts;
  const { set } = await swarm.upload(leader, { app: swarm.randomBytes(pieces * PIECE) });
  /** @returns the longest time for which a host has had no progress. */
  const fetchAll = async (hosts = targets) => {
    const claims = hosts.map(({ sets }) => sets.claim(set));
    let idleMs = 0;
    await swarm.time.until(() => {
      idleMs = Math.max(idleMs, ...claims.map(({ progress }) => progress.idleMs));
      return claims.every(({ progress }) => progress.isWhole);
    }, 30 * MINUTE);
    return idleMs;
  };
  return { swarm, leader, targets, set, fetchAll };
}

Deno.test("transfer: targets that reach only the leader get the files at the speed of its link", async () => {
  for (const [count, pieces] of [[10, 20], [40, 1]]) {
    const { swarm, targets, fetchAll } = await begin(count + 1, pieces);
    for (const target of targets) target.drops = () => true;
    await fetchAll();
    const nowMs = swarm.clock.nowMs();
    ok(nowMs < count * pieces * ROUND_MS + 5_000, `${count} targets have taken ${nowMs} ms`);
  }
});

Deno.test("transfer: a target that waits for its turn at a busy leader does not count as stalled", async () => {
  const { leader, targets, fetchAll } = await begin(13, 10);
  leader.pieceMs = 700;
  for (const target of targets) target.drops = () => true;
  const idleMs = await fetchAll();
  ok(idleMs < 10_000, `${idleMs} ms`);
});

Deno.test("transfer: a slow target gets each piece once", async () => {
  const { targets: [slow, ...others], fetchAll } = await begin(4, 16);
  await fetchAll(others);
  slow.pieceMs = 2_200;
  await fetchAll([slow]);
  ok(slow.sets.counters.receivedBytes < 19 * PIECE, `${slow.sets.counters.receivedBytes / PIECE} pieces`);
});

Deno.test("transfer: a host switches from a slow holder to a fast one", async () => {
  const { swarm, leader, targets: [fast, host], fetchAll } = await begin(3, 100);
  await fetchAll([fast]);
  const sent = leader.sentPieces;
  leader.pieceMs = 2_200;
  await fetchAll([host]);
  ok(leader.sentPieces - sent < 8, `${leader.sentPieces - sent} pieces, ${swarm.clock.nowMs()} ms`);
});

Deno.test("transfer: the error names a holder that accepts no connections, even on a second attempt within 30 s", async () => {
  const { swarm, leader, targets: [host], set } = await begin(2, 4);
  leader.drops = () => true;
  const claim = host.sets.claim(set);
  const error = /from h0: dial tcp 127\.1\.0\.0:7946: i\/o timeout\. Allow TCP connections/;
  for (const _ of [1, 2]) await rejects(swarm.time.until(claim.copy(), MINUTE), error);
  ok(swarm.clock.nowMs() < 30_000, `${swarm.clock.nowMs()} ms`);
  leader.drops = () => false;
  await swarm.time.until(claim.copy(), MINUTE);
});

Deno.test("transfer: a download records the error and resumes if its holder becomes unreachable for a minute", async () => {
  const { swarm, leader, targets: [host], set } = await begin(2, 40);
  const claim = host.sets.claim(set);
  await swarm.time.until(() => claim.progress.presentBytes > 0, MINUTE);
  leader.drops = () => true;
  await swarm.time.run(MINUTE);
  equal(claim.progress.failure, "");
  match(claim.progress.holderError, /^h0: dial tcp 127\.1\.0\.0:7946: i\/o timeout$/);
  leader.drops = () => false;
  await swarm.time.until(() => claim.progress.isWhole, 10_000);
});
