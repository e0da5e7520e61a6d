/**
 * Attacks the HTTP server of the compiled agent. During an attack, the agent limits its memory and its connections, and
 * serves other clients. Other members do not report it as failed.
 */
import { injectMembers } from "../../scripts/measure/bench/inject.ts";
import { startResponder } from "../../scripts/measure/bench/responder.ts";
import { eventually, type RunningAgent, sleep, withAgents } from "../lab/agents.ts";
import { equal, ok } from "../support/assert.ts";
import { testOurs } from "../lab/binaries.ts";
import { close, sendTo } from "../support/hostile_client.ts";
import { allowOpenFiles, openFiles, peakKib } from "../support/process_facts.ts";

const PORT = 7380;
/** The maximum number of open descriptors: 256 HTTP connections, and a few for gossip. */
const FILES_MAX = 256 + 20;
/** The maximum memory: 64 event streams with a megabyte each, 4000 members, and garbage. */
const PEAK_KIB_MAX = 300_000;
const LIMIT_MS = 60_000;
/** The agent closes a connection if its answer is not ready after this time. */
const ANSWER_MS_MAX = 30_000;

/** Runs `attack` against an agent while another one probes it. */
function testAttack(name: string, net: string, attack: (agent: RunningAgent) => Promise<void>): void {
  testOurs(`e2e: HTTP: ${name}`, (ours) =>
    withAgents(async (start) => {
      await allowOpenFiles(Deno.pid, 15_000);
      const host = `${net}1`;
      const shared = { binary: ours, args: ["-profile=local"] };
      const target = await start({
        ...shared,
        name: "target",
        host,
        args: ["-profile=local", `-http-addr=${host}:${PORT}`],
      });
      const witness = await start({
        ...shared,
        name: "witness",
        host: `${net}2`,
        args: ["-profile=local", `-join=${host}`],
      });
      await isServed(host);
      const files = await openFiles(target.pid);
      await attack(target);
      await isServed(host);
      ok(!/EventMemberFailed: (target|witness)/.test(witness.output + target.output), "gossip went on");
      await eventually("all descriptors are given back", LIMIT_MS, async () => {
        return await openFiles(target.pid) <= files + 5;
      });
      const peak = await peakKib(target.pid);
      console.log(`${name}: ${peak} KiB at most`);
      ok(peak < PEAK_KIB_MAX, `${peak} KiB were used`);
    }));
}

/** The agent keeps an idle connection for 30 s, and can close it at the moment when a pool uses it again. */
function clientWithoutPool(): Deno.HttpClient {
  return Deno.createHttpClient({ poolMaxIdlePerHost: 0 });
}

async function isServed(host: string): Promise<void> {
  using client = clientWithoutPool();
  const response = await fetch(`http://${host}:${PORT}/healthz`, {
    client,
    signal: AbortSignal.timeout(30_000),
  });
  equal(await response.text(), "ok\n");
}

/** Opens connections, sends `beginning` on each, and reads nothing. */
async function gather(agent: RunningAgent, count: number, beginning: string): Promise<Deno.Conn[]> {
  const { host } = agent.spec;
  const before = await openFiles(agent.pid);
  const crowd: Deno.Conn[] = [];
  while (crowd.length < count) {
    const conn = await Deno.connect({ hostname: host, port: PORT });
    await conn.write(new TextEncoder().encode(beginning)).catch(() => 0);
    crowd.push(conn);
    if (crowd.length % 500 === 0) await isServed(host);
  }
  const held = await openFiles(agent.pid) - before;
  ok(held <= FILES_MAX, `${held} more descriptors are open`);
  return crowd;
}

testAttack("an agent survives endless headers and bodies", "127.0.72.2", async ({ spec: { host } }) => {
  const head = `HTTP/1.1\r\nHost: ${host}\r\nContent-Type: application/json\r\nContent-Length: 999999999\r\n`;
  const endless = [`GET /healthz ${head}X: `, `POST /v1/events ${head}\r\n`, `GET /v1/members ${head}\r\n`];
  await Promise.all(Array.from({ length: 30 }, (_, i) => {
    const bytes = new Uint8Array(32 << 20).fill(0x61);
    bytes.set(new TextEncoder().encode(endless[i % 3]!));
    return sendTo(host, PORT, bytes);
  }));
});

testAttack("an agent survives 3000 connections with no complete request", "127.0.72.3", async (agent) => {
  for (const beginning of ["", "GET /v1/events HTTP/1.1\r\nHost: "]) {
    (await gather(agent, 1_500, beginning)).forEach(close);
  }
});

testAttack("an agent survives 1000 event streams that nobody reads", "127.0.72.4", async (agent) => {
  const { host } = agent.spec;
  const crowd = await gather(agent, 1_000, `GET /v1/events HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
  const body = JSON.stringify({ name: "x", payload: btoa("x".repeat(400)), coalesce: false });
  const headers = { "content-type": "application/json" };
  for (let i = 0; i < 200; i++) {
    const { status } = await fetch(`http://${host}:${PORT}/v1/events`, { method: "POST", headers, body });
    equal(status, 204);
  }
  crowd.forEach(close);
});

testAttack(
  "an agent survives 100 clients that keep requesting a report on 4000 members",
  "127.0.72.5",
  async (agent) => {
    const { host } = agent.spec;
    const responder = await startResponder();
    await injectMembers(host, 4_000, responder.port);
    using client = clientWithoutPool();
    let isOver = false;
    let answers = 0;
    const clients = Array.from({ length: 100 }, async () => {
      while (!isOver) {
        const startMs = performance.now();
        try {
          const text = await (await fetch(`http://${host}:${PORT}/v1/report`, { client })).text();
          if (text.length > 500_000) answers++;
        } catch (error) {
          // The reports are made in turns. On a slow machine, the last ones in the queue reach the agent's time limit.
          if (performance.now() - startMs < ANSWER_MS_MAX) throw error;
        }
      }
    });
    await sleep(10_000);
    isOver = true;
    await Promise.all(clients);
    responder.close();
    const metrics = await (await fetch(`http://${host}:${PORT}/metrics`, { client })).text();
    console.log(`${answers} answers; ${metrics.match(/^serf_(round|probe|health).*$/gm)!.join("; ")}`);
    ok(answers > 100, `${answers} answers`);
  },
);
