import { SMALL_PIECE_BYTES as PIECE, spread, Swarm } from "../../lab/transfer/swarm.ts";
import { decodeFileList, encodeFileList } from "../../../lib/transfer/file_list.ts";
import { faultOfFiles, sizeText } from "../../../lib/transfer/file_set.ts";
import { RESERVE_BYTES } from "../../../lib/transfer/piece_store.ts";
import { Keyring } from "../../../lib/memberlist/network/keyring.ts";
import { deepEqual, equal, match, ok, rejects, throws } from "../../support/assert.ts";

const MINUTE = 60_000;

async function begin(size: number, pieces = 40, change = {}) {
  const swarm = await new Swarm(size).startAll(change);
  const files = {
    ".env": new Uint8Array(0),
    "app.tar.gz": swarm.randomBytes(pieces * PIECE + 7),
    zeros: new Uint8Array(3 * PIECE),
  };
  const origin = await swarm.upload(swarm.hosts[0], files);
  const receive = async (host, claim = host.sets.claim(origin.set)) => {
    const copy = await swarm.time.until(claim.copy(), MINUTE);
    deepEqual(Object.fromEntries(host.disk.filesIn(copy.path)), files);
    await copy.remove();
    return claim;
  };
  return { swarm, hosts: swarm.hosts, files, origin, set: origin.set, receive };
}

Deno.test("files: a host gets exact copies, and a handler's changes do not affect the stored files", async () => {
  const { hosts: [, host], receive, set } = await begin(2);
  const claim = await receive(host);
  const received = host.sets.counters.receivedBytes;
  const copy = await claim.copy();
  host.disk.filesIn(copy.path).get("app.tar.gz").fill(0);
  await receive(host, claim);
  equal(host.sets.counters.receivedBytes, received);
  ok(host.sets.hasWhole(set));
});

Deno.test("files: uploading the same files in another order and chunk size gives the same digest, but a new ID", async () => {
  const { swarm, hosts: [first], files, set } = await begin(1);
  const upload = first.sets.upload();
  for (const [name, bytes] of Object.entries(files).reverse()) {
    for (let at = 0; at <= bytes.length; at += 100) await upload.append(name, bytes.subarray(at, at + 100));
  }
  const again = await upload.finish();
  equal(again.digest, set.digest);
  ok(again.id !== set.id);
  ok((await swarm.upload(first, { ...files, zeros: Uint8Array.of(0) })).set.digest !== set.digest);
});

Deno.test("files: a transfer resumes after a restart, and a new version fetches only what differs", async () => {
  const { swarm, hosts: [first, host], files, set, receive } = await begin(2);
  const claim = host.sets.claim(set);
  await swarm.time.until(() => claim.progress.presentBytes > 20 * PIECE, MINUTE);
  await host.disk.open().create("copy-0123abcd", "left");
  await swarm.start(host, [set]);
  deepEqual([...host.disk.files.keys()], host.disk.pieces);
  await receive(host);
  ok(host.sets.counters.receivedBytes < 24 * PIECE, `${host.sets.counters.receivedBytes}`);
  const sent = first.sentPieces;
  const next = await swarm.upload(first, { ...files, config: swarm.randomBytes(PIECE) });
  await swarm.time.until(host.sets.claim(next.set).copy(), MINUTE);
  equal(first.sentPieces - sent, 1);
});

Deno.test("files: pieces that are neither kept nor claimed are deleted, including those of interrupted transfers and uploads", async () => {
  const { swarm, hosts: [first, host], origin, set } = await begin(2);
  const claim = host.sets.claim(set);
  const copy = rejects(claim.copy(), /no longer needed/);
  await swarm.time.until(() => claim.progress.presentBytes > 0, MINUTE);
  claim.release();
  await copy;
  const pieces = first.disk.pieces;
  const upload = first.sets.upload();
  await upload.append("cut", swarm.randomBytes(9 * PIECE));
  upload.close();
  await first.sets.keep({ required: [set], spare: [] });
  origin.release();
  await swarm.time.run(1_000);
  deepEqual([host.disk.pieces, first.disk.pieces], [[], pieces]);
  await first.sets.keep({ required: [], spare: [] });
  deepEqual(first.disk.pieces, []);
});

Deno.test("files: no stored piece is lost if the disk cannot be read at startup", async () => {
  const { swarm, hosts: [first, host], set, receive } = await begin(2);
  first.disk.readFault = "too many open files";
  await swarm.start(first, [set]);
  first.disk.readFault = "";
  await receive(host);
});

Deno.test("files: a corrupt piece is rejected, and fetched from another member", async () => {
  const { swarm, hosts: [first, liar, host], receive } = await begin(3);
  await receive(liar);
  liar.alter = (reply) => reply.map((byte, at) => at === 100 ? byte ^ 1 : byte);
  swarm.holders = [first, liar];
  await receive(host);
  ok(host.sets.counters.rejectedPieces > 0);
  equal(host.sets.counters.damagedPieces, 0);
  match(host.log[0], /A piece of file set \([\w., ]+\) from h1 is damaged/);
});

Deno.test("files: damaged stored pieces are detected when they are copied or requested, and are fetched again", async () => {
  const { swarm, hosts: [first, second, host], receive, set } = await begin(3);
  const claim = await receive(second);
  for (const name of second.disk.pieces.slice(1, 9)) second.disk.damage(swarm.random, name);
  await receive(second, claim);
  equal(second.sets.counters.damagedPieces, 8);
  await second.sets.keep({ required: [set], spare: [] });
  claim.release();
  for (const name of second.disk.pieces) second.disk.damage(swarm.random, name);
  await swarm.time.run(MINUTE);
  swarm.holders = [second];
  await receive(host);
  equal(host.sets.counters.rejectedPieces, 0);
  await swarm.time.until(() => second.sets.hasWhole(set), MINUTE);
  match(second.log[0], /Stored file set \([\w., ]+\) is damaged and will be fetched again/);
  equal(first.sets.counters.damagedPieces, 0);
});

Deno.test("files: a handler gets intact files even if bits flip on disk between the transfer and the run", async () => {
  const { swarm, hosts: [, host], receive, set } = await begin(2);
  const claim = host.sets.claim(set);
  for (const isHit of [(path) => path.includes("/"), (path) => !path.includes("/")]) {
    await swarm.time.until(() => claim.progress.isWhole, MINUTE);
    await swarm.time.run(10_000);
    for (const [path, bytes] of host.disk.files) if (isHit(path)) bytes[0] ^= 1;
    await receive(host, claim);
  }
});

Deno.test("files: a file set that was given to a handler survives a power failure, whether it was uploaded or fetched", async () => {
  const { swarm, hosts, receive, set } = await begin(2);
  for (const host of hosts.toReversed()) await receive(host);
  swarm.holders = [];
  for (const host of hosts) {
    host.disk.losePower();
    await swarm.start(host, [set]);
    await receive(host);
  }
});

Deno.test("files: pieces written before a restart are synced too, and a failed sync puts only that piece at risk", async () => {
  const { swarm, hosts: [first], receive, set } = await begin(1);
  await swarm.start(first, [set]);
  first.disk.syncFaults = first.disk.pieces.slice(0, 8);
  await receive(first);
  match(
    first.log[0],
    /Cannot sync the stored files, so a power failure could damage them: sync .*input\/output error/,
  );
  first.disk.losePower();
  deepEqual(
    first.disk.pieces.filter((name) => first.disk.files.get(name).length === 0),
    first.disk.syncFaults,
  );
});

Deno.test("files: an upload repairs the damaged pieces that it shares with a stored file set", async () => {
  const { swarm, hosts: [first], files, receive } = await begin(1);
  for (const name of first.disk.pieces) first.disk.damage(swarm.random, name);
  await receive(first, await swarm.upload(first, files));
});

Deno.test("files: a host keeps trying while no member has the files, and gets them even if some holders are frozen", async () => {
  const { swarm, hosts: [first, a, b, host], receive, set } = await begin(4);
  await receive(a);
  await receive(b);
  swarm.stop(first);
  const claim = host.sets.claim(set);
  await swarm.time.run(5 * MINUTE);
  deepEqual(claim.progress, {
    presentBytes: 0,
    isWhole: false,
    idleMs: 5 * MINUTE,
    failure: "",
    holderError: undefined,
  });
  await swarm.start(first, [set]);
  a.state = b.state = "frozen";
  swarm.holders = [a, b, first];
  await receive(host, claim);
});

Deno.test("files: a host that lacks disk space says how much it needs, either before the download or when the disk fills up", async () => {
  const { swarm, hosts: [, host], set } = await begin(2, 4_000);
  host.disk.capacityBytes = RESERVE_BYTES + 1_500_000;
  const claim = host.sets.claim(set);
  await rejects(
    swarm.time.until(claim.copy(), MINUTE),
    /the files need 34 MB on its disk. Free at least 550 kB there/,
  );
  equal(claim.progress.presentBytes, 0);
  host.disk.capacityBytes = Infinity;
  const copy = rejects(claim.copy(), /the files need 34 MB on its disk. Free at least 34 MB there/);
  await swarm.time.until(() => claim.progress.presentBytes > 0, MINUTE);
  host.disk.capacityBytes = 0;
  await swarm.time.until(copy, MINUTE);
  match(claim.progress.failure, /the files need/);
});

Deno.test("files: pieces are served only to members with the cluster's key and label", async () => {
  const [old, key, other] = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte));
  const { swarm, hosts: [first, host], set, receive, files } = await begin(2, 4, {
    keyring: new Keyring([old, key]),
  });
  const strangers = [{}, { keyring: new Keyring([other]) }, {
    keyring: new Keyring([key, old]),
    label: "staging",
  }];
  for (const stranger of strangers) {
    const { refusedRequests } = first.sets.counters;
    await swarm.start(host, [], stranger);
    host.sets.claim(set);
    await swarm.time.until(() => first.sets.counters.refusedRequests > refusedRequests, MINUTE);
    equal(first.sets.counters.sentBytes, 0);
  }
  const secret = files["app.tar.gz"].subarray(0, 16).join();
  first.alter = (reply) => (ok(!reply.join().includes(secret)), reply);
  await swarm.start(host, [], { keyring: new Keyring([key, old]) });
  await receive(host);
});

Deno.test("files: unsafe file names and file sets over the limits are rejected before anything is stored", async () => {
  for (const name of ["", ".", "..", "../x", "/x", "a\\b", "c:x", "-rf", "a\n", "a".repeat(129)]) {
    match(faultOfFiles([{ name, bytes: 1 }], 1), /is not a valid file name/);
    throws(() => decodeFileList(encodeFileList({ pieceBytes: 1, files: [{ name, bytes: 0, pieces: [] }] })));
  }
  const { swarm, hosts: [first, host], set } = await begin(2);
  const named = (...names) => names.map((name) => ({ name, bytes: 0 }));
  await rejects(first.sets.upload().announce(named(..."abcdefghijklmnopq")), /at most 16 files/);
  await rejects(first.sets.upload().announce(named("a", "A")), /two files are named 'A'/);
  await rejects(first.sets.upload().announce([{ name: "a", bytes: 2 ** 31 + 1 }]), /files_size_limit/);
  await swarm.start(host, [], { setBytesMax: 1_000 });
  await rejects(host.sets.upload().append("a", new Uint8Array(1_001)), /more than 1000 bytes/);
  await rejects(host.sets.claim(set).copy(), /more than 1000 bytes/);
  const understated = { ...set, files: named("small") };
  await swarm.start(host, [], { setBytesMax: 1_000 });
  await rejects(
    swarm.time.until(host.sets.claim(understated).copy(), MINUTE),
    /does not match the announced files/,
  );
  deepEqual(host.disk.pieces, []);
});

Deno.test("files: sizes are rounded to at most three digits", () => {
  deepEqual(
    [0, 999, 1_000, 9_949, 9_950, 999_499, 999_500, 38e6, 2 ** 31].map(sizeText),
    "0 B, 999 B, 1.0 kB, 9.9 kB, 10 kB, 999 kB, 1.0 MB, 38 MB, 2.1 GB".split(", "),
  );
});

Deno.test("files: ten hosts fetch from each other, so the origin sends little more than one copy", async () => {
  const { rounds, uploaded } = await spread(10, 100, 1);
  ok(rounds < 140 && uploaded < 1.2, `${rounds} rounds, ${uploaded} copies`);
});
