/**
 * The files are part of a version. Its _identity_ is its payload's version together with the id of its set, as one text, so
 * that way_back.ts can order it like any other.
 */
import type { RunSummary } from "./inventory.ts";

/** No version has a line end. */
const SEPARATOR = "\n";

export interface Identified {
  readonly version: string;
  /** The id of the set; missing or "" for none. */
  readonly files?: string | undefined;
}

export function identityOf({ version, files }: Identified): string {
  return files ? version + SEPARATOR + files : version;
}

export function partsOf(identity: string): { readonly version: string; readonly files: string } {
  const [version = "", files = ""] = identity.split(SEPARATOR);
  return { version, files };
}

/** Such as `v2`, or `v2@3fa9c1d2` if one of the others has the same payload. */
export function labelOf(identity: string, others: readonly string[]): string {
  const { version, files } = partsOf(identity);
  const hasTwin = others.some((other) => other !== identity && partsOf(other).version === version);
  return files !== "" && hasTwin ? `${version}@${files}` : version;
}

/** The identities that a user can mean with a word: a version, the id of a set, or both as in a label. */
export function meantBy(word: string, identities: readonly string[]): string[] {
  if (identities.includes(word)) return [word];
  return identities.filter((identity) => {
    const { version, files } = partsOf(identity);
    return files !== "" && [version, files, `${version}@${files}`].includes(word);
  });
}

/**
 * A host that takes no files records none. Its run gets the set of the run with the same payload that is nearest in time, so
 * that one roll-out is one version on all its targets.
 * @returns a function that completes one of these runs.
 */
export function completing(runs: readonly RunSummary[]): <T extends RunSummary>(run: T) => T {
  const byVersion = Map.groupBy(runs.filter(({ files }) => files), ({ version }) => version);
  return (run) => {
    const others = run.files ? undefined : byVersion.get(run.version);
    if (others === undefined) return run;
    const distance = ({ ageMs }: RunSummary) => Math.abs(ageMs - run.ageMs);
    return {
      ...run,
      files: others.reduce((best, other) => distance(other) < distance(best) ? other : best).files,
    };
  };
}

/** The runs of each host, with identities in the place of their versions. */
export function identified(histories: ReadonlyMap<string, readonly RunSummary[]>): Map<string, RunSummary[]> {
  const withFiles = [...histories.values()].flat().filter(({ files }) => files);
  const complete = completing(withFiles);
  const identify = (run: RunSummary, index: number, runs: readonly RunSummary[]) => {
    if (run.version === undefined) return run;
    // A host's first run of a payload belongs to a set that existed by then, if there is one. It cannot belong to a
    // later set, because -skip-current skips a host that has the payload and takes no files.
    const isFirst = !run.files && runs.findLastIndex(({ version }) => version === run.version) === index;
    const known = isFirst ? completing(withFiles.filter(({ ageMs }) => ageMs >= run.ageMs))(run) : run;
    return { ...run, version: identityOf({ ...complete(known), version: run.version }) };
  };
  return new Map(Array.from(histories, ([member, runs]) => [member, runs.map(identify)]));
}
