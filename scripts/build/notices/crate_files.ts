/** Finds notices in a crate's directory, such as the licenses of the C libraries that the crate bundles. */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { BuildError } from "../executable/run.ts";
import type { Crate } from "./cargo_about.ts";

export interface CrateFile {
  /** Relative to the crate's directory. */
  readonly path: string;
  readonly text: string;
}

const NOTICE_NAME =
  /^(?:third.party.)?(?:licen[cs]e|copying|copyright|notice)(?!.*\.(?:rs|c|cc|h|sh|py|js|ts)$)/i;
/** Files with such a name that don't apply to the runtime, as CRATE/PATH. */
const NOT_APPLICABLE = [
  // Only Deno's command-line tool links D-Bus and xz.
  /^(?:libdbus-sys|liblzma-sys)\/.*\//,
  // These cover build tools and documentation.
  /^libffi-sys\/.*BUILDTOOLS$/,
  /^libnghttp2\/.*\/doc\//,
  // zstd offers a choice between the GPL and the BSD license in its LICENSE file.
  /^zstd-sys\/zstd\/COPYING$/,
];
/** Source files that have their license only in their first comment. */
const HEADERS: Readonly<Record<string, readonly string[]>> = {
  "libsqlite3-sys": ["sqlite3/sqlite3.h"],
  "v8": ["v8/third_party/rapidhash-v8/rapidhash.h", "v8/third_party/valgrind/valgrind.h"],
};

/** @throws {BuildError} if a file in {@linkcode HEADERS} has moved. */
export function findNoticeFiles({ name, version, manifest_path }: Crate): CrateFile[] {
  const root = dirname(manifest_path);
  const files = Array.from(noticePaths(root, ""))
    .filter((path) => !NOT_APPLICABLE.some((pattern) => pattern.test(`${name}/${path}`)))
    .map((path) => ({ path, text: Deno.readTextFileSync(`${root}/${path}`) }));
  for (const path of HEADERS[name] ?? []) {
    const source = existsSync(`${root}/${path}`) ? Deno.readTextFileSync(`${root}/${path}`) : "";
    const text = /^\/\*[^]*?\*\//.exec(source)?.[0];
    if (text === undefined) {
      throw new BuildError(
        `no license found in ${path} of ${name} ${version}. Correct the path in scripts/build/notices/crate_files.ts`,
      );
    }
    files.push({ path, text });
  }
  return files;
}

function* noticePaths(root: string, prefix: string): Generator<string> {
  const entries = Array.from(Deno.readDirSync(`${root}/${prefix}`)).sort((a, b) => a.name < b.name ? -1 : 1);
  for (const { name, isDirectory, isFile } of entries) {
    if (isDirectory) yield* noticePaths(root, `${prefix}${name}/`);
    else if (isFile && NOTICE_NAME.test(name)) yield prefix + name;
  }
}
