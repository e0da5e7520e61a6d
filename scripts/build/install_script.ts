/** Creates the `install.sh` of a release. */
import { fillIn, readAgentFunctions } from "./package_files.ts";

/** @param url the URL of the folder that holds the release files, or "" if it is unknown. */
export async function installScript(root: string, release: string, url: string): Promise<Uint8Array> {
  const text = fillIn(await Deno.readTextFile(`${root}/packaging/install.sh`), {
    "@VERSION@": release,
    "@URL@": url,
    "#AGENTS#\n": await readAgentFunctions(root),
  });
  return new TextEncoder().encode(text);
}

/** Returns the URL where the release workflow publishes the files. Set `SERF_RELEASE_URL` to publish elsewhere. */
export function releaseUrl(release: string, env: Readonly<Record<string, string>>): string {
  const { SERF_RELEASE_URL, GITHUB_SERVER_URL, GITHUB_REPOSITORY } = env;
  if (SERF_RELEASE_URL) return SERF_RELEASE_URL;
  return GITHUB_REPOSITORY ? `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}/releases/download/v${release}` : "";
}
