/** A cluster of more than 32 real agents relays its events, except while HashiCorp's agent is a member. */
import { deepEqual } from "../support/assert.ts";
import { EventTap } from "../support/event_tap.ts";
import { commandAt, eventually, PATIENCE_MS, withPeers } from "../lab/agents.ts";
import { OURS, testBoth, THEIRS } from "../lab/binaries.ts";

const FIRST = "127.0.85.1";

async function sentByRoute(): Promise<Map<string, string>> {
  const text = await (await fetch(`http://${FIRST}:8080/metrics`)).text();
  return new Map(
    Array.from(text.matchAll(/^serf_user_events_sent_total\{route="(\w+)"\} (\d+)/gm), (row) => row.slice(1)),
  );
}

/** Sends an event from the first agent, and waits until all have it. @returns its route. */
async function routeOf(taps: readonly EventTap[]): Promise<string> {
  const before = await sentByRoute();
  const payload = crypto.randomUUID();
  await taps[0].send([{ name: "note", payload, coalesce: false }]);
  const counts = () =>
    taps.map(({ received }) => received.filter((event) => event.payload === payload).length);
  await eventually("all have the event", 2 * PATIENCE_MS, () => !counts().includes(0));
  deepEqual(counts(), taps.map(() => 1));
  return [...await sentByRoute()].find(([route, count]) => count !== before.get(route))[0];
}

for (const args of [[], ["-encrypt=AAECAwQFBgcICQoLDA0ODw=="]]) {
  testBoth(
    `33 agents relay events, but gossip them while HashiCorp's agent is a member, ${
      args.length ? "encrypted" : "plain"
    }`,
    () =>
      withPeers(async (start) => {
        const taps: EventTap[] = [];
        let count = 0;
        const add = async (binary: string, flag = `-join=${FIRST}`) => {
          const agent = await start({
            binary,
            name: `n${++count}`,
            host: `127.0.85.${count}`,
            args: [...args, flag],
          });
          taps.push(await EventTap.open(agent.rpc, "user"));
          return agent;
        };
        // A ping that is lost on a busy machine suspends the relays for a while.
        const untilRelayed = () =>
          eventually("relays", PATIENCE_MS, async () => await routeOf(taps) === "relayed", 1_000);
        try {
          await add(OURS, `-http-addr=${FIRST}:8080`);
          while (count < 33) await add(OURS);
          await untilRelayed();
          const standard = await add(THEIRS);
          deepEqual(await routeOf(taps), "gossiped");
          taps.pop().close();
          await commandAt(OURS, standard, "leave");
          await untilRelayed();
        } finally {
          for (const tap of taps) tap.close();
        }
      }),
  );
}
