/** `serf rollout` deploys nothing from a pipe that may have been cut short. */
import { testOurs } from "../lab/binaries.ts";
import { deepEqual, equal, match } from "../support/assert.ts";
import { withWebFarm } from "../support/web_farm.ts";

const NETWORK = "127.0.239";
/** `zeros` ends in the middle of a file that looks like an end marker. `between` ends after a whole file. */
const INPUTS =
  `mkdir src; head -c 1500160 /dev/urandom > src/a; head -c 9000 /dev/zero > src/b; echo c > src/c
tar -cf whole.tar -C src a b c; gzip -k whole.tar
head -c $((512 + 1500160)) whole.tar > between; head -c $((1024 + 1500160 + 4096)) whole.tar > zeros
for i in $(seq 40); do dd if=src/a of=holes bs=4096 count=1 seek=$((4 * i)) status=none; done
tar -S -cf sparse.tar holes src/a`;

const REFUSED = [
  ["head -c 1000000 whole.tar.gz", "gzip"],
  ["head -c -1 whole.tar.gz", "gzip"],
  ["(cat whole.tar.gz; head -c 100 whole.tar.gz)", "gzip"],
  ["head -c 300 whole.tar", "tar"],
  ["head -c 1000000 whole.tar", "tar"],
  ["cat between", "tar"],
  ["cat zeros", "tar"],
  ["gzip < between", "tar"],
  ["head -c 1000000 sparse.tar", "tar"],
];
const ACCEPTED = [
  "cat whole.tar",
  "cat whole.tar.gz",
  "cat sparse.tar",
  "(cat whole.tar.gz; head -c 2000000 /dev/zero)",
  "(gzip < src/a; gzip < src/c)",
  "tar --format=pax -czf - src",
  "cat src/b",
  "echo text",
];

testOurs(
  "e2e: a rollout refuses piped input that is cut short",
  (ours) =>
    withWebFarm(NETWORK, async (farm) => {
      const { directory } = farm;
      const { rpc } = await farm.agent(2, {
        snapshot_path: `${directory}/snapshot`,
        event_handlers: [{ command: `/bin/cat >> ${directory}/runs`, events: ["user:deploy"], files: true }],
      });
      const shell = async (line) => {
        const env = { SERF: ours, SERF_RPC_ADDR: rpc };
        const { code, stdout, stderr } = await new Deno.Command("bash", {
          args: ["-c", line],
          cwd: directory,
          env,
        }).output();
        return { code, out: new TextDecoder().decode(stdout), err: new TextDecoder().decode(stderr) };
      };
      const rollout = (producer, payload) =>
        `${producer} | "$SERF" rollout -observe=0s -file=app=- deploy ${payload}`;
      equal((await shell(INPUTS)).code, 0);

      for (const [producer, format] of REFUSED) {
        const { code, out } = await shell(rollout(producer, "cut"));
        equal(code, 1, producer);
        match(
          out,
          new RegExp(`^Error sending the files: the ${format} data for app is incomplete after .*\n$`),
        );
      }
      // As after a killed ssh client, the output has no reader by the time that the input ends.
      const late = "(until test -e closed; do sleep 0.1; done; echo text)";
      const commands = [
        rollout(late, "cut"),
        rollout(late, "cut -format=json"),
        `${late} | "$SERF" rollout -payload-file=- deploy`,
      ];
      for (const command of commands) {
        const { err } = await shell(`rm -f closed; ${command} | (exec <&-; touch closed)`);
        match(err, /^Nothing was deployed, because the output is closed/, command);
      }
      for (const [index, producer] of ACCEPTED.entries()) {
        const { code, out, err } = await shell(rollout(producer, `${index} -format=json`));
        deepEqual([code, JSON.parse(out).results.length], [0, 1], `${producer}: ${err}`);
      }
      equal(await Deno.readTextFile(`${directory}/runs`), ACCEPTED.map((_, index) => `${index}\n`).join(""));
    }),
);
