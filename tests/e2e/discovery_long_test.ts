/** HAProxy with the configuration of docs/discovery.md, while no agent answers it. */
import { sleep } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { deepEqual } from "../support/assert.ts";
import { HAPROXY, withWebFarm } from "../support/web_farm.ts";

Deno.test({
  name:
    "e2e: HAProxy keeps its servers while its only agent is down for 45 s, and gets updates again afterwards",
  ignore: OURS === undefined || HAPROXY === undefined,
  fn: () =>
    withWebFarm("127.0.180", async (farm) => {
      const front = await farm.agent(1);
      for (const number of [3, 4]) await farm.agent(number, { checks: [farm.serve(number).check()] });
      await farm.startHaproxy();
      await farm.untilBalanced(farm.servers);
      const failures = await farm.underLoad(async () => {
        await front.kill();
        await sleep(45_000);
        await farm.agent(1, { retry_join: [`${farm.network}.3`] });
        farm.servers[0]!.health = 503;
        await farm.untilBalanced(farm.servers.slice(1));
      });
      deepEqual(failures, []);
    }),
});
