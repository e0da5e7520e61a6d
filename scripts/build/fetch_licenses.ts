/**
 * Downloads the license texts that `packaging/THIRD_PARTY_LICENSES` links to. The release workflow runs this script, and the
 * archives, packages and container image then include the texts.
 */
import { ROOT } from "../support/root.ts";
import { BuildError } from "./executable/run.ts";
import { FETCHED_LICENSES, NOTICES } from "./release_archive.ts";

const TIMEOUT_MS = 60_000;

/** An entry is a component's name, followed by indented lines. The last of them is the link. */
export function linkedLicenses(notices: string): { name: string; url: string }[] {
  return Array.from(
    notices.matchAll(/^(\S.*)\n(?: {4}.*\n)*? {4}(https?:\S+)$/gm),
    ([, name, url]) => ({ name: name!, url: url! }),
  );
}

/** @throws {BuildError} unless every link leads to a license text. */
export async function fetchLicenses(notices: string): Promise<string> {
  let texts = "";
  for (const { name, url } of linkedLicenses(notices)) {
    const response = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    const text = await response.text();
    // If the file has become a symbolic link, GitHub returns only the link's target.
    if (!response.ok || !/copyright/i.test(text)) {
      throw new BuildError(
        `no license for ${name} found at ${url} (status ${response.status}). Correct the link in ${NOTICES}`,
      );
    }
    texts += `\n${"=".repeat(78)}\n${name}\n${url}\n\n${text.trimEnd()}\n`;
  }
  return texts;
}

if (import.meta.main) {
  const texts = await fetchLicenses(await Deno.readTextFile(`${ROOT}/${NOTICES}`));
  await Deno.writeTextFile(`${ROOT}/${FETCHED_LICENSES}`, texts);
}
