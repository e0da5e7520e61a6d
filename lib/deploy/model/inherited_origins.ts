/** Combines origins. A file keeps its lineage and its grants for as long as its content stays the same. */
import { FILES_MAX } from "../../transfer/file_set.ts";
import { ABSENT, type Grant, type Lineage, lineageOf, type Origins } from "./origins.ts";

/** As JSON. The most that {@linkcode withGrants} keeps, apart from the newest grant for all hosts of each file. */
const GRANTS_LENGTH_MAX = 8_000;

/**
 * Builds a set's origins from the origins of other sets that have some of the same files.
 * @param contents only its keys count.
 * @param sources the first one with a file provides its lineage.
 */
export function inheritedOrigins(contents: Origins, sources: readonly Origins[]): Origins {
  const distinct = [...new Map(sources.map((source) => [JSON.stringify(source), source])).values()];
  const isSame = ({ name, key }: Lineage) => lineageOf(contents, name).key === key;
  const files = [...distinct, contents].flatMap((source) => source.files).filter(isSame);
  const grants = distinct.flatMap((source) =>
    source.grants.map((grant) => ({
      ...grant,
      names: grant.names.filter((name) => isSame(lineageOf(source, name))),
    }))
  );
  const { dropped = [], present = [] } = Object.groupBy(
    Array.from(Map.groupBy(files, ({ name }) => name).values(), ([first]) => first!),
    ({ key }) => key === ABSENT ? "dropped" : "present",
  );
  return withGrants({ files: [...present, ...dropped.slice(-FILES_MAX)], grants: [] }, grants);
}

/** Adds grants, and drops those that newer ones make redundant. Losing a grant can only make a host refuse. */
export function withGrants({ files, grants }: Origins, more: readonly Grant[]): Origins {
  const newest = [...more, ...grants].sort((a, b) => b.stamp - a.stamp);
  const subjects = new Set<string>();
  const settled = new Set<string>();
  const kept: Grant[] = [];
  let length = 0;
  for (const grant of newest) {
    const subjectOf = (name: string) => JSON.stringify({ ...grant, names: name, stamp: 0 });
    const names = grant.names.filter((name) =>
      files.some((file) => file.name === name) && !settled.has(name) && !subjects.has(subjectOf(name))
    );
    const isFinal = grant.kind === "named" && grant.hosts === undefined && grant.over === undefined;
    const size = JSON.stringify(grant).length;
    if (names.length === 0 || !isFinal && length + size > GRANTS_LENGTH_MAX) continue;
    length += size;
    kept.push({ ...grant, names });
    for (const name of names) (isFinal ? settled : subjects).add(isFinal ? name : subjectOf(name));
  }
  return { files, grants: kept.reverse() };
}
