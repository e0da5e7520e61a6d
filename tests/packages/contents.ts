/** Checks what the npm package contains, so that a stray file or import is reported by name. */
import { deepEqual, ok } from "../support/assert.ts";
import { run } from "./project.ts";

/** Catches only accidents, such as bundling a large dependency. docs/install-by-hand.md has the actual size. */
const ARCHIVE_BYTES_MAX = 1_500_000;

/** The bundler's numbered chunks and the library's type declarations, whose names follow the source code. */
const GENERATED = /^dist\/npm\/(?:\w+-\d{8}\.js|types\/lib\/(?:library|testing)\/\w+\.d\.ts)$/;

const FILES = [
  ...["LICENSE", "README.md", "package.json"],
  ...within("packaging", "THIRD_PARTY_LICENSES serf.1 npm/serf.js"),
  ...within("packaging/completions", "_serf serf.bash serf.fish"),
  ...within("dist/npm", "main.js options.json dashboard.html.br library.cjs library.cjs.map load.cjs"),
  ...within("dist/npm", "mod.js mod.cjs mod.d.ts mod.d.cts"),
  ...within("dist/npm", "testing.js testing.cjs testing.d.ts testing.d.cts"),
  ...within("dist/npm/types", "package.json mod.d.ts testing.d.ts"),
];

/** The folders and files that the library may load. The rest of the agent and the CLI must stay out of it. */
const LIBRARY_MODULES = [
  ...within("lib", "base/ wire/ report/ coordinate/ memberlist/ serf/ sim/"),
  ...within("lib", "platform/ support/ library/ testing/"),
  // Starting a member and joining a cluster
  ...within("lib/agent", "serf_launch.ts member_files.ts gossip_keys.ts address_watch.ts resolver.ts"),
  ...within("lib/agent", "join/ join_fault.ts contact.ts invitation.ts"),
  ...within("lib/agent/config", "address_choice.ts container_bridges.ts"),
  // Retained values
  ...within("lib", "peers/ retained/ deploy/model/ version.ts"),
  // The RPC client, and the schemas of its replies
  ...within("lib/rpc", "rpc_client.ts dial.ts local_login.ts named_agent.ts frame_decoder.ts headers.ts"),
  ...within("lib/rpc", "commands.ts messages.ts rpc_error.ts rpc_value.ts json_result.ts key_result.ts"),
  ...within("lib/access", "clusters.ts token_files.ts"),
  ...within("lib/app_contract", "process_line.ts"),
  ...within("lib", "doctor/finding.ts history/entry.ts history/schema.ts"),
  ...within("lib", "handlers/event_source.ts transfer/file_set.ts"),
];

function within(folder: string, names: string): string[] {
  return names.split(" ").map((name) => `${folder}/${name}`);
}

/** @param folder a project in which `archive` is installed. */
export async function testContents(folder: string, archive: string): Promise<void> {
  const files = (await run(folder, "tar", "-tzf", archive)).trim().replace(/^package\//gm, "").split("\n");
  deepEqual(files.filter((file) => !GENERATED.test(file)).sort(), FILES.toSorted());

  const map = await Deno.readTextFile(`${folder}/node_modules/serf-agent/dist/npm/library.cjs.map`);
  const modules = JSON.parse(map).sources.map((source: string) => source.replace("../../", ""));
  ok(modules.includes("lib/library/member.ts"));
  deepEqual(modules.filter((path: string) => !LIBRARY_MODULES.some((each) => path.startsWith(each))), []);

  // Programs replace the global Promise with that of zone.js or Bluebird, which can lack these functions.
  const code = await Deno.readTextFile(`${folder}/node_modules/serf-agent/dist/npm/library.cjs`);
  deepEqual(code.match(/Promise\s*\.(?:try|withResolvers)\b/g), null);

  const { size } = await Deno.stat(archive);
  ok(size < ARCHIVE_BYTES_MAX, `${archive} has ${size} bytes`);
}
