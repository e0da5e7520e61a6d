/**
 * Determines which files `serf rollout NAME VERSION` would install. The same VERSION, such as `v2`, may have been
 * deployed several times with different files. Without the `-file` flag, the command reuses the build that hosts run.
 * `serf doctor` needs to know which files those are, to avoid suggesting a command that installs the wrong files.
 */
import type { Clock } from "../../base/ports.ts";
import { waitAtMost } from "../../support/timing.ts";
import { buildsOf } from "../../deploy/file_sets/set_policy.ts";
import type { SetSearch } from "../../deploy/file_sets/set_search.ts";
import type { Deployment } from "../../deploy/model/inventory.ts";

/** Timeout for the lookups. They follow a survey of up to 5 s, and a diagnosis must finish within 9 s. */
const LIMIT_MS = 2_000;
/** Limited because each lookup queries every member. */
const LOOKUPS_MAX = 8;

/** @returns the file set ID, "" if the rollout would have no files, or undefined if the answer is unknown. */
export type DefaultFiles = (name: string, version: string) => string | undefined;

/**
 * Asks the members only about the deployments for which the doctor may suggest a command.
 * @param hasFailingService true if a copy of any service is failing.
 */
export async function findDefaultFiles(
  { search, clock }: { readonly search: Pick<SetSearch, "knownSets">; readonly clock: Clock },
  deployments: readonly Deployment[],
  hasFailingService: boolean,
): Promise<DefaultFiles> {
  const withFiles = deployments.filter(({ runs }) => runs.some(({ files }) => files));
  const isUneven = ({ runs, secrets = [] }: Deployment) =>
    runs.length > 1 || [...runs, ...secrets].some(({ state }) => state !== "ok" && state !== "current");
  const wanted = [
    ...withFiles.filter(isUneven),
    ...withFiles.filter((each) => hasFailingService && !isUneven(each)),
  ];
  const lookups = wanted.flatMap(({ name, runs, retained }) => {
    const versions = new Set([retained, ...runs].flatMap((each) => each?.version ?? []));
    return Array.from(versions, (version) => ({ name, version }));
  });
  const found = new Map<string, string>();
  const keyOf = (name: string, version: string) => JSON.stringify([name, version]);
  const searches = lookups.slice(0, LOOKUPS_MAX).map(async ({ name, version }) => {
    const [build, other] = buildsOf(await search.knownSets(name, version), []);
    if (other === undefined) found.set(keyOf(name, version), build?.set.id ?? "");
  });
  await waitAtMost(clock, Promise.all(searches), LIMIT_MS);
  return (name, version) =>
    withFiles.some((each) => each.name === name) ? found.get(keyOf(name, version)) : "";
}

/** True if rolling out this version without `-file` is known to install these files. Always true if there are none. */
export function installsSameFiles(
  defaultFiles: DefaultFiles,
  name: string,
  { version = "", files }: { readonly version?: string | undefined; readonly files?: string | undefined },
): boolean {
  return !files || defaultFiles(name, version) === files;
}
