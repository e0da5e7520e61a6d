/**
 * Hostile streams to the compiled agent: compressed data that expands, false lengths, deep nesting, slow and endless
 * streams, thousands of RPC clients. During the attack, the agent continues to serve other clients. Afterwards, it has
 * released memory and descriptors.
 */
import { deepEqual, ok } from "../support/assert.ts";
import { eventually, membersOf, type RunningAgent, sleep, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { allowOpenFiles, anonymousKib, openFiles, peakKib } from "../support/process_facts.ts";
import { injectMembers } from "../../scripts/measure/bench/inject.ts";
import { close, sendTo } from "../support/hostile_client.ts";
import {
  drip,
  GOSSIP,
  LIES,
  occupyStreams,
  OPENERS,
  sendExpanding,
  sendLies,
  sendNested,
  sendResets,
  sendSlowly,
  STREAM_LIMIT_MS,
} from "../support/hostile_gossip.ts";
import { HANDSHAKE, request } from "../support/rpc_conversation.ts";
import { concat } from "../support/fakes/rpc_stream.ts";

const RPC = 7373;
/**
 * The maximum memory that an idle agent keeps after hostile input. The C library keeps up to 64 MiB of freed memory
 * (mallopt(3), M_TRIM_THRESHOLD).
 */
const KEPT_KIB_MAX = 80_000;
/** The maximum memory of the agent: 64 MiB for the buffers of streams, 20 MiB for decompressed data, and copies. */
const PEAK_KIB_MAX = 400_000;
/** Time limit until the agent has released its memory. */
const REST_LIMIT_MS = 60_000;

async function isWell(binary: string, agent: RunningAgent): Promise<void> {
  const rows = await membersOf(binary, agent.rpc);
  deepEqual(rows.map((row) => [row.name, row.status]), [[agent.name, "alive"]]);
}

/** Runs `attack` against a new agent, and checks the agent afterwards. */
function testAttack(
  name: string,
  host: string,
  attack: (agent: RunningAgent, binary: string) => Promise<void>,
): void {
  testOurs(`e2e: ${name}`, (ours) =>
    withAgents(async (start) => {
      // The agent inherits this limit, and derives its own limits from it.
      await allowOpenFiles(Deno.pid, 15_000);
      const agent = await start({ binary: ours, name: "target", host });
      await isWell(ours, agent);
      const memory = await anonymousKib(agent.pid);
      const files = await openFiles(agent.pid);
      await attack(agent, ours);
      await isWell(ours, agent);
      await eventually("all descriptors are given back", STREAM_LIMIT_MS, async () =>
        await openFiles(agent.pid) <= files + 2);
      // V8 releases large buffers at the latest when the agent is idle (idle_collector.ts).
      let kept = Infinity;
      await eventually("memory is given back", REST_LIMIT_MS, async () => {
        kept = await anonymousKib(agent.pid) - memory;
        return kept < KEPT_KIB_MAX;
      });
      const peak = await peakKib(agent.pid);
      console.log(`${name}: ${kept} KiB kept, ${peak} KiB at most`);
      ok(peak < PEAK_KIB_MAX, `${peak} KiB were used`);
    }));
}

testAttack(
  "compressed messages that expand to 60 MiB do not exhaust the agent's memory",
  "127.0.71.1",
  async (agent) => {
    await sendExpanding(agent.spec.host);
    ok(
      agent.output.includes("more than 20971520 bytes of decompressed data"),
      "the limit is what stops them",
    );
  },
);

testAttack(
  "headers that announce too much data do not exhaust the agent's memory",
  "127.0.71.2",
  async ({ spec: { host } }) => {
    const requests = LIES.map((lie) => concat([HANDSHAKE, Uint8Array.from(lie.slice(1))]));
    const toRpc = Array.from({ length: 20 }, () => requests).flat().map((bytes) => sendTo(host, RPC, bytes));
    await Promise.all([sendLies(host), ...toRpc]);
    await sendResets(host);
  },
);

testAttack(
  "values that are nested millions of levels deep do not stop the agent",
  "127.0.71.3",
  async ({ spec: { host } }) => {
    await sendNested(host);
    for (const opener of OPENERS) {
      await sendTo(host, RPC, new Uint8Array(2 << 20).fill(opener));
      await sendTo(host, RPC, concat([HANDSHAKE, new Uint8Array(2 << 20).fill(opener)]));
    }
  },
);

testAttack(
  "hundreds of slow and half-open streams do not block commands",
  "127.0.71.4",
  async (agent, ours) => {
    const { host } = agent.spec;
    const greeting = concat([HANDSHAKE, Uint8Array.of(0x82, 0xa7, 0x43, 0x6f, 0x6d)]);
    const commands = async () => {
      for (let i = 0; i < 3; i++) await sleep(1_000).then(() => isWell(ours, agent));
    };
    const [clients] = await Promise.all([drip(host, RPC, greeting), sendSlowly(host), commands()]);
    clients.forEach(close);
  },
);

testAttack(
  "push/pulls are answered while other clients with the same address occupy the streams",
  "127.0.71.6",
  ({ spec: { host } }) => occupyStreams(host),
);

/** An RPC client that keeps its connection, and checks the replies to its requests. */
class Friend {
  readonly #conn: Deno.Conn;
  #seq = 1;

  private constructor(conn: Deno.Conn) {
    this.#conn = conn;
  }

  static async greet(host: string): Promise<Friend> {
    const friend = new Friend(await Deno.connect({ hostname: host, port: RPC }));
    await friend.#ask(HANDSHAKE);
    return friend;
  }

  async askForMembers(): Promise<void> {
    const answer = await this.#ask(request("members", ++this.#seq));
    ok(answer.includes("Members") && answer.includes("target"), `members: ${answer}`);
  }

  close(): void {
    close(this.#conn);
  }

  async #ask(bytes: Uint8Array): Promise<string> {
    await this.#conn.write(bytes);
    const answer = new Uint8Array(65_536);
    const size = await this.#conn.read(answer);
    ok(size !== null, "the agent hung up on a friend");
    return new TextDecoder().decode(answer.subarray(0, size));
  }
}

const CROWD = 10_000;

/** Opens many RPC connections, sends `hello` on each, and leaves them open. */
async function gather(
  host: string,
  hello: Uint8Array,
  onThousand: () => Promise<void>,
): Promise<Deno.Conn[]> {
  const crowd: Deno.Conn[] = [];
  while (crowd.length < CROWD) {
    const more = await Promise.all(
      Array.from({ length: 100 }, () => Deno.connect({ hostname: host, port: RPC })),
    );
    await Promise.all(more.map((conn) => conn.write(hello).catch(() => 0)));
    crowd.push(...more);
    // Waits until the agent has accepted them. With a full backlog, each connection would take a second.
    (await Friend.greet(host)).close();
    if (crowd.length % 1000 === 0) await onThousand();
  }
  return crowd;
}

testAttack(
  "ten thousand idle RPC connections do not block active RPC clients",
  "127.0.71.5",
  async (agent, ours) => {
    const { host } = agent.spec;
    const before = await openFiles(agent.pid);
    const friends = await Promise.all([1, 2, 3].map(() => Friend.greet(host)));
    const askAll = async () => {
      for (const friend of friends) await friend.askForMembers();
      await isWell(ours, agent); // the new client of this command replaces an idle one
    };
    const silent = await gather(host, new Uint8Array(0), askAll);
    const held = await openFiles(agent.pid);
    ok(held < before + 1100, `${held} descriptors are open, ${before} were before`);
    silent.forEach(close);
    const greeting = await gather(host, HANDSHAKE, askAll);
    await askAll();
    const heldNow = await openFiles(agent.pid);
    ok(heldNow < before + 1100, `${heldNow} descriptors are open, ${before} were before`);
    greeting.forEach(close);
    await askAll();
    friends.forEach((friend) => friend.close());
  },
);

testOurs(
  "e2e: with a limit of 256 files, idle RPC clients and streams do not block commands and joins",
  (ours) =>
    withAgents(async (start) => {
      const limited = await Deno.makeTempFile({ prefix: "serf-limited-" });
      const conns: Deno.Conn[] = [];
      try {
        await Deno.writeTextFile(limited, `#!/bin/sh\nulimit -n 256\nexec '${ours}' "$@"\n`);
        await Deno.chmod(limited, 0o755);
        const agent = await start({ binary: limited, name: "target", host: "127.0.71.7" });
        for (const port of [RPC, GOSSIP]) {
          for (let i = 0; i < 300; i++) conns.push(await Deno.connect({ hostname: agent.spec.host, port }));
        }
        await isWell(ours, agent);
        ok(await injectMembers(agent.spec.host, 0, 0) > 0, "a push/pull is answered");
      } finally {
        conns.forEach(close);
        await Deno.remove(limited);
      }
    }),
);
