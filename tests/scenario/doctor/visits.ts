/** Asks the doctor in the world of tests/lab/rollouts, and follows its advice. */
import { World } from "../../lab/rollouts/world/world.ts";
import { deepEqual, equal } from "../../support/assert.ts";

/** Like `scenario`, but the checker of rollouts does not judge: these tests break hosts in ways that it does not know. */
export function visit(title: string, hosts, play: (world: World, ...hosts) => Promise<void>): void {
  Deno.test(`doctor: ${title}`, async () => {
    const world = new World([{ name: "lb", copies: [], handlers: [] }, ...hosts]);
    try {
      await play(await world.start(), ...world.hosts);
      deepEqual(world.crashes, []);
    } catch (error) {
      console.log(world.timeline());
      throw error;
    }
  });
}

export async function diagnosis(world: World) {
  const found = JSON.parse((await world.run(world.hosts[0], "doctor -format=json")).output);
  return { remarks: [], ...found };
}

/** Expects a single finding, such as `check-failing w1`. `commands` are those in its advice, without `serf`. */
export async function onlyFinding(world: World, expected: string) {
  const { findings } = await diagnosis(world);
  deepEqual(findings.map(({ code, members }) => `${code} ${members}`), [expected]);
  const [finding] = findings;
  const commands = Array.from(finding.advice.matchAll(/`serf ([^`]+)`/g), ([, command]) => command);
  return { ...finding, commands, evidence: finding.evidence.join("\n") };
}

/** Runs a command. Then `count` copies must be in DNS, and the doctor must find nothing. */
export async function expectCure(world: World, command: string, count: number): Promise<void> {
  const [lb] = world.hosts;
  equal((await world.run(lb, command)).exitCode, 0);
  await world.pass(3_000);
  deepEqual([lb.resolve("web").length, (await diagnosis(world)).findings], [count, []]);
}

/** The flag that sends an archive of this version from the first host. */
export function archive(world: World, version: string): string {
  world.hosts[0].largeFiles.inputs.set(`${version}/app`, new TextEncoder().encode(`the code of ${version}`));
  return `-file=${version}/app`;
}

export async function retainFiles(world: World, version: string): Promise<void> {
  const line = `rollout -batch=100% -observe=0s -retain ${archive(world, version)} deploy ${version}`;
  equal((await world.run(world.hosts[0], line)).exitCode, 0);
  await world.pass(3_000);
}
