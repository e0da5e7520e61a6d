/** Runs the examples in the doc comments of the library, as a user would copy them. */
import { deepEqual, ok } from "../../support/assert.ts";
import { eventually, PATIENCE_MS } from "../../lab/agents.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { sized } from "../../support/size.ts";

/** What a program imports, and the file that it gets. */
const ENTRIES = { "serf-agent": "mod.ts", "serf-agent/testing": "testing.ts" };
const FOLDERS = ["library", "testing"];
const EXAMPLE = /@example.*\n \* ```ts\n([^]*?) \* ```\n \*\/\nexport (?:interface|type|class) (\w+)/g;

/** The examples by the name of the export. */
async function readExamples(): Promise<Map<string, string>> {
  const examples = new Map<string, string>();
  for (const folder of FOLDERS) {
    for await (const { name } of Deno.readDir(`${ROOT}/lib/${folder}`)) {
      const source = await Deno.readTextFile(`${ROOT}/lib/${folder}/${name}`);
      for (const [, code, of] of source.matchAll(EXAMPLE)) examples.set(of!, code!.replace(/^ \* ?/gm, ""));
    }
  }
  return examples;
}

/** The names that a program can import. */
async function exportedNames(): Promise<string[]> {
  const sources = await Promise.all(
    Object.values(ENTRIES).map((file) => Deno.readTextFile(`${ROOT}/${file}`)),
  );
  const lists = sources.join("").matchAll(/^export (?:type )?\{([^}]*)\}/gm);
  return Array.from(lists, ([, list]) => list!.split(",").map((name) => name.trim())).flat().filter(Boolean);
}

async function deno(...args: string[]): Promise<void> {
  const { success, stderr } = await new Deno.Command(Deno.execPath(), { args, stdout: "null" }).output();
  ok(success, new TextDecoder().decode(stderr));
}

Deno.test("library: each exported name has an example that runs", async () => {
  const examples = await readExamples();
  deepEqual([...examples.keys()].sort(), (await exportedNames()).sort());
  const directory = await Deno.makeTempDir();
  const socket = `unix:${directory}/rpc.sock`;
  const agent = new Deno.Command(Deno.execPath(), {
    args: [
      "run",
      "-A",
      `${ROOT}/main.ts`,
      "agent",
      "-node=agent",
      "-bind=127.0.0.1:0",
      `-rpc-addr=${socket}`,
    ],
    stdout: "null",
    stderr: "null",
  }).spawn();
  try {
    const files = [];
    for (const [name, code] of examples) {
      const file = `${directory}/${name}.ts`;
      files.push(file);
      const here = code.replace(/ from "(serf-agent.*)"/g, (_, name: keyof typeof ENTRIES) => {
        return ` from "file://${ROOT}/${ENTRIES[name]}"`;
      });
      await Deno.writeTextFile(file, here.replace("127.0.0.1:7373", socket));
    }
    await eventually(
      "the agent listens",
      PATIENCE_MS,
      () => Deno.stat(`${directory}/rpc.sock`).catch(() => false),
    );
    // The compiler takes many seconds. Users' own settings are often less strict than those of this repository.
    if (sized(false, true)) await deno("check", "--quiet", "--no-config", "--unstable-net", ...files);
    const all = `${directory}/all.ts`;
    await Deno.writeTextFile(all, files.map((file) => `await import("file://${file}");\n`).join(""));
    await deno("run", "--quiet", "--no-config", "--unstable-net", "-A", all);
  } finally {
    agent.kill("SIGKILL");
    await agent.status;
    await Deno.remove(directory, { recursive: true });
  }
});
