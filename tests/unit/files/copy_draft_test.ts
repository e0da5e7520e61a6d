/** The handler's copy is written while the pieces arrive. */
import { SMALL_PIECE_BYTES as PIECE, Swarm } from "../../lab/files/swarm.ts";
import { RESERVE_BYTES, VERIFIED_MS } from "../../../lib/files/piece_store.ts";
import { deepEqual, equal, ok } from "../../support/assert.ts";

const MINUTE = 60_000;

/** A host that has begun to fetch a set. Nobody has asked for a copy yet, as before its turn in a roll-out. */
async function begin(freeBytes = Infinity, pieceBytes = PIECE) {
  const swarm = await new Swarm(2).startAll({ pieceBytes });
  const [first, host] = swarm.hosts;
  host.disk.capacityBytes = freeBytes;
  const files = { ".env": swarm.randomBytes(9), app: swarm.randomBytes(40 * pieceBytes + 7) };
  const { set } = await swarm.upload(first, files);
  const claim = host.sets.claim(set);
  const drafted = () => [...host.disk.files.keys()].filter((path) => path.includes("/"));
  const fetch = async (each = claim, bytes = Infinity) => {
    await swarm.time.until(() => each.progress.isWhole || each.progress.presentBytes >= bytes, MINUTE);
  };
  const receive = async (each = claim, expected = files) => {
    const copy = await swarm.time.until(each.copy(), MINUTE);
    deepEqual(Object.fromEntries(host.disk.filesIn(copy.path)), expected);
    await copy.remove();
    return copy.path;
  };
  return { swarm, first, host, files, set, claim, drafted, fetch, receive };
}

Deno.test("drafts: the first handler gets the copy that the download has written, and the second a new one", async () => {
  const { host, files, drafted, fetch, receive } = await begin();
  await fetch();
  const draft = `${host.disk.path}/${drafted()[0].split("/")[0]}`;
  deepEqual(Object.fromEntries(host.disk.filesIn(draft)), files);
  equal(await receive(), draft);
  ok(await receive() !== draft);
  deepEqual(drafted(), []);
});

Deno.test("drafts: a piece from an earlier version is verified before it joins the copy", async () => {
  const { swarm, first, host, files, receive } = await begin();
  await receive();
  const old = host.disk.pieces;
  const changed = { ...files, config: swarm.randomBytes(3 * PIECE) };
  const { set } = await swarm.upload(first, changed);
  for (const name of old.slice(5, 8)) host.disk.damage(swarm.random, name);
  await receive(host.sets.claim(set), changed);
  equal(host.sets.counters.damagedPieces, 3);
});

const ACCIDENTS = {
  "one of its files is deleted": (files, path) => files.delete(path),
  "one of its files is cut": (files, path) => files.set(path, files.get(path).slice(0, 1)),
  "the whole directory is deleted": (files) => files.clear(),
};
for (const [what, happen] of Object.entries(ACCIDENTS)) {
  Deno.test(`drafts: the handler gets the right files if ${what} before its turn`, async () => {
    const { host, drafted, fetch, receive } = await begin();
    await fetch();
    happen(host.disk.files, drafted().at(-1));
    await receive();
    deepEqual(drafted(), []);
  });
}

Deno.test("drafts: the handler gets the right files if the draft is deleted during the transfer", async () => {
  const { host, claim, drafted, fetch, receive } = await begin();
  await fetch(claim, 10 * PIECE);
  for (const path of drafted()) host.disk.files.delete(path);
  await receive();
});

Deno.test("drafts: one that has waited is verified, and is used only if it is unchanged", async () => {
  for (const isChanged of [false, true]) {
    const { swarm, host, drafted, fetch, receive } = await begin();
    await fetch();
    const path = drafted().at(-1);
    if (isChanged) host.disk.files.get(path)[20 * PIECE] ^= 1;
    await swarm.time.run(VERIFIED_MS);
    equal(`${await receive()}/app` === `${host.disk.path}/${path}`, !isChanged);
    deepEqual(drafted(), []);
  }
});

Deno.test("drafts: a host without room for ten times the set writes the copy only when a handler needs it", async () => {
  for (const [freeBytes, draftedFiles] of [[47_000_000, 0], [49_000_000, 2]]) {
    const { drafted, fetch, receive } = await begin(freeBytes, 120_000);
    await fetch();
    equal(drafted().length, draftedFiles);
    await receive();
  }
});

Deno.test("drafts: one goes with the last claim that needs the pieces, although the set is kept", async () => {
  const { swarm, host, set, claim, drafted, fetch } = await begin();
  await host.sets.keep({ required: [set], spare: [] });
  host.sets.claim(set, { isListOnly: true });
  const other = host.sets.claim(set);
  await fetch();
  claim.release();
  await swarm.time.run(1_000);
  equal(drafted().length, 2);
  other.release();
  await swarm.time.run(1_000);
  deepEqual(drafted(), []);
  ok(host.sets.hasWhole(set));
});

Deno.test("drafts: on a full disk, one makes room before an old set does", async () => {
  const { swarm, first, host, set, drafted, fetch, receive } = await begin();
  const upload = async () => (await swarm.upload(first, { app: swarm.randomBytes(15 * PIECE) })).set;
  const [old, next] = [await upload(), await upload()];
  const oldClaim = host.sets.claim(old);
  await fetch(oldClaim);
  await host.sets.keep({ required: [], spare: [old] });
  oldClaim.release();
  await fetch();
  await swarm.time.run(1_000);
  host.disk.capacityBytes = host.disk.usedBytes + RESERVE_BYTES;
  await (await swarm.time.until(host.sets.claim(next).copy(), MINUTE)).remove();
  deepEqual(drafted(), []);
  ok(host.sets.hasWhole(old) && host.sets.hasWhole(set));
  host.disk.capacityBytes = Infinity;
  await receive();
});

Deno.test("drafts: the transfer goes on if only the draft cannot be written", async () => {
  const { host, claim, drafted, fetch, receive } = await begin();
  await fetch(claim, 2 * PIECE);
  host.disk.copyFault = "input/output error";
  await fetch();
  deepEqual([drafted(), claim.progress.failure], [[], ""]);
  host.disk.copyFault = "";
  await receive();
});
