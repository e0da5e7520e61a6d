/** `serf rollout -keep-files` on real agents, as in files.md. The leader has no snapshot and no handler. */
import { eventually, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { equal, match } from "../support/assert.ts";
import { withWebFarm } from "../support/web_farm.ts";

const NETWORK = "127.0.214";
const HANDLER = 'cd "$SERF_FILES"; echo "$(/usr/bin/cksum < app.tar.gz) $(/bin/cat .env)"';

testOurs(
  "e2e: -keep-files lets a rollout change only the code, or only the secret",
  (ours) =>
    withWebFarm(NETWORK, async (farm) => {
      const { directory } = farm;
      const common = { encrypt_key: "pUqJrVyVRj5jsiYEkM/tFQ==", retry_join: [`${NETWORK}.2`] };
      const target = (number: number) =>
        farm.agent(number, {
          ...common,
          snapshot_path: `${directory}/${number}.snapshot`,
          event_handlers: [{ command: HANDLER, events: ["user:shop"], files: true, retained: true }],
        });
      await Promise.all([target(2), target(3)]);
      const leader = await farm.agent(4, { ...common, http_addr: `${NETWORK}.4:7380` });
      await Deno.symlink(await Deno.realPath(ours), `${directory}/serf`);
      const type = async (line: string) => {
        const env = { PATH: `${directory}:/usr/bin:/bin`, SERF_RPC_ADDR: leader.rpc };
        const { code, stdout } = await runCommand("/bin/sh", ["-ec", `exec 2>&1; ${line}`], {
          cwd: directory,
          env,
        });
        equal(code, 0, `${line}\n${stdout}`);
        return stdout;
      };
      const build = async () => (await type("head -c 3000000 /dev/urandom | tee app.tar.gz | cksum")).trim();
      const assertRan = (output: string, text: string) =>
        equal(output.match(new RegExp(`^web[23] +ok .* ${text}$`, "gm"))?.length, 2, output);
      await eventually(
        "all have joined",
        PATIENCE_MS,
        async () => (await type("serf members")).match(/alive/g)?.length === 3,
      );

      await build();
      await type("echo old > .env; serf rollout -retain -file=app.tar.gz -file=.env shop v1; rm .env");
      const sum = await build();
      const code = await type("serf rollout -retain -keep-files -file=app.tar.gz shop v2; rm app.tar.gz");
      match(code, /^Kept from v1@\w{8}: \.env$/m);
      assertRan(code, `${sum} old`);
      const secret = await type("echo new > .env; serf rollout -retain -keep-files -file=.env shop v2");
      match(secret, /^Kept from v2@\w{8}: app\.tar\.gz$/m);
      assertRan(secret, `${sum} new`);
      // The leader has fetched only the lists of the bases.
      match(
        await (await fetch(`http://${NETWORK}.4:7380/metrics`)).text(),
        /^serf_files_received_bytes_total \d{1,4}$/m,
      );

      const back = await type("serf rollback shop");
      match(back, /^Files that change: \.env$/m);
      assertRan(back, `${sum} old`);
    }),
);
