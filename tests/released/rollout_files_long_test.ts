/** Rollouts with files in a cluster that has a member of version 1.4.0. */
import { eventually, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { existing, OURS } from "../lab/binaries.ts";
import { releasedSerf, RELEASES } from "../../scripts/check/released.ts";
import { match, ok } from "../support/assert.ts";
import { withWebFarm } from "../support/web_farm.ts";

const OLDER = existing(releasedSerf(RELEASES["1.4.0"]));
const HANDLER = {
  command: '/bin/cat "${SERF_FILES:-/dev}/${SERF_FILES:+app}" 2>&- || /bin/cat',
  events: ["user:deploy"],
  retained: true,
};

Deno.test({
  name:
    "released: a 1.4.0 agent gets the payload without the files, relays the retained value, and can lead without -file",
  ignore: OURS === undefined || OLDER === undefined,
  fn: () =>
    withWebFarm("127.0.215", async (farm) => {
      const { directory } = farm;
      const start = (number: number, keys: object, binary?: string) =>
        farm.agent(number, {
          snapshot_path: `${directory}/${number}.snapshot`,
          event_handlers: [{ ...HANDLER, ...keys }],
        }, binary);
      const older = await start(1, {}, OLDER);
      const ours = await start(2, { files: true });
      const type = async ({ rpc }, ...args: string[]) => {
        const { stdout, stderr } = await runCommand(OURS!, args, {
          cwd: directory,
          env: { SERF_RPC_ADDR: rpc },
        });
        return stderr + stdout;
      };
      await eventually("both have joined", PATIENCE_MS, async () =>
        (await type(ours, "members")).includes("web1"));
      await Deno.writeTextFile(`${directory}/app`, "content\n");

      match(
        await type(older, "rollout", "-file=app", "deploy", "v1"),
        /this agent is older than 1\.5\.0, so nothing was done/,
      );
      const first = await type(ours, "rollout", "-retain", "-file=app", "deploy", "v1");
      match(first, /^Warning: the files will not be sent with the payload to web1/);
      match(first, /^web1 +ok .* v1\nweb2 +ok .* content\nDone: 2 ok\. Retained$/m);
      match(
        await type(older, "rollout", "-retain", "deploy", "v1"),
        /^web2 +ok .* content\nweb1 +ok .*\nDone: 2 ok\. Retained$/m,
      );

      const late = await start(3, { files: true });
      await eventually("the new host has caught up", PATIENCE_MS, async () =>
        /^deploy +v1 +web1, web2, web3 .*Retained\n$/.test(await type(late, "deployed")));
      match(await type(late, "deployed", "-log=web3", "deploy"), /content/);
      ok(!older.output.includes("[ERR] memberlist: failed to receive"), older.output);
    }),
});
