/** `-keep-files` in a cluster that has a member of version 1.5.0. */
import { eventually, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { existing, OURS } from "../lab/binaries.ts";
import { releasedSerf, RELEASES } from "../../scripts/check/released.ts";
import { match } from "../support/assert.ts";
import { withWebFarm } from "../support/web_farm.ts";

const OLDER = existing(releasedSerf(RELEASES["1.5.0"]));
const HANDLER = { command: '/bin/cat "$SERF_FILES"/*', events: ["user:deploy"], files: true, retained: true };

Deno.test({
  name: "released: a 1.5.0 agent cannot lead a rollout with -keep-files, but can be its only target",
  ignore: OURS === undefined || OLDER === undefined,
  fn: () =>
    withWebFarm("127.0.215", async (farm) => {
      const { directory } = farm;
      const config = { snapshot_path: `${directory}/1.snapshot`, event_handlers: [HANDLER] };
      const older = await farm.agent(1, config, OLDER);
      const ours = await farm.agent(2);
      const type = async ({ rpc }, line: string) => {
        const { stdout, stderr } = await runCommand(OURS!, line.split(" "), {
          cwd: directory,
          env: { SERF_RPC_ADDR: rpc },
        });
        return stderr + stdout;
      };
      await eventually("both have joined", PATIENCE_MS, async () =>
        (await type(ours, "members")).includes("web1"));
      for (const name of ["code1", "code2", "key"]) {
        await Deno.writeTextFile(`${directory}/${name}`, `${name};`);
      }

      match(
        await type(older, "rollout -retain -file=app=code1 -file=key deploy v1"),
        /^web1 +ok .* code1;key;$/m,
      );
      const line = "rollout -retain -keep-files -file=app=code2 deploy v2";
      match(
        await type(older, line),
        /^This agent is older than 1\.6\.0 and does not support -keep-files\..*\n$/,
      );
      match(
        await type(ours, line),
        /^web1 +ok .* code2;key;\nKept from v1@\w{8}: key\nDone: 1 ok\. Retained$/m,
      );
    }),
});
