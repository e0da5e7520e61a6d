/**
 * Prints the text of the release page: an introduction, and this version's section of the changelog.
 *
 *     deno run --allow-read scripts/build/release_notes.ts REPOSITORY_URL
 */
import { RELEASE } from "../../lib/version.ts";
import { ROOT } from "../support/root.ts";

/** For many readers, the release page is the first one that they see. */
const INTRODUCTION =
  "Serf is a single executable that provides cluster membership, failure detection and events for " +
  "a fleet of machines, as an independent reimplementation of HashiCorp's Serf. " +
  "To get started, see the [installation guide](docs/install.md).";

/** Relative links don't work on a release page, so they become links to the files at the release's tag. */
export function releaseNotes(changelog: string, release: string, repositoryUrl: string): string {
  const section = changelog.split(/^## /m).find((text) => text.startsWith(`${release} - `));
  const notes = section?.replace(/^.*/, "").trim();
  if (!notes) throw new Error(`No notes for ${release} found. Add them to CHANGELOG.md`);
  const base = `${repositoryUrl}/blob/v${release}/CHANGELOG.md`;
  return `${INTRODUCTION}\n\n${notes}`.replace(/(?<=\]\()[^)\s]+(?=\))/g, (link) => new URL(link, base).href);
}

if (import.meta.main) {
  const [url] = Deno.args;
  if (url === undefined) throw new Error("The repository's URL is missing. Pass it as an argument");
  console.log(releaseNotes(await Deno.readTextFile(`${ROOT}/CHANGELOG.md`), RELEASE, url));
}
