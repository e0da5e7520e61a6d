/** Decides which of the files that an application has written are data, and which paths would keep that data. */
import { attempt } from "../base/attempt.ts";
import { ancestorsOf, pathsCovering } from "./app_paths.ts";
import { builtPathsOf, IGNORED_FROM_TOP, mountPointsOf, type WrittenFile } from "./written_files.ts";

/** What a program leaves behind merely by running or crashing. Unlike the ignored paths, these files are rescued. */
const BYPRODUCTS = [
  /\.log(?:[._-]\d[\d._-]*)?(?:\.(?:gz|bz2|xz|zst))?$/,
  /\.(?:pid|lock|lck)$/,
  /(?:^|\/)(?:LOCK|nohup\.out|core(?:\.\d+)?|erl_crash\.dump)$/,
  // Next.js's own files. A standalone server's directory has a `.next` of its own.
  /(?:^|\/)\.next\/(?!standalone\/)/,
];
/** Git cannot store an empty directory, so projects put one of these files into it. */
const PLACEHOLDER = /(?:^|\/)(?:\.(?:keep|gitkeep|gitignore|htaccess)|README(?:\.\w+)?)$/;

export function isData({ path, bytes, isNew }: WrittenFile): boolean {
  return isNew && bytes > 0 && !BYPRODUCTS.some((pattern) => pattern.test(path));
}

/**
 * Returns the paths to persist for these files. Each is the outermost directory that holds nothing of the version,
 * because a link would hide that from all later versions. Without such a directory, it is the file itself.
 */
export function pathsHolding(files: readonly WrittenFile[], version: string): string[] {
  const own = [
    ...builtPathsOf(version).filter((path) => !PLACEHOLDER.test(path)),
    ...IGNORED_FROM_TOP.filter((path) => attempt(() => Deno.lstatSync(`${version}/app/${path}`))),
    ...mountPointsOf(version).map((point) => `${point}/*`),
  ];
  const shared = new Set(own.flatMap(ancestorsOf));
  return [...new Set(files.map(({ path }) => ancestorsOf(path).find((each) => !shared.has(each)) ?? path))];
}

/** Takes the first paths that no other one covers, as a database does its log. */
export function outermost(paths: readonly string[], count: number): string[] {
  const all = new Set(paths);
  return all.values().filter((path) => !pathsCovering(path).some((other) => all.has(other))).take(count)
    .toArray();
}
