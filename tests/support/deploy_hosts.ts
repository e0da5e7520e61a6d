/** Hosts with a retained handler, which change between versions with their files. */
import { eventually, PATIENCE_MS, sleep } from "../lab/agents.ts";
import { equal } from "./assert.ts";
import type { ServiceHost } from "./service_hosts.ts";

/** Before a catch-up, an agent waits up to 10 s for the values of others, and then 5 s for the event. */
const CATCH_UP_MS = 18_000;

/** The configuration of a host that appends each payload of `deploy` to a file, and catches up. */
export function catchingUp({ directory }: ServiceHost): Record<string, unknown> {
  return {
    event_handlers: [{ command: `cat >> ${directory}/ran`, events: ["user:deploy"], retained: true }],
  };
}

export async function restart(
  host: ServiceHost,
  binary: string,
  config: Record<string, unknown>,
): Promise<void> {
  await host.agent.signal("SIGTERM");
  await host.boot(binary, config);
}

/** Waits until a command prints `what` on each host. */
export async function allPrint(
  hosts: readonly ServiceHost[],
  what: RegExp,
  command: string,
  ...args: string[]
): Promise<void> {
  for (const host of hosts) {
    let output = "";
    const prints = async () => {
      output = await host.run(command, ...args).catch(() => "");
      return what.test(output);
    };
    await eventually(`${what} at ${host.name}`, PATIENCE_MS, prints, 300)
      .catch((error) => Promise.reject(new Error(`${error.message}\n${output}`)));
  }
}

export function allAlive(hosts: readonly ServiceHost[]): Promise<void> {
  return allPrint(hosts, new RegExp(`(?: alive\\b[^]*){${hosts.length}}`), "members");
}

/**
 * Checks that the hosts have run exactly these payloads, after they had the time to catch up. A later deployment cannot
 * show that, because it would replace a catch-up that is due.
 */
export async function stayAt(hosts: readonly ServiceHost[], payloads: string): Promise<void> {
  await sleep(CATCH_UP_MS);
  for (const host of hosts) {
    equal(await host.ran(), payloads, `${host.name} ran ${await host.ran()}, not ${payloads}`);
  }
}
