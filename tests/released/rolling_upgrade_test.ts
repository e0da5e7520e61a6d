/** Hosts change between the released version and this one, with their files, while events flow. */
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { deepEqual, equal } from "../support/assert.ts";
import { EventTap } from "../support/event_tap.ts";
import { type ServiceHost, withServiceHosts } from "../support/service_hosts.ts";
import { testReleased } from "./released.ts";

const COMPLAINT = /^.*(?:Missed|Dropped|skipped|damaged|[Ee]rror decoding|unknown type).*$/gm;

const EVENTS_WHILE_DOWN = 3;

/**
 * Stops the agent of `host` while `sender` sends events, and then sends some more. Each event is sent after the previous
 * one has run on `sender`.
 */
async function stopWhileFlowing(host: ServiceHost, sender: ServiceHost, sent: string[]): Promise<void> {
  const tap = await EventTap.open(sender.agent.rpc, "user");
  const send = async () => {
    const payload = `v${sent.push(`v${sent.length + 1}`)}`;
    await tap.send([{ name: "deploy", payload, coalesce: false }]);
    await sender.reaches(payload);
  };
  let isOver = false;
  const stopping = host.agent.signal("SIGTERM").finally(() => isOver = true);
  while (!isOver) await send();
  await stopping;
  for (let i = 0; i < EVENTS_WHILE_DOWN; i++) await send();
  tap.close();
}

testReleased(
  "no event is lost or repeated during a rolling upgrade and downgrade",
  ({ ours, theirs }) =>
    withServiceHosts("127.0.173", async (add) => {
      const hosts = ["a", "b", "c"].map(add);
      const sent: string[] = [];
      for (const host of hosts) {
        // Make the agent wait for its handlers before it exits, as it does under systemd. Otherwise, a slow run could
        // finish after the runs of the next agent.
        host.env["container"] = "test";
        await host.boot(theirs);
      }
      for (const binary of [ours, theirs, ours]) {
        for (const [index, host] of hosts.entries()) {
          await stopWhileFlowing(host, hosts.at(index - 1)!, sent);
          deepEqual(host.agent.output.match(COMPLAINT), null);
          // Send nothing until the host has caught up. A newer event would wait only 5 s for the missing ones, and on a
          // busy machine, the agent can take longer than that to rejoin and fetch them.
          await host.boot(binary);
          // Members hold events for others in memory only.
          for (const each of hosts) {
            equal(await each.reaches(sent.at(-1)!), sent.join(" "), `${each.name}:\n${each.agent.output}`);
          }
        }
      }
    }),
);

testReleased(
  "a host that is upgraded right after its first join runs no old event",
  ({ ours, theirs }) =>
    withServiceHosts("127.0.173", async (add) => {
      const seed = add("seed");
      const web = add("web");
      const fresh = add("fresh");
      for (const host of [seed, web]) await host.boot(theirs);
      await seed.run("event", "deploy", "v1");
      await web.reaches("v1");
      await fresh.boot(theirs);
      await fresh.agent.signal("SIGTERM");
      await fresh.boot(ours);
      await eventually("the rejoin", PATIENCE_MS, () => fresh.agent.output.includes("EventMemberJoin: web"));
      await seed.run("join", "-replay", fresh.address);
      await seed.run("event", "deploy", "v2");
      equal(await fresh.reaches("v2"), "v2");
    }),
);
