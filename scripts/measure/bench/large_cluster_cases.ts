/** Measures the requests whose cost grows with the cluster, on one agent with fake members that each run a service. */
import { DEFAULT_WEIGHT } from "../../../lib/base/service_copy.ts";
import { NodeStatus } from "../../../lib/memberlist/state/node_state.ts";
import { encodeMeta } from "../../../lib/serf/members/tags.ts";
import { PATIENCE_MS, type RunningAgent, sleep } from "../../../tests/lab/agents.ts";
import { ask, encodeQuery } from "../../../tests/lab/dns_client.ts";
import { injectMembers, memberAt } from "./inject.ts";
import { cpuMicros, memoryKib } from "./measure.ts";
import { figure, type Group, sharedMeters, type Side } from "./meter.ts";
import { PlainClient } from "./plain_client.ts";
import { startResponder } from "./responder.ts";
import { startAgent } from "./subjects.ts";

const HTTP_PORT = 7380;
const DNS_PORT = 8600;
/** The requests to each path that count. One more comes first, and loads the code. */
const REQUESTS = 5;
/** The agent has merged and gossiped new members within this time. */
const SETTLE_MS = 3_000;
const ROUNDS = [3, 1] as const;
const COPY = { service: "web", value: "8080", state: "passing", weight: DEFAULT_WEIGHT } as const;

interface Crowd extends AsyncDisposable {
  readonly agent: RunningAgent;
  /** Announces all members again, in this state. Their `version` tag follows the incarnation. */
  announce(state: NodeStatus, incarnation: number): Promise<void>;
}

function limited(what: string, unit: string, max: number) {
  return figure(what, unit, { of: "limit", max }, ROUNDS);
}

/** @param listMsMax the goal for the requests that cover all members. */
export function reportGroup(size: number, listMsMax: number): Group {
  return {
    name: `reports-${size}`,
    roles: ["ours"],
    figures: [
      limited(`CPU for /v1/members/NAME, ${size} members`, "ms", 10),
      limited(`CPU for /metrics, ${size} members`, "ms", listMsMax),
      limited(`CPU for /v1/services, ${size} members`, "ms", listMsMax),
      limited(`CPU for the return of ${size} members that had left`, "ms", size / 10),
    ],
    open: (side) => {
      const meters = sharedMeters(() => runReports(side, size), [
        "member",
        "metrics",
        "services",
        "returned",
      ]);
      return Promise.resolve({ meters, close: () => Promise.resolve() });
    },
  };
}

export const FIRST_QUERY_GROUP: Group = {
  name: "first-dns-query",
  roles: ["ours"],
  figures: [
    limited("longest pause during the first DNS query, 10000 members with 23 tags", "ms", 100),
    limited("time until it is answered", "ms", 5_000),
    limited("memory for the DNS index", "MiB", 100),
    limited("longest pause during the next query, after all members have changed a tag", "ms", 100),
    limited("time until the next query is answered", "ms", 8_000),
  ],
  open: (side) => {
    const meters = sharedMeters(() => runFirstQuery(side), [
      "pauseMs",
      "answerMs",
      "addedMib",
      "nextPauseMs",
      "nextAnswerMs",
    ]);
    return Promise.resolve({ meters, close: () => Promise.resolve() });
  },
};

async function runReports(side: Side, size: number) {
  await using crowd = await startCrowd(side, size, 4);
  const { agent } = crowd;
  const metrics = await requestCpuMs(agent, "/metrics");
  const services = await requestCpuMs(agent, "/v1/services");
  const member = await requestCpuMs(agent, `/v1/members/${memberAt(1, 0).node}`);
  await crowd.announce(NodeStatus.left, 1);
  const before = await cpuMicros(agent.pid);
  await crowd.announce(NodeStatus.alive, 2);
  return { metrics, services, member, returned: (await cpuMicros(agent.pid) - before) / 1_000 };
}

async function requestCpuMs({ pid, spec }: RunningAgent, path: string): Promise<number> {
  const get = async () => {
    const response = await fetch(`http://${spec.host}:${HTTP_PORT}${path}`);
    await response.arrayBuffer();
    if (!response.ok) throw new Error(`${path} has the status ${response.status}`);
  };
  await get();
  const before = await cpuMicros(pid);
  for (let i = 0; i < REQUESTS; i++) await get();
  return (await cpuMicros(pid) - before) / REQUESTS / 1_000;
}

async function runFirstQuery(side: Side) {
  await using crowd = await startCrowd(side, 10_000, 23);
  const { pid, spec: { host } } = crowd.agent;
  const before = await memoryKib(pid);
  const first = await timeQuery(host);
  const addedMib = ((await memoryKib(pid)).anonymous - before.anonymous) / 1_024;
  await crowd.announce(NodeStatus.alive, 2);
  const next = await timeQuery(host);
  return { ...first, addedMib, nextPauseMs: next.pauseMs, nextAnswerMs: next.answerMs };
}

/** The pause is the longest wait for the reply to a trivial RPC request. */
async function timeQuery(host: string): Promise<{ pauseMs: number; answerMs: number }> {
  using client = await PlainClient.connect(host);
  const startMs = performance.now();
  let answerMs: number | undefined;
  const query = encodeQuery(`${memberAt(1, 0).node}.node.serf`);
  const reply = ask({ hostname: host, port: DNS_PORT }, query, PATIENCE_MS)
    .finally(() => answerMs = performance.now() - startMs);
  let pauseMs = 0;
  while (answerMs === undefined) {
    const sentMs = performance.now();
    await client.call("stop", { Stop: 0 });
    pauseMs = Math.max(pauseMs, performance.now() - sentMs);
    await sleep(2);
  }
  if ((await reply)?.answers.length !== 1) throw new Error("the DNS query has no answer");
  return { pauseMs, answerMs };
}

async function startCrowd(side: Side, size: number, tagCount: number): Promise<Crowd> {
  const host = `${side.network}.5`;
  const responder = await startResponder();
  const agent = await startAgent(side, host, [
    `-http-addr=${host}:${HTTP_PORT}`,
    `-dns-addr=${host}:${DNS_PORT}`,
  ]);
  const metaOf = (index: number, incarnation: number) => {
    const tags = Array.from({ length: tagCount - 2 }, (_, i) => [`key${i}`, `value-${index}-${i}`] as const);
    return encodeMeta(new Map([[COPY.service, COPY.value], ["version", `v${incarnation}`], ...tags]), 5, [
      COPY,
    ]);
  };
  const crowd: Crowd = {
    agent,
    async announce(state, incarnation) {
      await injectMembers(
        host,
        size,
        responder.port,
        (i) => ({ meta: metaOf(i, incarnation), state, incarnation }),
      );
      await sleep(SETTLE_MS);
    },
    async [Symbol.asyncDispose]() {
      responder.close();
      await agent.kill();
    },
  };
  await crowd.announce(NodeStatus.alive, 1);
  return crowd;
}
