/** The program opens the files that the released version has written, and reads its configuration. */
import { deepEqual, ok } from "../support/assert.ts";
import { commandAt, eventually, membersOf, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { releasedSources } from "../../scripts/check/released.ts";
import { KEY, OTHER_KEY } from "../interop/parity/command_lines.ts";
import type { Programs } from "../interop/parity/differences.ts";
import { REFUSED_VALUES } from "./corrections.ts";
import { testReleased } from "./released.ts";

testReleased("snapshot, keyring and tags file survive SIGKILL, an upgrade and a downgrade", upgradeAndReturn);

function upgradeAndReturn({ ours, theirs }: Programs): Promise<void> {
  return withAgents(async (start) => {
    const directory = await Deno.makeTempDir();
    const read = (name: string) => Deno.readTextFile(`${directory}/${name}`);
    await Deno.writeTextFile(`${directory}/keyring`, JSON.stringify([KEY]), { mode: 0o600 });
    const first = await start({
      binary: theirs,
      name: "a",
      host: "127.0.50.21",
      args: [`-encrypt=${KEY}`],
    });
    const begin = (binary: string, ...more: string[]) => {
      const files = ["snapshot", "keyring-file", "tags-file"].map((flag) =>
        `-${flag}=${directory}/${flag.replace("-file", "")}`
      );
      const args = [...files, ...more];
      return start({ binary, name: "b", host: "127.0.50.22", args });
    };
    let agent = await begin(theirs, "-join=127.0.50.21");
    await commandAt(theirs, agent, "event", "deploy");
    await commandAt(theirs, agent, "tags", "-set", "role=web \u00e9");
    await commandAt(theirs, agent, "keys", `-install=${OTHER_KEY}`);
    await eventually("the snapshot has the member and the event", PATIENCE_MS, async () => {
      const snapshot = await read("snapshot");
      return snapshot.includes("alive: a ") && /event-clock: [1-9]/.test(snapshot);
    });
    const files = [await read("keyring"), await read("tags")];
    for (const program of [ours, theirs]) {
      await agent.kill();
      agent = await begin(program);
      await eventually("the agent has joined the member in the snapshot", PATIENCE_MS, async () => {
        const members = await membersOf(theirs, agent.rpc);
        return members.map(({ name, status }) => `${name} ${status}`).join() === "a alive,b alive" &&
          members[1]!.tags["role"] === "web \u00e9";
      });
      ok((await commandAt(theirs, agent, "keys", "-list")).includes(OTHER_KEY));
      ok(!agent.output.includes("user-event: deploy"), agent.output);
      deepEqual([await read("keyring"), await read("tags")], files);
    }
    await Promise.all([first.kill(), agent.kill()]);
    await Deno.remove(directory, { recursive: true });
  });
}

/** Values of all types. Every key gets each of them. */
const VALUES = ["", "x", "5s", "127.0.0.1", KEY, true, 5, ["x"], { a: "b" }, null];

testReleased(
  "every configuration key still accepts the values that the release accepts",
  async ({ ours, theirs }) => {
    const names = (await releasedKeys()).map((key) => key.split("."));
    ok(names.length >= 60, `${names.length}`);
    const nested = Map.groupBy(names.filter(([, inner]) => inner !== undefined), ([outer]) => outer!);
    const keys = [...new Set(names.map(([outer]) => outer!))];
    const file = await Deno.makeTempFile({ suffix: ".json" });
    const refused = async (program: string) => {
      const { stdout, stderr } = await runCommand(program, ["validate", `-config-file=${file}`]);
      const lines = (stdout + stderr).matchAll(/:(\d+): (?!warning: )/g);
      return new Set(Array.from(lines, ([, line]) => keys[Number(line) - 2]));
    };
    const broken: string[] = [];
    for (const value of VALUES) {
      const entry = (key: string) => {
        const inner = Object.fromEntries((nested.get(key) ?? []).map(([, name]) => [name, value]));
        return `${JSON.stringify(key)}: ${JSON.stringify(nested.has(key) ? inner : value)}`;
      };
      await Deno.writeTextFile(file, `{\n${keys.map(entry).join(",\n")}\n}\n`, { mode: 0o600 });
      const before = await refused(theirs);
      const after = await refused(ours);
      broken.push(
        ...[...after].filter((key) => !before.has(key)).map((key) => `${key}: ${JSON.stringify(value)}`),
      );
    }
    await Deno.remove(file);
    deepEqual(broken.filter((value) => !REFUSED_VALUES.some(([refused]) => refused.test(value))), []);
  },
);

/** Reads the names of all keys from the released documents. */
async function releasedKeys(): Promise<string[]> {
  const page = await Deno.readTextFile(`${releasedSources()}/docs/configuration.md`);
  return Array.from(page.matchAll(/^### `(\S+)`$/gm), ([, key]) => key!);
}
