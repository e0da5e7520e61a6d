/** Agents that know no retained values never make a host go back to an earlier version. */
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";
import { equal } from "../support/assert.ts";
import { type ServiceHost, withServiceHosts } from "../support/service_hosts.ts";
import { allAlive, allPrint, catchingUp, stayAt } from "../support/deploy_hosts.ts";

const NETWORK = "127.181.0";
const NO_HANDLER = { event_handlers: [] };

/** v1 is retained, and a canary has v2. @param meanwhile happens while its agent is stopped. */
function canaryReturns(ours: string, meanwhile: (canary: ServiceHost) => Promise<void>): Promise<void> {
  return withServiceHosts(NETWORK, async (add) => {
    const leader = add("leader");
    const canary = add("canary");
    await leader.boot(ours, NO_HANDLER);
    await canary.boot(ours, catchingUp(canary));
    await leader.run("rollout", "-retain", "deploy", "v1");
    // The canary is the only host, so its version would be retained by default.
    await leader.run("rollout", "-retain=false", "-node=canary", "deploy", "v2");
    await canary.agent.signal("SIGTERM");
    await meanwhile(canary);
    await canary.boot(ours, catchingUp(canary));
    await allPrint([canary], /v1/, "retained", "deploy");
    await stayAt([canary], "v1 v2");
    await allAlive([leader, canary]);
    await leader.run("event", "-retain", "deploy", "v3");
    equal(await canary.reaches("v3"), "v1 v2 v3");
  });
}

/** The event makes the other agent write its files. */
async function runFor(host: ServiceHost, binary: string): Promise<void> {
  await host.boot(binary);
  await host.run("event", "-coalesce=false", "other");
  await eventually("the event", PATIENCE_MS, () => host.agent.output.includes("user-event: other"));
  await host.agent.signal("SIGTERM");
}

testBoth(
  "a canary keeps its version after temporarily running HashiCorp's agent",
  (ours, theirs) => canaryReturns(ours, (canary) => runFor(canary, theirs)),
);

testBoth(
  "a canary keeps its version after SNAPSHOT.events is deleted",
  (ours) => canaryReturns(ours, ({ directory }) => Deno.remove(`${directory}/snapshot.events`)),
);

testBoth(
  "a retained handler skips an outdated event from HashiCorp's agent, but runs the next one",
  (ours, theirs) =>
    withServiceHosts(NETWORK, async (add) => {
      const web = add("web");
      const sender = add("sender");
      await web.boot(ours, catchingUp(web));
      await sender.boot(theirs, { retry_join: [] });
      await sender.run("event", "deploy", "v1");
      // The two have not met, so other events must bring the Lamport time past that of v1.
      for (const name of ["one", "two", "three"]) await web.run("event", name);
      await web.run("rollout", "-retain", "deploy", "v2");
      await web.run("join", "-replay", sender.address);
      const isDecided = async () =>
        web.agent.output.includes("Skipped the event 'deploy'") || await web.ran() !== "v2";
      await eventually("the verdict on v1", PATIENCE_MS, isDecided);
      await sender.run("event", "deploy", "v3");
      equal(await web.reaches("v3"), "v2 v3");
    }),
);
