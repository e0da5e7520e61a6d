/** Runs the rollouts in files.md on real agents. The leader has no snapshot and no handler. */
import { eventually, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { withWebFarm } from "../support/web_farm.ts";

const NETWORK = "127.0.214";
const EXAMPLES = codeBlocks(await readDocument("docs/files.md")).flatMap(({ text }) => text.split("\n"))
  .filter((line) => /^serf rollout .* shop v\d/.test(line));

testOurs(
  "e2e: versions and secrets change independently, as files.md shows",
  (ours) =>
    withWebFarm(NETWORK, async (farm) => {
      const { directory } = farm;
      const common = { encrypt_key: "pUqJrVyVRj5jsiYEkM/tFQ==", retry_join: [`${NETWORK}.2`] };
      // The handler notes the payload, the secret, and the first line of each other file.
      const command = `read -r version; cd "$SERF_FILES"
        echo $version $(/usr/bin/head -qn 1 .env *) > ${directory}/$SERF_SELF_NAME.has`;
      const target = (number: number, region: string) =>
        farm.agent(number, {
          ...common,
          tags: { region },
          snapshot_path: `${directory}/${number}.snapshot`,
          event_handlers: [{ command, events: ["user:shop"], files: true, secrets: [], retained: true }],
        });
      await Promise.all([target(2, "eu"), target(3, "us")]);
      const leader = await farm.agent(4, { ...common, http_addr: `${NETWORK}.4:7380` });
      await Deno.symlink(await Deno.realPath(ours), `${directory}/serf`);
      const type = async (line: string, exitCode = 0) => {
        const env = { PATH: `${directory}:/usr/bin:/bin`, SERF_RPC_ADDR: leader.rpc };
        const { code, stdout } = await runCommand("/bin/sh", ["-ec", `exec 2>&1; ${line}`], {
          cwd: directory,
          env,
        });
        equal(code, exitCode, `${line}\n${stdout}`);
        return stdout;
      };
      const assertHave = async (web2: string, web3 = web2) =>
        deepEqual((await type("cat web2.has web3.has")).split("\n"), [web2, web3, ""]);
      const examples = [...EXAMPLES];
      /** Runs the next example, with files that exist only for that command. */
      const next = async (files: Record<string, string>, web2: string, web3 = web2) => {
        for (const [name, text] of Object.entries(files)) {
          await Deno.writeTextFile(`${directory}/${name}`, `${text}\n`.padEnd(100_000, text));
        }
        const output = await type(examples.shift());
        for (const name of Object.keys(files)) await Deno.remove(`${directory}/${name}`);
        await assertHave(web2, web3);
        return output;
      };
      await eventually(
        "all have joined",
        PATIENCE_MS,
        async () => (await type("serf members")).match(/alive/g)?.length === 3,
      );

      await next({ "app.tar.gz": "a1", ".env": "old" }, "v1 old a1");
      match(await next({ "app.tar.gz": "a2" }, "v2 old a2"), /^Done: 2 ok\. Retained$/m);
      await next({ ".env": "new" }, "v2 new a2");
      match(await type("serf rollback shop"), /^Files that change: \.env$/m);
      await assertHave("v2 old a2");
      // Commands from before secrets were kept apart still pass -keep-files.
      await type("echo newer > .env; serf rollout -retain -keep-files -file=.env shop v2");
      await assertHave("v2 newer a2");

      await next({ "app.tar.gz": "a3", "app.conf": "c3" }, "v3 newer c3 a3");
      match(await next({ "app.conf": "c4" }, "v4 newer c4 a3"), /^Kept from v3@\w{8}: \.env, app\.tar\.gz$/m);
      await next({}, "v5 newer a3");
      await next({ "app.tar.gz": "a6" }, "v6 newer a6", "v5 newer a3");
      match(await next({}, "v6 newer a6"), /^Done: 1 ok, 1 skipped\. Retained$/m);
      // The leader has fetched only lists, and no file.
      const metrics = await (await fetch(`http://${NETWORK}.4:7380/metrics`)).text();
      match(metrics, /^serf_files_received_bytes_total \d{1,4}$/m);

      await next({ "eu.env": "eu" }, "v6 eu a6", "v6 newer a6");
      await next({ "us.env": "us" }, "v6 eu a6", "v6 us a6");
      await next({ "app.tar.gz": "a7" }, "v7 eu a7", "v7 us a7");
      deepEqual(examples, []);

      const refusal = await type("serf rollout -file=.env shop v7", 1);
      ok(refusal.includes("-all-groups"), refusal);
      await type("serf rollback shop v6");
      await assertHave("v6 eu a6", "v6 us a6");

      await target(5, "us");
      await eventually("the new host has caught up", PATIENCE_MS, async () =>
        await type("cat web5.has || true") === "v6 us a6\n");
    }),
);
