/** Tests user events in a cluster of this version and HashiCorp's agents. */
import { deepEqual } from "../support/assert.ts";
import { EventTap } from "../support/event_tap.ts";
import { SPREAD_MS } from "../support/mixed_cluster.ts";
import { type AgentSpec, commandAt, eventually, type RunningAgent, withPeers } from "../lab/agents.ts";
import { testBoth, THEIRS } from "../lab/binaries.ts";

const KEY = "AAECAwQFBgcICQoLDA0ODw==";
/** More than the 16 events with which a burst begins. HashiCorp's agents must get them by gossip all the same. */
const BURST = 40;
/** A busy machine causes warnings about probes and pauses. */
const COMPLAINT = /^.*\[(WARN|ERR)\] (?!.*(ping|probe|Refuting|suspect|did not run)).*$/gim;

async function checkEvents(
  binaries: Readonly<Record<string, string>>,
  args: readonly string[],
  start: (spec: AgentSpec) => Promise<RunningAgent>,
): Promise<void> {
  const agents: RunningAgent[] = [];
  const taps: EventTap[] = [];
  const sent: string[] = [];
  /** A join is a push/pull. It brings copies of the events without their numbers, and what gossip has missed. */
  const exchange = () =>
    Promise.all(agents.map((agent) => {
      const others = agents.filter((other) => other !== agent).map(({ spec }) => spec.host);
      return commandAt(THEIRS!, agent, "join", "-replay", ...others);
    }));
  const send = async (round: string, count: number) => {
    await Promise.all(taps.map((tap, i) => {
      const payloads = Array.from({ length: count }, (_, n) => `${round} ${i} ${n}`);
      sent.push(...payloads);
      return tap.send(payloads.map((payload) => ({ name: "note", payload, coalesce: false })));
    }));
  };
  const hasAll = ({ received }: EventTap) =>
    new Set(received.map(({ payload }) => payload)).size === sent.length;
  const areWhole = () => taps.every(hasAll);
  const exchangeUntilWhole = () => eventually("all events", SPREAD_MS, () => exchange().then(areWhole));
  try {
    for (const [name, binary] of Object.entries(binaries)) {
      agents.push(await start({ binary, name, host: `127.0.84.${agents.length + 1}`, args }));
      taps.push(await EventTap.open(agents.at(-1)!.rpc, "user"));
    }
    await exchange();
    // Gossip misses a member only rarely.
    await send("gossip", BURST);
    await eventually("most events by gossip", SPREAD_MS, () => {
      return taps.every(({ received }) => received.length >= 0.9 * sent.length);
    });
    await exchangeUntilWhole();
    // Here, copies overtake the numbered events.
    await Promise.all([send("overtaken", BURST), exchange()]);
    await exchangeUntilWhole();
    await eventually("the end of gossip", SPREAD_MS, async () => {
      const infos = await Promise.all(agents.map((agent) => commandAt(THEIRS!, agent, "info")));
      return infos.every((info) => /\bevent_queue = 0$/m.test(info));
    }, 500);
    await send("last", 1);
    await exchangeUntilWhole();
    for (const { received } of taps) {
      deepEqual(received.map(({ payload }) => payload).sort(), sent.toSorted());
    }
    for (const { name, output } of agents) deepEqual([name, output.match(COMPLAINT)], [name, null]);
  } finally {
    for (const tap of taps) tap.close();
  }
}

for (const [kind, args] of [["plain", []], ["encrypted", [`-encrypt=${KEY}`]]] as const) {
  testBoth(
    `beside HashiCorp's agents, every member gets each event once, and no agent complains: ${kind}`,
    (ours, theirs) => {
      const binaries = { o1: ours, o2: ours, h1: theirs, h2: theirs };
      return withPeers((start) => checkEvents(binaries, args, start));
    },
  );
}
