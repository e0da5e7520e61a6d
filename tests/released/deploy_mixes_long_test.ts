/** A script for `serf rollout` gets the same results with each mix of client, leader and target. */
import { runCommand } from "../lab/agents.ts";
import { deepEqual } from "../support/assert.ts";
import { type ServiceHost, withServiceHosts } from "../support/service_hosts.ts";
import { allPrint } from "../support/deploy_hosts.ts";
import { testReleased } from "./released.ts";

const HANDLER = 'read -r version; echo unpacking; echo "$version" | tee installed; test "$version" != bad';
const CONFIG = {
  checks: [{ tags: { web: "80" }, command: "! grep -qs broken installed", threshold: 1 }],
  event_handlers: [{ command: HANDLER, events: ["user:deploy"], retained: true }],
};

/** The arguments of rollouts, and the exit codes of the released version. */
type Script = readonly (readonly [args: string, code: number])[];

const ALL_ALIVE: Script = [
  ["-dry-run deploy v1", 0],
  ["-retain deploy v1", 0],
  ["-format=json -node=web deploy v2", 0],
  ["deploy bad", 1],
  ["-format=json deploy bad", 1],
  ["-max-failures=1 -retain deploy bad", 1],
  ["-check-timeout=1s deploy broken", 1],
  ["-dry-run -format=json deploy v3", 0],
  ["deploy v3", 0],
  ["unknown v1", 1],
  ["-node=nobody deploy v1", 1],
];
const TARGET_DOWN: Script = [["-dry-run deploy v4", 2], ["-retain deploy v4", 2]];

interface Result {
  readonly args: string;
  readonly code: number;
  readonly output: unknown;
}

async function play(client: string, leader: ServiceHost, script: Script): Promise<Result[]> {
  const results: Result[] = [];
  for (const [args] of script) {
    const { code, stdout } = await runCommand(client, [
      "rollout",
      `-rpc-addr=${leader.agent.rpc}`,
      ...args.split(" "),
    ]);
    const output = args.includes("json")
      ? JSON.parse(stdout, (key, value) => key === "durationMs" ? typeof value : value)
      : stdout.replace(/[ \d]{3}\d s\b/g, "   N s");
    results.push({ args, code, output });
  }
  return results;
}

/** The leader is a target too, but only the other one has a check. */
async function resultsOf(
  network: string,
  client: string,
  leading: string,
  target: string,
): Promise<Result[]> {
  const results: Result[] = [];
  await withServiceHosts(network, async (add) => {
    const leader = add("leader");
    const web = add("web");
    await leader.boot(leading, { ...CONFIG, checks: [] });
    await web.boot(target, CONFIG);
    await allPrint([leader], /web=80/, "members");
    results.push(...await play(client, leader, ALL_ALIVE));
    await web.agent.kill();
    await allPrint([leader], / failed/, "members");
    results.push(...await play(client, leader, TARGET_DOWN));
  });
  return results;
}

/** A later version may add fields, but no elements of lists. */
function withFieldsOf(known: unknown, value: unknown): unknown {
  if (!(known instanceof Object && value instanceof Object)) return value;
  const part = (key: string | number) => withFieldsOf(Reflect.get(known, key), Reflect.get(value, key));
  if (Array.isArray(value)) return value.map((_, index) => part(index));
  return Object.fromEntries(Object.keys(known).map((key) => [key, part(key)]));
}

testReleased(
  "every mix of old and new client, leader and target gives the same output and exit code",
  async ({ ours, theirs }) => {
    const both = [theirs, ours];
    const mixes = both.flatMap((client) =>
      both.flatMap((leader) => both.map((target) => [client, leader, target] as const))
    );
    // They run side by side, because they mostly wait for the observation.
    const runs = mixes.map((mix, index) => resultsOf(`127.183.${index}`, ...mix));
    await Promise.allSettled(runs);
    const results = await Promise.all(runs);
    const released = results[0]!;
    deepEqual(released.map(({ args, code }) => [args, code]), [...ALL_ALIVE, ...TARGET_DOWN]);
    deepEqual(
      mixes.map((mix, index) => ({ mix, results: withFieldsOf(released, results[index]) })),
      mixes.map((mix) => ({ mix, results: released })),
    );
  },
);
