/** What the scenarios share. They run real agents and commands in the world of tests/lab/rollouts. */
import { judge } from "../../lab/rollouts/judge/judge.ts";
import { DEPLOY, WEB } from "../../lab/rollouts/world/host_spec.ts";
import { World } from "../../lab/rollouts/world/world.ts";
import { deepEqual } from "../../support/assert.ts";

/** The check fails 5 s after it has passed. */
export const CRASHES = { crashMs: 6_000 };

/** The hosts w1, w2 and so on. */
export function webHosts(count: number, change = {}) {
  return Array.from(
    { length: count },
    (_, i) => ({ name: `w${i + 1}`, copies: [WEB], handlers: [DEPLOY], ...change }),
  );
}

/**
 * Registers a test with these hosts, and the host `lb`, which has neither a service nor a handler. Afterwards, the rules
 * of the checker must hold too. A failure prints the timeline.
 */
export function scenario(title: string, hosts, play: (world: World, ...hosts) => Promise<void>): void {
  Deno.test(title, async () => {
    const world = new World([{ name: "lb", copies: [], handlers: [] }, ...hosts]);
    try {
      await play(await world.start(), ...world.hosts);
      deepEqual(judge(world).breaches, []);
    } catch (error) {
      console.log(world.timeline());
      throw error;
    }
  });
}

/** The names of the hosts that have begun this payload. */
export function whoRan(world: World, payload: string): string[] {
  return world.runs.filter((run) => run.payload === payload).map(({ host }) => host.name);
}

export function versionsOf(...hosts): string[] {
  return hosts.map(({ application }) => application.version);
}

/** From now on, keeps the lowest number of copies in the DNS of this host. */
export function watchDns(world: World, viewer, service = "web"): { least: number } {
  const seen = { least: Infinity };
  const look = () => {
    seen.least = Math.min(seen.least, viewer.resolve(service).length);
    world.after(250, look);
  };
  look();
  return seen;
}

/** Waits until a command has printed such a line. */
export function untilPrinted(world: World, command, pattern: RegExp): Promise<void> {
  return world.reach(() => pattern.test(command.output), `${command.label} prints ${pattern}`);
}

/** Deploys and retains a version in little time. */
export async function retain(world: World, payload: string): Promise<void> {
  const { exitCode } = await world.run(
    world.hosts[0],
    `rollout -batch=100% -observe=0s -retain deploy ${payload}`,
  );
  deepEqual(exitCode, 0);
  await world.pass(3_000);
}
