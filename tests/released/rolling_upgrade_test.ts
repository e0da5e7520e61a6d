/** Hosts change between the released version and this one, with their files, while events flow. */
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { deepEqual, equal } from "../support/assert.ts";
import { EventTap } from "../support/event_tap.ts";
import { type ServiceHost, withServiceHosts } from "../support/service_hosts.ts";
import { testReleased } from "./released.ts";

const COMPLAINT = /^.*(?:Missed|Dropped|skipped|damaged|[Ee]rror decoding|unknown type).*$/gm;

/** Sends events through `sender` for as long as `work` takes, each after the one before has run there. */
async function whileFlowing(sender: ServiceHost, sent: string[], work: Promise<void>): Promise<void> {
  const tap = await EventTap.open(sender.agent.rpc, "user");
  let isOver = false;
  const ended = work.finally(() => isOver = true);
  while (!isOver) {
    const payload = `v${sent.push(`v${sent.length + 1}`)}`;
    await tap.send([{ name: "deploy", payload, coalesce: false }]);
    await sender.reaches(payload);
  }
  tap.close();
  await ended;
}

testReleased(
  "a rolling upgrade and the way back repeat and lose no event",
  ({ ours, theirs }) =>
    withServiceHosts("127.0.173", async (add) => {
      const hosts = ["a", "b", "c"].map(add);
      const sent: string[] = [];
      for (const host of hosts) await host.boot(theirs);
      for (const binary of [ours, theirs, ours]) {
        for (const [index, host] of hosts.entries()) {
          const { agent } = host;
          await whileFlowing(
            hosts.at(index - 1)!,
            sent,
            agent.signal("SIGTERM").then(() => host.boot(binary)),
          );
          // Members hold events for others in memory only.
          for (const each of hosts) equal(await each.reaches(sent.at(-1)!), sent.join(" "), each.name);
          deepEqual(agent.output.match(COMPLAINT), null);
        }
      }
    }),
);

testReleased(
  "a host that has only joined with the released version runs no old event",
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
