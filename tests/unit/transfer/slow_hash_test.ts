/** Hashes finish late and out of order, as they do on other threads. */
import { sleep } from "../../../lib/support/timing.ts";
import { IMMEDIATE_CRYPTO } from "../../lab/transfer/memory_disk.ts";
import { SMALL_PIECE_BYTES as PIECE, Swarm } from "../../lab/transfer/swarm.ts";
import { deepEqual, equal, ok, rejects } from "../../support/assert.ts";

const MINUTE = 60_000;

async function begin(size: number) {
  const swarm = new Swarm(size);
  for (const host of swarm.hosts) {
    Object.assign(host, { hashing: 0, hashingMax: 0 });
    // Read the input last, so that a buffer that was reused or freed in the meantime gives a wrong hash.
    const sha256 = async (bytes) => {
      host.hashingMax = Math.max(host.hashingMax, ++host.hashing);
      await sleep(swarm.clock, 20 + swarm.random.below(200));
      host.hashing--;
      return IMMEDIATE_CRYPTO.sha256(bytes);
    };
    await swarm.start(host, [], { crypto: { ...IMMEDIATE_CRYPTO, sha256 } });
  }
  const files = {
    a: swarm.randomBytes(60 * PIECE + 7),
    b: swarm.randomBytes(9),
    zeros: new Uint8Array(3 * PIECE),
  };
  const { set } = await swarm.time.until(swarm.upload(swarm.hosts[0], files), MINUTE);
  return { swarm, hosts: swarm.hosts, files, set };
}

Deno.test("slow hashes: ten hosts get exact copies, with few pieces in memory", async () => {
  const { swarm, hosts, files, set } = await begin(11);
  const copies = await swarm.time.until(
    Promise.all(hosts.map(({ sets }) => sets.claim(set).copy())),
    5 * MINUTE,
  );
  for (const [index, { disk, log, hashingMax }] of hosts.entries()) {
    deepEqual([Object.fromEntries(disk.filesIn(copies[index].path)), log], [files, []]);
    ok(hashingMax <= 16, `${hashingMax}`);
  }
});

Deno.test("slow hashes: a canceled download and a canceled upload leave no pieces", async () => {
  const { swarm, hosts: [, host], set } = await begin(2);
  const claim = host.sets.claim(set);
  const copy = rejects(claim.copy(), /no longer needed/);
  await swarm.time.until(() => claim.progress.presentBytes > 0 && host.hashing > 0, MINUTE);
  claim.release();
  const upload = host.sets.upload();
  await upload.append("cut", swarm.randomBytes(3 * PIECE));
  upload.close();
  await swarm.time.until(copy, MINUTE);
  await swarm.time.run(MINUTE);
  deepEqual([[...host.disk.files.keys()], host.log], [[], []]);
});

Deno.test("slow hashes: a download writes and requests nothing after a shutdown", async () => {
  const { swarm, hosts: [, host], set } = await begin(2);
  const claim = host.sets.claim(set);
  await swarm.time.until(() => claim.progress.presentBytes > 0 && host.hashing > 0, MINUTE);
  swarm.stop(host);
  const [pieces, requests] = [host.disk.pieces, swarm.requests];
  await swarm.time.run(MINUTE);
  deepEqual([host.disk.pieces, host.log], [pieces, []]);
  equal(swarm.requests, requests);
});
