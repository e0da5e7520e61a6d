/** Reads `serf deployed` and `serf doctor` on the hosts of a sequence. */
import { spawnSync } from "node:child_process";
import { RELEASED_COMMIT } from "../../../scripts/support/released_commit.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { Site } from "../../lab/rollouts/secrets/site.ts";
import { loadOldExecutable } from "../../lab/rollouts/world/old_executable.ts";
import { deepEqual, equal } from "../../support/assert.ts";
import { needing } from "../../support/capabilities.ts";

const HISTORY = {
  name: "the released version in the git history",
  isPresent: () => spawnSync("git", ["cat-file", "-e", RELEASED_COMMIT], { cwd: ROOT }).status === 0,
};

/** Registers a test that begins with a sequence. If that has an upgrade, its agents start on the released version. */
export function after(title: string, sequence: string, check: (site: Site) => Promise<void>): void {
  const isUpgrade = sequence.includes("upgrade");
  Deno.test(needing(isUpgrade ? [HISTORY] : [], title), async () => {
    const site = await Site.play(sequence, isUpgrade ? { old: await loadOldExecutable() } : {});
    await check(site);
    deepEqual(site.world.crashes, []);
  });
}

/** The lines of a command's output, without ages and padding. */
export async function screenOf(site: Site, line: string, via?: string): Promise<string[]> {
  const { output } = await site.type(line.split(" "), via);
  return output.trimEnd().replace(/\d+ (s|min) ago/g, "AGO").replace(/(?<=\S) +/g, " ").split("\n");
}

/** @param expected such as `secret-missing p1,p2`. Each finding gets the `commands` in its advice, without `serf`. */
export async function expectFindings(site: Site, ...expected: string[]) {
  const { findings } = JSON.parse((await site.type(["doctor", "-format=json"])).output);
  deepEqual(findings.map(({ code, members }) => `${code} ${members}`), expected);
  return findings.map((finding) => ({
    ...finding,
    commands: Array.from(
      finding.advice.matchAll(/`serf ((?:rollout|rollback) [^`]+)`/g),
      ([, words]) => words,
    ),
  }));
}

/** Runs a suggested command. Then the hosts must be in this state, and the doctor must find nothing. */
export async function expectCure(site: Site, command: string, state: string): Promise<void> {
  const [verb, ...words] = command.split(" ");
  const { exitCode, output } = await site.type([verb, "-observe=0s", ...words]);
  equal(exitCode, 0, output);
  await site.settle();
  equal(site.state, state);
  await expectFindings(site);
}
