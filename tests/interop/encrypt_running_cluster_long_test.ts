/** The steps of access.md "Encrypt a running cluster", with real agents. No member may fail at any time. */
import { equal, match, ok } from "../support/assert.ts";
import {
  type AgentSpec,
  eventually,
  membersOf,
  PATIENCE_MS,
  runCommand,
  type RunningAgent,
  withAgents,
} from "../lab/agents.ts";
import { testBoth, testOurs } from "../lab/binaries.ts";

const KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const NETWORK = "127.0.85";

type Start = (spec: AgentSpec) => Promise<RunningAgent>;

/** Agents of this project, each with a configuration file. */
class Cluster {
  readonly #ours: string;
  readonly #start: Start;
  readonly #directory = Deno.makeTempDirSync();
  /** The configuration for each step. Before step 1, the agents have no key. */
  readonly #configs: readonly Record<string, unknown>[];
  readonly agents: RunningAgent[] = [];
  /** The output of the agents that were restarted. */
  #outputs = "";

  constructor(ours: string, start: Start) {
    this.#ours = ours;
    this.#start = start;
    const keyring_file = `${this.#directory}/keyring`;
    Deno.writeTextFileSync(keyring_file, JSON.stringify([KEY]));
    this.#configs = [
      {},
      { keyring_file, encrypt_verify_incoming: false, encrypt_verify_outgoing: false },
      { keyring_file, encrypt_verify_incoming: false },
      { keyring_file },
    ];
  }

  /** Starts an agent with the configuration of a step, or restarts it without a leave. */
  async run(index: number, step: number): Promise<void> {
    const file = this.#write(index, step);
    const old = this.agents[index];
    if (old !== undefined) {
      await old.signal("SIGTERM");
      this.#outputs += old.output;
    }
    const spec = { binary: this.#ours, name: `o${index}`, host: `${NETWORK}.${10 + index}` };
    const joins = [0, 1, 2].map((other) => `-retry-join=${NETWORK}.${10 + other}`);
    const args = [`-config-file=${file}`, "-retry-interval=1s", ...joins];
    this.agents[index] = await this.#start({ ...spec, args });
  }

  async reload(step: number): Promise<void> {
    for (const [index, { pid }] of this.agents.entries()) {
      this.#write(index, step);
      Deno.kill(pid, "SIGHUP");
      await this.isComplete();
    }
  }

  /** Waits until all agents list all of these members as alive. */
  async isComplete(names: readonly string[] = this.agents.map(({ name }) => name)): Promise<void> {
    await eventually(`all agents list ${names}`, PATIENCE_MS, async () => {
      const lists = await Promise.all(this.agents.map(({ rpc }) => membersOf(this.#ours, rpc)));
      return lists.every((rows) =>
        names.every((name) => rows.some((row) => row.name === name && row.status === "alive"))
      );
    });
  }

  end(): void {
    const outputs = this.#outputs + this.agents.map(({ output }) => output).join("");
    equal(outputs.match(/.*EventMemberFailed.*/g), null);
    Deno.removeSync(this.#directory, { recursive: true });
  }

  #write(index: number, step: number): string {
    const file = `${this.#directory}/${index}.json`;
    Deno.writeTextFileSync(file, JSON.stringify(this.#configs[step]));
    return file;
  }
}

/** The output of an agent without a key that joins the cluster. */
async function outputWithoutKey(ours: string): Promise<string> {
  const host = `${NETWORK}.30`;
  const args = ["agent", "-node=plain", `-bind=${host}`, `-rpc-addr=${host}:7373`, `-join=${NETWORK}.10`];
  const { stdout } = await runCommand(ours, args, { timeoutMs: 5_000 });
  return stdout;
}

testOurs(
  "e2e: a running cluster changes to encryption without a failed member",
  (ours) =>
    withAgents(async (start) => {
      const cluster = new Cluster(ours, start);
      for (const index of [0, 1, 2]) await cluster.run(index, 0);
      await cluster.isComplete();
      for (const index of [0, 1, 2]) {
        await cluster.run(index, 1);
        await cluster.isComplete();
      }
      const keys = await runCommand(ours, ["keys", "-list", `-rpc-addr=${cluster.agents[0]!.rpc}`]);
      ok(keys.code === 1 && keys.stdout.includes("encrypt_verify_incoming"), keys.stdout);
      await cluster.reload(2);
      await cluster.reload(3);
      // Before step 3, the cluster would accept this agent.
      match(await outputWithoutKey(ours), /Failed to join/);
      equal((await membersOf(ours, cluster.agents[0]!.rpc)).length, 3);
      await cluster.isComplete();
      cluster.end();
    }),
);

testBoth(
  "interop: during a change to encryption, a HashiCorp agent has to leave only for the second step",
  (ours, theirs) =>
    withAgents(async (start) => {
      const cluster = new Cluster(ours, start);
      const peer = { binary: theirs, name: "h", host: `${NETWORK}.20` };
      const args = [`-join=${NETWORK}.10`];
      for (const index of [0, 1, 2]) await cluster.run(index, 0);
      let hashicorp = await start({ ...peer, args });
      const all = ["o0", "o1", "o2", "h"];
      await cluster.isComplete(all);
      for (const index of [0, 1, 2]) {
        await cluster.run(index, 1);
        await cluster.isComplete(all);
      }
      equal(await hashicorp.signal("SIGINT"), 0);
      await cluster.reload(2);
      hashicorp = await start({ ...peer, args: [...args, `-encrypt=${KEY}`] });
      await cluster.isComplete(all);
      await cluster.reload(3);
      await cluster.isComplete(all);
      ok(!hashicorp.output.includes("EventMemberFailed"), hashicorp.output);
      cluster.end();
    }),
);
