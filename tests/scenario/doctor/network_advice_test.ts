/** Faults of networks and hosts for which the most obvious advice is wrong. */
import { shellCommand } from "../../../lib/base/shell_command.ts";
import { QUIET_LINK } from "../../../lib/sim/faults.ts";
import { deepEqual, match, ok } from "../../support/assert.ts";
import { codesOf, Site } from "./site.ts";

Deno.test("doctor: it advises setting the MTU if large packets are dropped, even after packet_size was lowered", async () => {
  const [site, n1] = await Site.start(4);
  site.links.change({ datagramBytesMax: 1_250, messageBytesMax: 1_200 }, (from) => from === n1.host);
  const [finding, ...others] = (await site.diagnose(n1)).findings;
  deepEqual([finding.code, others], ["large-packets-dropped", []]);
  match(finding.advice, /^Set the MTU on n1 .* If you cannot, set 'packet_size' to 1200 /);
  for (const member of site.members) {
    site.restart(member, { packet_size: 1_200 });
    await site.run(10_000);
  }
  await site.run(200_000);
  const diagnosis = await site.diagnose();
  deepEqual(codesOf(diagnosis), ["warning report-failed n1"]);
  match(diagnosis.findings[0].advice, /^Set the MTU on n1 /);
  for (const { host } of site.members) site.faults.setLink(n1.host, host, QUIET_LINK);
  deepEqual([await site.codes(), (await site.diagnose()).unchecked], [[], undefined]);
});

Deno.test("doctor: if no report arrives, it blames the path to its own host", async () => {
  const [site] = await Site.start(4);
  site.links.change({ messageBytesMax: 1_000 }, (_, to) => to === site.lb.host);
  deepEqual(await site.codes(), ["warning report-failed n0"]);
});

Deno.test("doctor: a report that times out only once causes no finding", async () => {
  const [site, n1] = await Site.start();
  site.faults.setLink(n1.host, site.lb.host, { messageBytesMax: 1_000 });
  site.later(1_600, () => site.faults.setLink(n1.host, site.lb.host, QUIET_LINK));
  deepEqual(await site.codes(), []);
});

/** The times span the first tests of the diagnosis, the wait for their results, and the second tests. */
for (const afterMs of [2, 4, 1_000, 1_815]) {
  Deno.test(`doctor: an agent that dies ${afterMs} ms into the diagnosis is reported as process-ended`, async () => {
    const [site, n1, n2] = await Site.start(5);
    // With another fault, the diagnosis has a second round of tests.
    if (afterMs > 1_800) n2.crash();
    site.later(afterMs, () => n1.crash());
    const { findings } = await site.diagnose();
    const found = findings.map(({ code, members }) => `${code} ${members}`).sort();
    deepEqual(found, ["process-ended n1", ...afterMs > 1_800 ? ["process-ended n2"] : []]);
  });
}

Deno.test("doctor: an agent that starts during the diagnosis causes no finding", async () => {
  const [site, n1] = await Site.start();
  site.restart(n1, {}, 1_000);
  deepEqual((await site.diagnose()).findings, []);
});

Deno.test("doctor: the commands that it suggests remove terminated instances from the member list", async () => {
  for (const count of [1, 2]) {
    const [site, ...others] = await Site.start(5);
    const terminated = others.slice(0, count);
    for (const machine of terminated) {
      site.links.changeHost(machine.host, { lossRatio: 1 });
      machine.crash();
    }
    await site.run(120_000);
    for (const _ of terminated) {
      const [{ advice, members }] = (await site.diagnose()).findings;
      ok(advice.includes(`\`${shellCommand("serf force-leave -prune", { name: members[0] })}\``), advice);
      ok(advice.includes("`reconnect_timeout`"), advice);
      await site.until(site.lb.agent.forceLeave(members[0], true));
      await site.run(10_000);
    }
    deepEqual([await site.codes(others[3]), others[3].agent.members().length], [[], 5 - count]);
  }
});
