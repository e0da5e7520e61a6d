/**
 * Uses a release in all the ways that leave files, kills it, and saves its files in this folder:
 *
 *     deno run -A tests/released/stored/store.ts VERSION EXECUTABLE
 */
import { resolve } from "node:path";
import { KEY, OTHER_KEY } from "../../interop/parity/command_lines.ts";
import { commandAt, eventually, PATIENCE_MS, sleep, withAgents } from "../../lab/agents.ts";
import { featuresOf, GONE, PEER, shell, siteSpec, WEB, webSpec } from "./host.ts";

/** Longer than the delay of any write. */
const FLUSH_MS = 12_000;

const [version, path] = Deno.args;
const binary = resolve(path);
const has = featuresOf(version);
const parent = await Deno.makeTempDir();
const directory = `${parent}/web`;
await Deno.mkdir(directory);
await Deno.writeTextFile(`${directory}/keyring`, JSON.stringify([KEY]), { mode: 0o600 });
await shell(
  parent,
  `ssh-keygen -q -t ed25519 -N '' -C '' -f key; echo "release $(cat key.pub)" >web/signers`,
);

await withAgents(async (start) => {
  const peer = await start(has.origins ? await siteSpec(binary, PEER, directory) : { binary, ...PEER });
  const web = await start(await webSpec(binary, has, directory));
  const gone = await start({ binary, ...GONE });
  const run = (command, ...args) => commandAt(binary, web, command, ...args);
  const rollOut = async (name, payload, ...flags) => {
    await Deno.writeTextFile(`${parent}/app`, `code of ${payload}`);
    await run("rollout", ...flags, ...has.files ? [`-file=${parent}/app`] : [], name, payload);
  };
  await run("join", PEER.host, GONE.host);
  await run("tags", "-set", "role=web \u00e9");
  await run("keys", `-install=${OTHER_KEY}`);
  if (has.checks) await run("drain");
  if (has.retained) {
    await run("event", "-retain", "motd", "hello");
    for (const payload of ["v1", "v2"]) await rollOut("deploy", payload, "-retain");
    if (has.files) {
      await rollOut("deploy", "bad", "-retain");
      await run("rollback", "deploy");
    }
    await rollOut("deploy", "canary", `-node=${WEB.name}`);
  }
  if (has.records) await run("rollout", "broken", "v1").catch(() => {});
  for (const payload of has.signatures ? ["v1", "v2"] : []) {
    await shell(
      parent,
      `printf 'code of ${payload}' >app; echo ${payload} | sha256sum - app >serf.sig
      ssh-keygen -q -Y sign -f key -n shop@serf <serf.sig >>serf.sig`,
    );
    await rollOut("shop", payload, `-file=${parent}/serf.sig`);
  }
  if (has.origins) {
    const secret = async (content) => {
      await Deno.writeTextFile(`${parent}/${content}`, content);
      return `-file=.env=${parent}/${content}`;
    };
    await rollOut("site", "v1", "-retain", await secret("shared"));
    await rollOut("site", "v1", `-node=${WEB.name}`, await secret("own"));
    for (const { name } of [WEB, PEER]) await rollOut("site", "v2", `-node=${name}`, "-keep-files");
  }
  await Deno.writeTextFile(`${directory}/hold`, "");
  for (const payload of ["running", "queued"]) await run("event", "-coalesce=false", "job", payload);
  await gone.kill();
  await eventually("the failure", PATIENCE_MS, () => web.output.includes("EventMemberFailed: gone"));
  // The leader saves its rollout, and waits for its own restart.
  const upgrade = has.records && run("rollout", "-observe=1s", "upgrade", "next").catch(() => {});
  await sleep(FLUSH_MS);
  if (has.records) {
    await Deno.writeTextFile(
      `${directory}/deployed.json`,
      await run("deployed", "-format=json", "-history", "deploy"),
    );
  }
  await Promise.all([web.kill(), peer.kill()]);
  await Deno.remove(`${directory}/hold`);
  await upgrade;
});
await shell(
  directory,
  `rm -f peer.json; tar --owner=0 --group=0 -czf '${import.meta.dirname}/${version}.tar.gz' .`,
);
await Deno.remove(parent, { recursive: true });
