/** Pings that are lost while an agent restarts say nothing about the network. */
import type { Machine } from "../../lab/doctor/machine.ts";
import { verdictOf } from "../../../lib/doctor/verdict.ts";
import { deepEqual, equal } from "../../support/assert.ts";
import { Site } from "./site.ts";

const AWAY_MS = 2_500;

const RESTARTS = {
  "restarted": (site: Site, host: Machine) => site.restart(host, {}, AWAY_MS),
  "killed and started": (site: Site, host: Machine) => site.crashAndRestart(host, AWAY_MS),
  "restarted after a leave": async (site: Site, host: Machine) => {
    await site.until(host.agent.leave());
    site.restart(host, {}, AWAY_MS);
  },
  "replaced by HashiCorp's": (site: Site, host: Machine) => site.replaceByHashicorp(host, AWAY_MS),
};

for (const [title, restart] of Object.entries(RESTARTS)) {
  Deno.test(`doctor: it suspects no packet loss after the agents were ${title} one at a time`, async () => {
    const [site, ...hosts] = await Site.start(5);
    for (const host of hosts) {
      await restart(site, host);
      await site.run(AWAY_MS + 3_000);
      const diagnosis = await site.diagnose();
      deepEqual([diagnosis.notes, verdictOf(diagnosis)], [undefined, "No problems found"]);
    }
  });
}

Deno.test("doctor: it still finds packet loss that continues after a restart", async () => {
  const [site, n1] = await Site.start(5);
  site.links.changeHost(n1.host, { lossRatio: 0.1 });
  site.restart(n1, {}, AWAY_MS);
  await site.run(180_000);
  equal((await site.codes()).join(), "warning packet-loss n1");
});
