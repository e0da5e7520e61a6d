/** A leader from before signatures treats `serf.sig` like any other file. */
import { releasedSerf, RELEASES } from "../../scripts/check/released.ts";
import { testOurs } from "../lab/binaries.ts";
import { match } from "../support/assert.ts";
import { signingShell, startSigningHost } from "../support/signing_host.ts";
import { withWebFarm } from "../support/web_farm.ts";

testOurs(
  "released: 1.7.0 leads a signed rollout, and shows a refusal",
  () =>
    withWebFarm("127.0.234", async (farm) => {
      await startSigningHost(farm);
      const leader = await farm.agent(2, { start_join: [farm.front] }, releasedSerf(RELEASES["1.7.0"]));
      match(await signingShell(farm, leader, "roll $all shop v1"), /^Done: 1 ok/m);
      match(await signingShell(farm, leader, "roll $all shop v2"), /^web1 +FAILED .*another payload/m);
    }),
);
