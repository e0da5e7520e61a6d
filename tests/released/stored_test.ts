/** The agent opens the files of every format that a release has written, and loses nothing. See stored/store.ts. */
import { isMarkerName, markerNameOf } from "../../lib/platform/files/store_markers.ts";
import { OTHER_KEY } from "../interop/parity/command_lines.ts";
import { commandAt, eventually, PATIENCE_MS, withAgents } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { FakeTime, needingFakeTime } from "../support/fake_time.ts";
import { featuresOf, PEER, shell, siteSpec, webSpec } from "./stored/host.ts";

const FOLDER = `${import.meta.dirname}/stored`;
const VERSIONS = [...Deno.readDirSync(FOLDER)].flatMap(({ name }) =>
  /^[\d.]+(?=\.tar\.gz$)/.exec(name) ?? []
);
const COMPLAINT = /^.*(?:damaged|Unrecognized|Failed to parse|\[ERR\] (?!memberlist)).*$/gm;

for (const version of VERSIONS.sort()) {
  testStored(
    `the files of ${version} open, whole`,
    version,
    (...args) => check(featuresOf(version), ...args),
  );
}

testStored(
  "the marker in an old file store restores the files of the runs",
  "1.7.0",
  async (start, directory, env) => {
    // The marker names the store's path, which has changed.
    const store = `${directory}/snapshot.files`;
    const { name } = Deno.readDirSync(store).find(({ name }) => isMarkerName(name));
    const marker = JSON.parse(await Deno.readTextFile(`${store}/${name}`));
    await Deno.writeTextFile(`${store}/${markerNameOf(store)}`, JSON.stringify({ ...marker, path: store }));
    await Deno.remove(`${directory}/snapshot.extra`);
    const web = await start(await webSpec(OURS, featuresOf("1.7.0"), directory, env));
    const rollBack = (flag) => commandAt(OURS, web, "rollback", flag, "-node=web", "deploy", "v2");
    // The agent answers requests before it has opened the store.
    await eventually(
      "the store is open",
      PATIENCE_MS,
      () => rollBack("-dry-run").then(() => true, () => false),
    );
    await rollBack("-observe=0");
    match(await Deno.readTextFile(`${directory}/deploy`), /\nv2:code of v2\n$/);
  },
);

function testStored(title, version, run): void {
  const { name, ignore } = needingFakeTime(`released: ${title}`);
  Deno.test({ name, ignore: ignore || OURS === undefined }, () => withFiles(version, run));
}

/** Much of the state expires, so `env` sets an agent's clock to just after the files were stored. */
async function withFiles(version, run): Promise<void> {
  const parent = await Deno.makeTempDir();
  const directory = `${parent}/web`;
  const time = new FakeTime(`${parent}/time`);
  const agents = [];
  try {
    await shell(parent, `mkdir web; tar -xzf '${FOLDER}/${version}.tar.gz' -C web`);
    time.setOffset(Math.ceil(((await Deno.stat(directory)).mtime - Date.now()) / 1_000) + 5);
    await withAgents((start) =>
      run(async (spec) => agents[agents.push(await start(spec)) - 1], directory, time.env)
    );
  } catch (error) {
    throw new Error([error.message, ...agents.map(({ output }) => output)].join("\n"), { cause: error });
  } finally {
    for (const { pid } of agents) time.forget(pid);
    await Deno.remove(parent, { recursive: true });
  }
}

async function check(has, start, directory, env): Promise<void> {
  const read = async (name) => (await Deno.readTextFile(`${directory}/${name}`)).trim().split("\n");
  const deployments = has.retained && await read("deploy");
  await start(has.origins ? await siteSpec(OURS, PEER, directory, env) : { binary: OURS, ...PEER, env });
  const web = await start(await webSpec(OURS, has, directory, env));
  const run = (command, ...args) => commandAt(OURS, web, command, ...args);
  const prints = (pattern, ...command) =>
    eventually(`${pattern}`, PATIENCE_MS, async () => pattern.test(await run(...command)), 200);
  await prints(/^peer .* alive/m, "members");
  match(await run("members", "-name=web"), /role=web \u00e9$/m);
  // The peer has the second key only if it has stored that.
  ok(
    (await run("keys", "-list")).replaceAll(/ +/g, " ").includes(
      `${OTHER_KEY} [${has.rotatedKeys ? 2 : 1}/2]`,
    ),
  );
  if (has.failedMembers) ok((await read("snapshot")).some((line) => line.startsWith("# failed: gone ")));
  if (has.history) match(await run("history"), /gone .*failed/);
  if (has.checks) await prints(/web is drained/, "services");
  await run("event", "-coalesce=false", "job", "new");
  await eventually("the new job", PATIENCE_MS, async () => (await read("jobs")).includes("new"));
  deepEqual(await read("jobs"), ["running", ...has.checks ? ["queued"] : [], "new"]);
  if (has.retained) {
    deepEqual([await run("retained", "motd"), await run("retained", "deploy")], ["hello\n", "v2\n"]);
    // The canary is newer than the retained value, so the host must not catch up.
    match(
      await run("deployed", "deploy"),
      has.records ? /^deploy +canary\S* +web / : /^deploy +\(unknown\) +web /,
    );
  }
  if (has.records) {
    const runsIn = (json) =>
      JSON.parse(json).deployments[0].runs.map((
        { version, files, state, way, by },
      ) => [version, files, state, way, by]).sort();
    const stored = await Deno.readTextFile(`${directory}/deployed.json`);
    deepEqual(runsIn(await run("deployed", "-format=json", "-history", "deploy")), runsIn(stored));
    match(await run("deployed", "broken"), /FAILED .* exit status 3/);
    await eventually(
      "the saved rollout ends",
      PATIENCE_MS,
      () => /'upgrade next' has ended. Done: 1 ok/.test(web.output),
    );
    deepEqual(await read("upgrade"), ["next:"]);
    // The rollback passes over `bad`, which was rolled back.
    await run("rollback", "-observe=0", "-node=web", "deploy");
    deployments.push(has.files ? "v2:code of v2" : "v2:");
  }
  if (has.signatures) {
    await run("rollback", "-observe=0", "-node=web", "shop");
    equal((await read("shop")).at(-1), "v1:code of v1");
  }
  if (has.origins) await checkSecrets(run, read, start, directory, env);
  if (has.retained) deepEqual(await read("deploy"), deployments);
  deepEqual(web.output.match(COMPLAINT), null);
}

/** `web` was sent its own `.env`, and `peer` has the one for all hosts. Both run v2, and v1 is retained. */
async function checkSecrets(run, read, start, directory, env): Promise<void> {
  const [ofWeb, ofPeer] = [await read("site"), await read("peer/site")];
  await Deno.writeTextFile(`${directory}/app`, "code of v3");
  await run("rollout", "-observe=0", `-file=${directory}/app`, "site", "v3");
  await run("rollback", "-observe=0", "site", "v2");
  deepEqual(await read("site"), [...ofWeb, "v3:code of v3:own", "v2:code of v2:own"]);
  deepEqual(await read("peer/site"), [...ofPeer, "v3:code of v3:shared", "v2:code of v2:shared"]);
  const late = { name: "late", host: "127.0.60.4", args: [...PEER.args, `-join=${PEER.host}`] };
  await start(await siteSpec(OURS, late, directory, env));
  const ran = () => read("late/site").then(([line]) => line !== "" && line, () => false);
  equal(await eventually("the new host catches up", PATIENCE_MS, ran), "v2:code of v2:shared");
}
