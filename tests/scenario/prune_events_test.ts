/** Handlers hear that a pruned member is gone before it is reaped. See protocol.md D.13. */
import { match } from "../support/assert.ts";
import { MEMBER_STATUS_NAMES } from "../../lib/serf/members/member.ts";
import { Site } from "../lab/reboots/site.ts";

const ENDS = {
  "was killed": (_, host) => host.crash(),
  "lost power": (site, host) => site.cutPower(host),
  "is still leaving": (site, host) => (site.shutDown(host), site.run(50)),
};

for (const [end, stop] of Object.entries(ENDS)) {
  Deno.test(`pruning a member that ${end} delivers one departure, and then the reap`, async () => {
    const site = new Site(1, 3);
    await site.init();
    const [gone, ...others] = site.members;
    const seen = others.map(({ agent }) => {
      const types = [];
      agent.onEvent(({ type, members }) => types.push(`${type} ${MEMBER_STATUS_NAMES[members[0].status]}`));
      return types;
    });
    await stop(site, gone);
    await site.until(others[0].agent.forceLeave(gone.name, true));
    await site.run(30_000);
    for (const types of seen) match(types.join(), /^member-(leave left|failed failed),member-reap left$/);
  });
}
