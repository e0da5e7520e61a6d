/** One cluster with two agents each of this program, HashiCorp's current release and HashiCorp's 0.9.4. */
import { deepEqual, equal } from "../support/assert.ts";
import {
  type AgentSpec,
  commandAt,
  eventually,
  membersOf,
  runCommand,
  type RunningAgent,
  withPeers,
} from "../lab/agents.ts";
import { SPREAD_MS } from "../support/mixed_cluster.ts";
import { testPublished } from "./programs.ts";

const KEYS = [
  "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=",
  "AAECAwQFBgcICQoLDA0ODw==",
  "AAECAwQFBgcICQoLDA0ODxAREhMUFRYX",
  "Hx4dHBsaGRgXFhUUExIREA8ODQwLCgkIBwYFBAMCAQA=",
];
/** Node names, as PROGRAM-NUMBER. The first group runs throughout, and the second is stopped and restarted. */
const STAYING = ["ours-1", "latest-1", "oldest-1"];
const RESTARTING = ["ours-2", "latest-2", "oldest-2"];
const NAMES = [...STAYING, ...RESTARTING].sort();

class Cluster {
  readonly agents = new Map<string, RunningAgent>();

  /** @param keyrings the directory with each agent's keyring file, if the cluster is encrypted. */
  constructor(
    readonly programs: Record<string, string>,
    readonly start: (spec: AgentSpec) => Promise<RunningAgent>,
    readonly keyrings?: string,
  ) {}

  async run(name: string, seed?: string) {
    const args = [
      "-event-handler=query:name=echo $SERF_SELF_NAME",
      ...seed === undefined ? [] : [`-join=${this.agents.get(seed).spec.host}`],
      ...this.keyrings === undefined ? [] : [`-keyring-file=${this.keyrings}/${name}`],
    ];
    const host = `127.0.142.${1 + NAMES.indexOf(name)}`;
    this.agents.set(name, await this.start({ binary: this.programs[name.split("-")[0]], name, host, args }));
  }

  /** Runs a command of the agent's own program. */
  at(name: string, command: string, ...args: string[]) {
    const { spec, rpc } = this.agents.get(name);
    return runCommand(spec.binary, [command, `-rpc-addr=${rpc}`, ...args]);
  }

  /** Waits until each running agent lists the restarting agents with this status, and the others as alive. */
  async agree(status: string) {
    const wanted = NAMES.map((name) => `${name} ${RESTARTING.includes(name) ? status : "alive"}`).join();
    for (const { name, spec, rpc } of this.agents.values()) {
      await eventually(`${name} lists ${wanted}`, SPREAD_MS, async () => {
        return (await membersOf(spec.binary, rpc)).map((row) => `${row.name} ${row.status}`).join() ===
          wanted;
      });
    }
  }

  /** Starts the restarting agents. Over three rounds, each program joins each program. */
  async join(round: number) {
    for (const [i, name] of RESTARTING.entries()) await this.run(name, STAYING[(i + round) % 3]);
    await this.agree("alive");
  }

  async stop(how: (agent: RunningAgent) => Promise<void>, status: string) {
    for (const name of RESTARTING) {
      await how(this.agents.get(name));
      this.agents.delete(name);
    }
    await this.agree(status);
  }
}

async function eventsArrive(cluster: Cluster, round: number) {
  for (const sender of STAYING) {
    const event = `${sender}-${round}`;
    equal((await cluster.at(sender, "event", "-coalesce=false", event)).code, 0);
    for (const agent of cluster.agents.values()) {
      await eventually(
        `${agent.name} gets ${event}`,
        SPREAD_MS,
        () => agent.output.includes(`user-event: ${event}\n`),
      );
    }
  }
}

/** Gossip can miss a member, and push/pulls don't repair queries. So this repeats a query, as a user would. */
async function queriesAreAnswered(cluster: Cluster) {
  const wanted = NAMES.map((name) => [name, name]).join();
  for (const sender of STAYING) {
    await eventually(`all members respond to ${sender}`, SPREAD_MS, async () => {
      const { Responses } = JSON.parse(
        (await cluster.at(sender, "query", "-timeout=2s", "-format=json", "name")).stdout,
      );
      return NAMES.map((name) => [name, Responses[name]?.trim()]).join() === wanted;
    });
  }
}

/** Rotates the key three times, so that each program performs each step. */
async function keysRotate(cluster: Cluster) {
  for (let round = 0; round < 3; round++) {
    const [before, after] = KEYS.slice(round);
    for (const [step, flag] of [`-install=${after}`, `-use=${after}`, `-remove=${before}`].entries()) {
      const at = STAYING[(round + step) % 3];
      // A key command is a query, too.
      await eventually(
        `keys ${flag} at ${at}`,
        SPREAD_MS,
        async () => (await cluster.at(at, "keys", flag)).code === 0,
      );
    }
    for (const name of NAMES) {
      deepEqual(JSON.parse(await Deno.readTextFile(`${cluster.keyrings}/${name}`)), [after], name);
    }
  }
}

async function leave(agent: RunningAgent) {
  await commandAt(agent.spec.binary, agent, "leave");
  equal(await agent.ended(), 0);
}

async function live(cluster: Cluster) {
  for (const [i, name] of STAYING.entries()) await cluster.run(name, STAYING[i - 1]);
  await cluster.join(0);
  await eventsArrive(cluster, 0);
  await queriesAreAnswered(cluster);
  if (cluster.keyrings !== undefined) await keysRotate(cluster);
  await cluster.stop(leave, "left");
  await cluster.join(1);
  await cluster.stop((agent) => agent.kill(), "failed");
  await cluster.join(2);
  await eventsArrive(cluster, 1);
}

testPublished("three programs: joins, events, queries, leaves and crashes without encryption", (programs) => {
  return withPeers((start) => live(new Cluster(programs, start)));
});

testPublished(
  "three programs: joins, events, queries, key rotations, leaves and crashes",
  async (programs) => {
    const keyrings = await Deno.makeTempDir({ prefix: "serf-keyrings-" });
    await withPeers(async (start) => {
      for (const name of NAMES) await Deno.writeTextFile(`${keyrings}/${name}`, JSON.stringify([KEYS[0]]));
      await live(new Cluster(programs, start, keyrings));
    }).finally(() => Deno.remove(keyrings, { recursive: true }));
  },
);
