/** A host switches between this program and HashiCorp's current release, and keeps its files. */
import { deepEqual, match } from "../support/assert.ts";
import { commandAt, eventually, membersOf, PATIENCE_MS, withPeers } from "../lab/agents.ts";
import { testPublished } from "./programs.ts";

const OLD_KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const NEW_KEY = "AAECAwQFBgcICQoLDA0ODw==";
const NOTE = 'a "quoted" <note>, with \u00e9';

/** `first` writes the snapshot, the keyring and the tags file. `second` then starts with nothing but those files. */
async function switches(first: string, second: string) {
  const directory = await Deno.makeTempDir({ prefix: "serf-files-" });
  const files = ["snapshot", "keyring-file", "tags-file"].map((flag) => `-${flag}=${directory}/${flag}`);
  const x = { name: "x", host: "127.0.143.2" };
  await withPeers(async (start) => {
    await Deno.writeTextFile(`${directory}/keyring-file`, JSON.stringify([OLD_KEY]));
    const peer = await start({
      binary: first,
      name: "peer",
      host: "127.0.143.1",
      args: [`-encrypt=${OLD_KEY}`],
    });
    const before = await start({ ...x, binary: first, args: [...files, `-join=${peer.spec.host}`] });
    await commandAt(first, before, "tags", "-set", `note=${NOTE}`);
    for (const flag of [`-install=${NEW_KEY}`, `-use=${NEW_KEY}`, `-remove=${OLD_KEY}`]) {
      await commandAt(first, before, "keys", flag);
    }
    await before.signal("SIGTERM");

    const after = await start({ ...x, binary: second, args: files });
    await eventually(
      "x rejoins",
      PATIENCE_MS,
      () => after.output.includes("Re-joined to previously known node: peer"),
    );
    deepEqual((await membersOf(second, after.rpc)).map(({ name, tags }) => [name, tags]), [
      ["peer", {}],
      ["x", { note: NOTE }],
    ]);
    match(await commandAt(second, after, "keys", "-list"), new RegExp(`\n\n${NEW_KEY} +\\[2/2\\]\n$`));
  }).finally(() => Deno.remove(directory, { recursive: true }));
}

testPublished(
  "stored files: our agent opens HashiCorp's files",
  ({ ours, latest }) => switches(latest, ours),
);
testPublished(
  "stored files: HashiCorp's agent opens our files",
  ({ ours, latest }) => switches(ours, latest),
);
