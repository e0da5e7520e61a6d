/** A host that died before an agent started still shows up on that agent, because its peers list it. */
import type { Machine } from "../../lab/doctor/machine.ts";
import { statusText } from "../../../lib/cli/diagnostics/status_text.ts";
import { ANY_HOST, CutKind } from "../../../lib/sim/faults.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { Site } from "./site.ts";

/** What `serf services` says about web, and how many members `serf members` lists. */
async function view(site: Site, { agent }: Machine): Promise<string> {
  const { services: [{ passing, total }] } = await site.until(agent.services(""));
  return `${passing} of ${total}, ${agent.members().length} members`;
}

async function findings(site: Site, at: Machine): Promise<string[]> {
  return (await site.codes(at)).filter((code) => code.startsWith("error"));
}

async function afterRestart(size = 3): Promise<[Site, ...Machine[]]> {
  const [site, n1, n2, ...others] = await Site.start(size);
  n2.crash();
  await site.run(60_000);
  site.restart(n1);
  await site.run(30_000);
  return [site, n1, n2, ...others];
}

Deno.test("doctor: a restarted agent shows the host that its peers list as failed, until it returns", async () => {
  const [site, n1, n2] = await afterRestart();
  deepEqual(await findings(site, n1), ["error member-failed n2"]);
  equal(await view(site, n1), "2 of 3, 2 members");
  const status = statusText(await site.until(n1.agent.report()), Infinity, (_, text) => text);
  match(status, /1 failed, 2 alive[^]*^n2 .* failed .*\n {2}failed: n0 lists it as failed/m);
  site.start(n2);
  await site.run(30_000);
  deepEqual([await findings(site, n1), await view(site, n1)], [[], "3 of 3, 3 members"]);
});

Deno.test("doctor: a new agent shows it too, and can remove it", async () => {
  for (const prune of [false, true]) {
    const [site] = await afterRestart(8);
    const [spare] = site.spares;
    site.start(spare);
    await site.run(30_000);
    equal(await view(site, spare), "8 of 9, 8 members");
    await site.until(spare.agent.forceLeave("n2", prune));
    await site.run(5_000);
    deepEqual([await view(site, spare), await findings(site, spare)], ["8 of 8, 8 members", []]);
  }
});

Deno.test("doctor: an agent that joins while a host is only suspected learns of its failure", async () => {
  const [site, , n2] = await Site.start();
  const [spare] = site.spares;
  site.pause(n2, 600_000);
  while (!(await site.until(site.lb.agent.report())).members.some(({ accusers }) => accusers.length > 0)) {
    await site.run(100);
  }
  site.start(spare);
  await site.run(1_500);
  match(await view(site, spare), / of 3, 3 members/);
  await site.run(60_000);
  equal(await view(site, spare), "3 of 4, 3 members");
});

Deno.test("services: a member whose TCP port is blocked delays only the first answer, and is asked again", async () => {
  const [site, n1, n2] = await Site.start(3);
  site.faults.cut(ANY_HOST, n2.host, CutKind.handshakes);
  site.restart(n1);
  await site.run(30_000);
  const isPrompt = async () => {
    let isAnswered = false;
    void n1.agent.services("").then(() => isAnswered = true);
    await site.run(200);
    const result = isAnswered;
    await site.run(3_000);
    return result;
  };
  deepEqual([await isPrompt(), await isPrompt(), await isPrompt()], [false, true, true]);
  const version = async () =>
    (await site.until(n1.agent.report())).members.find(({ name }) => name === "n2").version;
  equal(await version(), "");
  site.faults.heal();
  await site.run(3_000);
  await isPrompt();
  match(await version(), /^\d/);
});
