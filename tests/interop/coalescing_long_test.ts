/** Coalescing of user events in a cluster of three HashiCorp agents and three of ours. */
import { deepEqual, equal } from "../support/assert.ts";
import { eventually } from "../lab/agents.ts";
import { EventTap } from "../support/event_tap.ts";
import { NAMES, SPREAD_MS, testMixed } from "../support/mixed_cluster.ts";
import { linesOf, writesEventsTo } from "./event_files.ts";
import { withAttempts } from "../support/attempts.ts";

/** The events of one coalescing period, and whether each is delivered. */
function burst(round: string): { name: string; payload: string; coalesce: boolean; survives: boolean }[] {
  return [
    { name: "deploy", payload: `${round}-first`, coalesce: true, survives: false },
    { name: "deploy", payload: `${round}-second`, coalesce: true, survives: false },
    { name: "restart", payload: `${round}-alone`, coalesce: true, survives: true },
    { name: "deploy", payload: `${round}-single`, coalesce: false, survives: true },
    { name: "alarm", payload: `${round}-one`, coalesce: false, survives: true },
    { name: "alarm", payload: `${round}-two`, coalesce: false, survives: true },
    { name: "deploy", payload: `${round}-last`, coalesce: true, survives: true },
  ];
}

/**
 * Sends one burst and waits until every agent has received the expected events, each once per stream and handler.
 * @returns received events that should have been coalesced. Agents can receive such events if gossip is late.
 */
async function sendBurst(
  taps: ReadonlyMap<string, EventTap>,
  from: string,
  directory: string,
  round: string,
) {
  const sent = burst(round);
  await taps.get(from)!.send(sent);
  const survivors = sent.filter(({ survives }) => survives).map(({ name, payload }) => `${name} ${payload}`);
  const tooMuch: string[] = [];
  for (const [name, tap] of taps) {
    let streamed: string[] = [];
    let handled: string[] = [];
    await eventually(`${name} receives ${survivors}`, SPREAD_MS, async () => {
      const isOfThisRound = (line: string) => line.includes(` ${round}-`);
      streamed = tap.received.map((record) => `${record.name} ${record.payload}`).filter(isOfThisRound);
      handled = (await linesOf(`${directory}/${name}`)).filter(isOfThisRound);
      return survivors.every((line) => streamed.includes(line) && handled.includes(line));
    }).catch((error: Error) => {
      throw new Error(`${error.message}; its stream has ${streamed}, its handler ${handled}`);
    });
    deepEqual(streamed.toSorted(), handled.toSorted(), `${name}: stream and handler hear the same`);
    equal(new Set(streamed).size, streamed.length, `${name} receives each once: ${streamed}`);
    tooMuch.push(...streamed.filter((line) => !survivors.includes(line)).map((line) => `${name}: ${line}`));
  }
  return tooMuch;
}

testMixed(
  "interop: both programs coalesce user events in the same way, for streams and handlers",
  { network: "127.0.52" },
  async (cluster, directory) => {
    await cluster.form(NAMES, (name) => [writesEventsTo(`${directory}/${name}`)]);
    const taps = new Map<string, EventTap>();
    try {
      for (const [name, { rpc }] of cluster.agents) taps.set(name, await EventTap.open(rpc, "user"));
      for (const from of ["o1", "h1"]) {
        let round = 0;
        await withAttempts(async () =>
          deepEqual(await sendBurst(taps, from, directory, `${from}-${++round}`), [])
        );
      }
    } finally {
      for (const tap of taps.values()) tap.close();
    }
  },
);
