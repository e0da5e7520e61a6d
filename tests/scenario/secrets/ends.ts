/** Plays a sequence, and compares its end with the required one. */
import { Site, type SiteOptions } from "../../lab/rollouts/secrets/site.ts";
import { deepEqual, equal } from "../../support/assert.ts";

const REFUSALS = {
  A: /different copies of .* -all-groups/,
  B: /came with a (new|removal)/,
  C: /To change only the secret/,
  D: /several builds|lacks the file|names a file that no host has|cannot keep the file|had its own file/,
  E: /"secrets" key/,
  missed: /has missed a change/,
  signature: /was signed with another/,
};

export function endOf({ state, last: { exitCode, output } }: Site): string {
  const [rule] = Object.entries(REFUSALS).find(([, text]) => exitCode === 1 && text.test(output)) ?? [];
  return `${state} ${rule === undefined ? `exit ${exitCode}` : `refused ${rule}`}`;
}

export async function playTo(sequence: string, end: string, options?: SiteOptions): Promise<Site> {
  const site = await Site.play(sequence, options);
  equal(endOf(site), end, `${sequence}\n  wanted ${end}\n  got    ${endOf(site)}\n${site.transcript}`);
  deepEqual(site.world.crashes, []);
  return site;
}
