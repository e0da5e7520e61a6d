/** lib/transfer on real sockets, a real disk and the real cipher. */
import { IMMEDIATE_CRYPTO } from "../../lab/transfer/memory_disk.ts";
import { concatBytes } from "../../../lib/base/bytes.ts";
import { NO_METRICS } from "../../../lib/base/metrics.ts";
import { PIECE_BYTES, SET_BYTES_DEFAULT } from "../../../lib/transfer/file_set.ts";
import { FileSets } from "../../../lib/transfer/file_sets.ts";
import { SharedPort } from "../../../lib/transfer/shared_port.ts";
import { Keyring } from "../../../lib/memberlist/network/keyring.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { deepEqual, equal, ok, rejects } from "../../support/assert.ts";

const platform = createPlatform();
const ports = await platform.filePorts();
const NO_GOSSIP = { newFrameReader: () => ({ scan: () => 0 }), onExchangeFailed() {} };

Deno.test("files: a set travels between two real hosts, and only their user can read it", {
  sanitizeOps: false,
  sanitizeResources: false,
}, async () => {
  const directory = await Deno.makeTempDir();
  const addresses = new Map();
  const log = [];
  const start = async (self: string, path: string | undefined) => {
    const transport = await platform.bindGossip("127.0.0.1", 0, { tcpTimeoutMs: 60_000 });
    const port = new SharedPort();
    transport.start(port.around(NO_GOSSIP));
    addresses.set(self, transport.bound);
    const sets = await FileSets.open({
      ...platform,
      self,
      port,
      transport,
      crypto: ports.crypto,
      disk: ports.openDisk(path),
      keyring: new Keyring([new Uint8Array(16).fill(7)]),
      label: "",
      logger: { enabled: () => true, log: (_, text) => log.push(text) },
      metrics: NO_METRICS,
      setBytesMax: SET_BYTES_DEFAULT,
      addressOf: (name) => name === self ? undefined : addresses.get(name),
      findHolders: () => Promise.resolve(["leader"]),
    }, { required: [], spare: [] });
    return { sets, close: () => (transport.close(), sets.close()) };
  };
  const leader = await start("leader", undefined);
  const host = await start("host", `${directory}/files`);
  try {
    deepEqual([...Deno.readDirSync(directory)], []);
    const content = new Uint8Array(9.5 * PIECE_BYTES).map((_, at) => at % 251);
    const upload = leader.sets.upload();
    await upload.append("app", content);
    const origin = leader.sets.claim(await upload.finish(), { isOrigin: true });
    const claim = host.sets.claim(origin.set);
    const copy = await claim.copy();
    deepEqual(await Deno.readFile(`${copy.path}/app`), content);
    const paths = [
      `${directory}/files`,
      `${directory}/files/${origin.set.digest}`,
      copy.path,
      `${copy.path}/app`,
    ];
    for (const path of paths) equal(Deno.statSync(path).mode & 0o077, 0, path);
    deepEqual(log, []);
    await Deno.remove(`${directory}/files`, { recursive: true });
    const again = await claim.copy();
    deepEqual(await Deno.readFile(`${again.path}/app`), content);
    const temporary = await origin.copy();
    await leader.close();
    await rejects(Deno.stat(`${temporary.path}/..`));
    await again.remove();
    claim.release();
    await host.sets.keep({ required: [], spare: [] });
    deepEqual([...Deno.readDirSync(`${directory}/files`)], []);
  } finally {
    await Promise.all([leader.close(), host.close()]);
    await Deno.remove(directory, { recursive: true });
  }
});

Deno.test("files: the real cipher is compatible with the gossip cipher, and disk errors do not reveal a piece's hash", async () => {
  for (
    const [keyBytes, textBytes] of [[16, 0], [32, 1_000], [24, 1_000], [16, PIECE_BYTES], [32, PIECE_BYTES]]
  ) {
    const [key, nonce, text, aad] = [keyBytes, 12, textBytes, 6].map((length) =>
      new Uint8Array(length).fill(7)
    );
    const sealed = concatBytes(await ports.crypto.seal(key, nonce, text, aad));
    if (keyBytes !== 24) deepEqual(await IMMEDIATE_CRYPTO.open(key, nonce, sealed, aad), text);
    deepEqual(await ports.crypto.open(key, nonce, sealed, aad), text);
    equal(await ports.crypto.open(key, nonce, sealed, nonce), undefined);
  }
  const directory = await Deno.makeTempDir();
  const hash = "a".repeat(64);
  await Deno.mkdir(`${directory}/${hash}`);
  const disk = ports.openDisk(directory);
  await disk.list();
  await rejects(
    disk.read(hash, 1),
    ({ message }) => (ok(!message.includes(hash), message), true),
  );
  await Deno.remove(directory, { recursive: true });
});

Deno.test("files: an open input file counts as changed if it is written to, but not if another file is renamed over it", async () => {
  const directory = await Deno.makeTempDir();
  const path = `${directory}/app`;
  const hasChangedBy = async (change) => {
    await Deno.writeTextFile(path, "one");
    await Deno.utime(path, 1, 1);
    const input = await platform.openInput(path);
    await change();
    return await input.hasChanged().finally(input.close);
  };
  equal(await hasChangedBy(() => {}), false);
  equal(await hasChangedBy(() => Deno.writeTextFile(path, "two")), true);
  await Deno.writeTextFile(`${path}.new`, "two");
  equal(await hasChangedBy(() => Deno.rename(`${path}.new`, path)), false);
  await Deno.remove(directory, { recursive: true });
});

Deno.test("files: small and large pieces get the right hash, even as views into a larger buffer", async () => {
  const buffer = new Uint8Array(PIECE_BYTES + 10).map((_, at) => at % 251);
  for (const length of [0, 8_192, 8_193, PIECE_BYTES]) {
    const view = buffer.subarray(3, 3 + length);
    deepEqual([...await ports.crypto.sha256(view)], [...await IMMEDIATE_CRYPTO.sha256(view)]);
  }
});
