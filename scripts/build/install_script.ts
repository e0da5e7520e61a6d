/** Creates the `install.sh` of a release. */
import { fillIn, readAgentFunctions } from "./package_files.ts";

/** @param url that of the folder with the files of the release; "" if it is unknown. */
export async function installScript(root: string, release: string, url: string): Promise<Uint8Array> {
  const text = fillIn(await Deno.readTextFile(`${root}/packaging/install.sh`), {
    "@VERSION@": release,
    "@URL@": url,
    "#AGENTS#\n": await readAgentFunctions(root),
  });
  return new TextEncoder().encode(text);
}

/** Where the workflow for releases publishes the files. Elsewhere, `SERF_RELEASE_URL` can tell it. */
export function releaseUrl(release: string, env: Readonly<Record<string, string>>): string {
  const { SERF_RELEASE_URL, GITHUB_SERVER_URL, GITHUB_REPOSITORY } = env;
  if (SERF_RELEASE_URL) return SERF_RELEASE_URL;
  return GITHUB_REPOSITORY ? `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}/releases/download/v${release}` : "";
}
