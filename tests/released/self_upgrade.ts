/** Helpers for rollouts that replace the agents themselves. */
import { eventually, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { equal, match } from "../support/assert.ts";
import type { ServiceHost } from "../support/service_hosts.ts";
import { allAlive, allPrint, restart } from "../support/deploy_hosts.ts";

type Config = Record<string, unknown>;

/** Adds the handler for `upgrade` to a configuration. It appends its payload to the same file as that for `deploy`. */
export function upgrading({ directory }: ServiceHost, { event_handlers: others }: Config): Config {
  const upgrade = { command: `cat >> ${directory}/ran`, events: ["user:upgrade"], restarts: "agent" };
  return { event_handlers: [upgrade, ...others] };
}

/** The retained values, and the hosts of each version of `deploy`. */
export async function deployments(host: ServiceHost): Promise<unknown> {
  const lines = (await host.run("deployed", "deploy")).trim().split("\n");
  return [
    JSON.parse(await host.run("retained", "-format=json")),
    lines.map((line) => line.split(/ {2,}/, 3)),
  ];
}

/** Does what the package does: when the handler has ended, it restarts the agent with another executable. */
async function install(host: ServiceHost, binary: string): Promise<void> {
  const waits = async () => {
    const { deployed } = JSON.parse(await host.run("status", "-format=json"));
    return deployed.some(({ state }) => state === "restarting");
  };
  await eventually(`${host.name} waits for its restart`, 3 * PATIENCE_MS, waits, 300);
  await restart(host, binary, JSON.parse(await Deno.readTextFile(`${host.directory}/serf.json`)));
}

/**
 * The leader's own version gives the command, as in the manual. It runs on while its agent is replaced.
 * @param payload that of `upgrade` afterwards. A rollback must find it by itself.
 */
export async function replaceAll(
  hosts: readonly ServiceHost[],
  binary: string,
  payload: string,
  command: "rollout" | "rollback" = "rollout",
): Promise<void> {
  const { rpc, spec } = hosts[0]!.agent;
  const args = [
    command,
    `-rpc-addr=${rpc}`,
    "-observe=1s",
    "upgrade",
    ...command === "rollout" ? [payload] : [],
  ];
  const [{ code, stdout, stderr }] = await Promise.all([
    runCommand(spec.binary, args, { timeoutMs: 4 * PATIENCE_MS }),
    ...hosts.map((host) => install(host, binary)),
  ]);
  equal(code, 0, stdout + stderr);
  match(stdout, new RegExp(`^Done: ${hosts.length} ok`, "m"));
  await allAlive(hosts);
  await allPrint(hosts, new RegExp(`^upgrade +${payload} +a, b, c `), "deployed", "upgrade");
}
