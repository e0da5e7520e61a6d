/**
 * Plays sequences on simulated agents that start on the released version's code. In addition to the notation of
 * tests/lab/rollouts/secrets/site.ts:
 *
 * - `STEP => p1=v1[a1+E1] p2=none`: what each live host has last run after the step. No host may run anything else
 *   during the step. `=> same` means that no host runs anything.
 * - `STEP ! PATTERN`: the command fails, and its output matches. All other commands must succeed.
 * - `forget origins`: restarts all agents on the new version, with files as if they predated origins.
 * - `unretain`: deletes the retained value.
 */
import { spawnSync } from "node:child_process";
import { RELEASED_COMMIT } from "../../../scripts/support/released_commit.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { NAME, runText, Site, stepsOf } from "../../lab/rollouts/secrets/site.ts";
import { loadOldExecutable } from "../../lab/rollouts/world/old_executable.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { needing } from "../../support/capabilities.ts";

const HAS_HISTORY = spawnSync("git", ["cat-file", "-e", RELEASED_COMMIT], { cwd: ROOT }).status === 0;
const HISTORY = { name: "the released version in the git history", isPresent: () => HAS_HISTORY };
const old = HAS_HISTORY ? await loadOldExecutable() : undefined;

/** Plays each sequence on a new cluster. */
export function testUpgrade(title: string, ...sequences: string[]): void {
  Deno.test(needing([HISTORY], title), async () => {
    for (const sequence of sequences) await play(sequence);
  });
}

async function play(sequence: string): Promise<void> {
  const steps = stepsOf(sequence).map((text) =>
    /^(?<step>.*?)(?: => (?<state>.*?))?(?: ! (?<failure>.*))?$/.exec(text).groups
  );
  const site = new Site(steps.map(({ step }) => step), { old });
  for (const each of steps) {
    await playStep(site, each).catch((cause) => {
      throw new Error(`at '${each.step}' in: ${sequence}\n${site.transcript}`, { cause });
    });
  }
  deepEqual(site.world.crashes, []);
}

async function playStep(site: Site, { step, state, failure }): Promise<void> {
  const [commandsBefore, runsBefore] = [site.commands.length, site.world.runs.length];
  if (step === "forget origins") await forgetOrigins(site);
  else if (step === "unretain") await unretain(site);
  else await site.step(step);
  const runs = site.world.runs.slice(runsBefore).map((run) => `${run.host.name}=${runText(run)}`);
  if (state !== undefined && state !== "same") equal(site.state, state);
  if (state !== undefined) deepEqual(runs.filter((run) => !state.split(" ").includes(run)), []);
  for (const { exitCode, output } of site.commands.slice(commandsBefore)) {
    equal(exitCode !== 0, failure !== undefined, `exit code ${exitCode}`);
    match(output, new RegExp(failure ?? ""));
  }
}

async function unretain(site: Site): Promise<void> {
  site.commands.push(await site.type(["retained", "-delete", NAME]));
  await site.settle();
}

async function forgetOrigins(site: Site): Promise<void> {
  const live = site.world.hosts.filter(({ isUp }) => isUp);
  for (const host of live) host.agent.signal("SIGTERM");
  await site.world.reach(() => live.every(({ isUp }) => !isUp));
  const disks = site.world.hosts.flatMap(({ disks }) => disks.get("/s.extra") ?? []);
  ok(disks.some(({ content }) => new TextDecoder().decode(content).includes('"origins"')));
  for (const disk of disks) {
    const text = new TextDecoder().decode(disk.content).replace(
      /^\{.*/gm,
      (line) => JSON.stringify(JSON.parse(line), (key, value) => key === "origins" ? undefined : value),
    );
    disk.content = new TextEncoder().encode(text);
    disk.syncedBytes = disk.content.length;
  }
  await site.step("upgrade");
  for (const host of live) host.start();
  await site.settle();
}
