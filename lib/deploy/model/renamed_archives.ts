/** Recognizes an archive that has its version in its name, so that each release renames it. */
import { namesIn, type Origins } from "./origins.ts";

const EXTENSION = /(?:\.(?:tar|t?gz|t?bz2?|t?xz|t?zst|zip|7z|[ejw]ar|deb|rpm|apk|whl))+$/i;
/** From the first number or commit hash to the end. */
const VERSION = /(?:(?:^|[-_.+~@])(?:v?\d|[0-9a-f]{7,}\b)|\d).*$/i;

/** @returns the old name of each archive that `after` has in place of exactly one archive of `before`, by its new name. */
export function renamedArchives(before: Origins, after: Origins): Map<string, string> {
  const only = (one: Origins, other: Origins) =>
    Map.groupBy(
      namesIn(one).filter((name) => EXTENSION.test(name) && !namesIn(other).includes(name)),
      (name) => name.replace(EXTENSION, "").replace(VERSION, ""),
    );
  const removed = only(before, after);
  return new Map(
    [...only(after, before)].flatMap(([stem, [added]]) =>
      removed.get(stem)?.length === 1 ? [[added!, removed.get(stem)![0]!]] : []
    ),
  );
}
