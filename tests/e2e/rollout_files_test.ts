/** `serf rollout -file` on real agents with a key. The leader has no snapshot and no handler. */
import { eventually, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { deepEqual, equal, match } from "../support/assert.ts";
import { withWebFarm } from "../support/web_farm.ts";

const NETWORK = "127.0.214";
const KEY = "pUqJrVyVRj5jsiYEkM/tFQ==";
const HANDLER =
  'read -r version; cd "$SERF_FILES"; echo "$version $(/usr/bin/cksum * | /usr/bin/xargs)"; /bin/rm *';

testOurs(
  "e2e: a rollout sends files from a path or a pipe",
  (ours) =>
    withWebFarm(NETWORK, async (farm) => {
      const { directory } = farm;
      const target = (number: number) =>
        farm.agent(number, {
          encrypt_key: KEY,
          retry_join: [`${NETWORK}.2`],
          http_addr: `${NETWORK}.${number}:7380`,
          snapshot_path: `${directory}/${number}.snapshot`,
          event_handlers: [{
            command: HANDLER,
            events: ["user:deploy"],
            files: true,
            secrets: [],
            retained: true,
          }],
        });
      await Deno.mkdir(`${directory}/tmp`);
      await farm.configure(1, {
        encrypt_key: KEY,
        retry_join: [`${NETWORK}.2`],
        files_size_limit: 4_000_000,
      });
      const [web2] = await Promise.all([target(2), target(3)]);
      const args = [`-config-file=${directory}/1.json`];
      const leader = await farm.start({
        binary: ours,
        name: "ci",
        host: farm.front,
        args,
        env: { TMPDIR: `${directory}/tmp` },
      });
      let rpc = leader.rpc;
      await Deno.symlink(await Deno.realPath(ours), `${directory}/serf`);
      const type = async (line: string, code = 0) => {
        const env = { PATH: `${directory}:/usr/bin:/bin`, SERF_RPC_ADDR: rpc, TERM: "xterm" };
        const result = await runCommand("/bin/sh", ["-c", `exec 2>&1; ${line}`], { cwd: directory, env });
        equal(result.code, code, `${line}\n${result.stdout}`);
        return result.stdout;
      };
      await eventually("all have joined", PATIENCE_MS, async () =>
        (await type("serf members")).match(/alive/g)?.length === 3);
      await type("mkdir build; head -c 3000000 /dev/urandom > build/app; echo hello > config; : > empty");
      const sums = (await type("cp build/app .; cksum app config empty | xargs; rm app")).trim();

      const first = await type(
        "serf rollout -retain -file=build/app -file=empty -file=config=- deploy v1 < config",
      );
      match(first, /^Sending 3 files \(3\.0 MB\) to 2 hosts: done after \d+ s$/m);
      equal(first.match(new RegExp(`^web[23] +ok .* v1 ${sums}$`, "gm"))?.length, 2, first);
      const screen = await type(
        "script -qec 'serf rollout -retain -file=config -drop=app -drop=empty deploy v2' /dev/null",
      );
      match(screen, /Sending config \(6 B\) to 2 hosts {2}\u2588{10} {2}\d+ s\r\n[^]*web2/);
      match(
        await type("serf rollback deploy"),
        new RegExp(`^Taking back v2.* Going to v1\n[^]*web3 +ok .* v1 ${sums}\n`),
      );
      match(
        await (await fetch(`http://${NETWORK}.2:7380/metrics`)).text(),
        /^serf_files_kept_bytes 3000006$/m,
      );

      for (
        const [line, error] of [
          ["serf rollout -file=none deploy v3", /open none: no such file or directory/],
          ["serf rollout -file=build deploy v3", /build is a directory\. Pack it/],
          [
            "serf rollout -file=build/* deploy v3",
            /-file does not support wildcards\. Repeat it for each file/,
          ],
          [
            "serf rollout -file=app=build/* deploy v3",
            /no such file or directory\. -file does not support wildcards/,
          ],
          ["serf rollout -file=~/app deploy v3", /did not expand the ~\. Use \$HOME/],
          [
            "serf rollout -dry-run deploy v3",
            /No live member has the files of v3, so it would fail on web2 and web3/,
          ],
          ["serf rollout -file= deploy v3", /-file has no path/],
          ["serf rollout -file=- deploy v3", /needs a name\. Use -file=NAME=-/],
          ["true | serf rollout -file=app=- deploy v3", /the pipe for app is empty/],
          ["serf rollout -file=a=- -payload-file=- deploy", /Standard input can be read only once/],
          ["serf rollout -file=..=config deploy v3", /'\.\.' is not a valid file name/],
          ["serf rollout -file=config -file=./config deploy v3", /two files are named 'config'/],
          [
            "serf rollout -file=build/app -file=b=build/app deploy v3",
            /more than 4000000 bytes.*files_size_limit/,
          ],
          ["serf rollout -file=app=- deploy v3 < /dev/zero", /more than 4000000 bytes/],
          [
            "serf rollout deploy $(seq 1000 | tr -d '\\n')",
            /Send it with -file, or raise .* user_event_size_limit/,
          ],
        ]
      ) {
        match(await type(line, 1), new RegExp(`^.*${error.source}.*\n$`));
      }

      match(await type("serf rollout -file config empty deploy v3", 1), /-file takes one path/);
      match(
        await type("bash -c 'serf rollout -dry-run -keep-files -file=<(echo 1) -file=b=<(echo 2) deploy v3'"),
        /^Warning: .* named '\d+'\. To choose a name, use -file=NAME=<\(COMMAND\).*\n(?!Warning)/,
      );
      await type("serf rollout -dry-run deploy v1");
      // The agent has taken the first file when the command reads the pipe. It must not have stored it.
      // Here and below, `3>&1` keeps the pipe open until the redirected command exits.
      await type(
        `(head -c 900000 /dev/zero; find tmp -size +500k 3>&1 > stored) | serf rollout -dry-run -keep-files -file=build/app -file=b=- deploy v3`,
      );
      equal(await type("cat stored"), "");
      // The command has opened all files when it reads the pipe. It reads `changing` after that.
      match(
        await type(
          "cp config changing; touch -d @1 changing; (head -c 1000000 /dev/zero; cat config 3>&1 1<> changing) | " +
            "serf rollout -file=a=- -file=changing deploy v3",
          1,
        ),
        /changing changed while it was being read/,
      );

      equal(await type("find *.snapshot.files tmp/* -perm /077 -path '*files*'"), "");
      await leader.signal("SIGINT");
      deepEqual(
        [...Deno.readDirSync(`${directory}/tmp`)].filter(({ name }) =>
          name.startsWith("serf-files")
        ),
        [],
      );
      rpc = web2.rpc;
      await target(4);
      await eventually(
        "the new host has caught up",
        PATIENCE_MS,
        async () => /v1 +web2, web3, web4/.test(await type("serf deployed")),
      );
      match(await type("serf deployed -log=web4 deploy"), new RegExp(`v1 ${sums}`));
    }),
);
