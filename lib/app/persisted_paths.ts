/**
 * A persisted path is a file or directory that `serf app persist` has moved from a version's directory to `DATA_DIR`.
 * Every version gets a link to it, so the application finds it in the usual place.
 */
import { dirname } from "node:path";
import { attempt } from "../base/attempt.ts";
import { isCoveredBy, pathsInList, SQLITE_SUFFIXES } from "./app_paths.ts";
import { quote } from "./shell.ts";
import { mountPointsOf } from "./written_files.ts";

/**
 * Lists the persisted paths, one per line. It is in `DATA_DIR`, so that a backup of the data includes it. A line that
 * ends with a slash is a directory that may not exist yet.
 */
export const LIST = ".serf-persisted";

/** The suffixes of a database's files, as shell words. The database itself comes last. */
const ENDS = `${SQLITE_SUFFIXES.join(" ")} ''`;

/**
 * Copies `$source` to `$target`, if it exists. A directory is merged into an existing one, because a database inside it
 * may have been persisted first.
 */
const COPY = `set -e
umask 027
mkdir -p "$(dirname "$target")"
if [ -e "$source" ]; then
  staging=$(mktemp -d "$data/.serf-XXXXXX")
  trap 'rm -rf "$staging"' EXIT
  stage "$source"
  for end in ${SQLITE_SUFFIXES.join(" ")}; do
    # A log of another database would corrupt this one.
    test -d "$source" || rm -f "$target$end"
    test ! -e "$staging/file$end" || mv -T "$staging/file$end" "$target$end"
  done
  if [ ! -e "$target" ]; then mv -T "$staging/file" "$target"
  elif [ -d "$source" ]; then for_shared "$staging/file" 'rm "$file"'; cp -alT "$staging/file" "$target"
  fi
fi`;

/** A path that doesn't exist yet becomes a directory, unless it is named like a database. SQLite creates its file. */
function isDirectoryName(path: string): boolean {
  return !/\.(?:db|sqlite3?)$/.test(path);
}

/** The persisted paths for which a version has no link yet. Links and mounts that the user made take precedence. */
export function unlinkedPaths(version: string, dataDirectory: string): string[] {
  const paths = pathsInList(attempt(() => Deno.readTextFileSync(`${dataDirectory}/${LIST}`)));
  const mounts = paths.length === 0 ? [] : mountPointsOf(version);
  const passesLink = (path: string): boolean =>
    path !== "." &&
    (attempt(() => Deno.lstatSync(`${version}/app/${path}`).isSymlink) || passesLink(dirname(path)));
  return paths.filter((path) =>
    // A link to a directory also serves the paths inside it.
    !passesLink(path) && !paths.some((other) => path.startsWith(`${other}/`)) &&
    !mounts.some((point) => isCoveredBy(point, path) || isCoveredBy(path, point))
  );
}

/** Returns a script that replaces whatever a version has at the path with a link. */
export function linkScript(version: string, path: string, dataDirectory: string): string {
  const place = `${version}/app/${path}`;
  const [link, parent] = [quote(place), quote(dirname(place))];
  return `mkdir -p ${parent} && { chmod -f u+w ${parent}; chmod -fR u+rwX ${link}; true; } &&
for end in ${SQLITE_SUFFIXES.join(" ")}; do test ! -f ${link}"$end" || rm ${link}"$end"; done &&
rm -rf ${link} && ln -s ${quote(`${dataDirectory}/${path}`)} ${link}`;
}

/**
 * Returns a script that fills a persisted path that `DATA_DIR` lacks with what a version has there, as if the path had
 * been persisted right after the build. A link to a missing directory would be of no use to the application.
 */
export function seedScript(version: string, path: string, dataDirectory: string): string {
  return `${variablesOf(version, path, dataDirectory)}
test ! -e "$target" && test ! -L "$target" || exit 0
${COPY}
grep -qsxFe "$path/" "$list" && test ! -e "$target" || exit 0
mkdir "$target"`;
}

/** Returns a script that lists paths for `serf app add -persist`. It does nothing once a version is deployed. */
export function declareScript(root: string, paths: readonly string[]): string {
  const lines = paths.map((path) =>
    `${variablesOf(`${root}/current`, path, `${root}/data`)}\n${
      addToList(isDirectoryName(path) ? `${path}/` : path)
    }`
  );
  return `set -e; umask 027; test ! -L ${quote(`${root}/current`)} || exit 0\n${lines.join("\n")}`;
}

/** The scripts of `serf app persist` for one path. They run as the application's user. */
export interface PersistScripts {
  /** Changes nothing, and prints why `move` cannot work, or `done` if it has nothing to do. */
  readonly check: string;
  /** Prints what {@linkcode undo} needs to know about the state before `move`. */
  readonly probe: string;
  readonly move: string;
  /** Also keeps what the application has written since the move. */
  undo(probed: string): string;
}

/** @param mayBeMissing true to accept a path that doesn't exist yet. */
export function persistScripts(root: string, path: string, mayBeMissing = false): PersistScripts {
  const [version, data] = [`${root}/current`, `${root}/data`];
  const start = variablesOf(version, path, data);
  const hasMount = mountPointsOf(version).some((point) => `${point}/`.startsWith(`${path}/`));
  const check = `${start}
if [ ! -L ${quote(version)} ]; then echo "no version is deployed on this host. Use 'serf app add -persist'"
elif [ "$(readlink "$source")" = "$target" ] && is_listed; then echo done
elif [ "$(realpath -m "$source")" != "$source" ]; then echo "it is a link, or inside one, so its data is already elsewhere"
elif [ ! -e "$source" ]; then ${mayBeMissing} || test -e "$target" || echo "the running version has no such file or directory. If it will be created later, use 'serf app add -persist'"
elif ${hasMount}; then echo "it contains a mount point. Unmount it"
else for_shared "$source" 'test "$file" -ef "$other" || echo "$other already exists. Move away either that file or $file"' | head -n 1
fi`;
  const probe = `${start}
test ! -e "$source" || echo source; test ! -e "$target" || echo target; ! is_listed || echo listed`;
  // The original is deleted last, so that a failure or an interruption loses nothing.
  const move = `${start}
${COPY}
test -e "$target" || ${!isDirectoryName(path)} || mkdir "$target"
${addToList(path)}
${linkScript(version, path, data)}`;
  const undo = (probed: string) => {
    const [hadSource, hadTarget, wasListed] = ["source", "target", "listed"].map((word) =>
      probed.includes(word)
    );
    // The copy in DATA_DIR is deleted last, for the same reason.
    return `${start}
set -e
test "$(readlink "$source")" = "$target"
if ${hadSource}; then
  staging=$(mktemp -d "$(dirname "$source")/.serf-XXXXXX")
  trap 'rm -rf "$staging"' EXIT
  stage "$target"
  rm "$source"
  for end in ${ENDS}; do test ! -e "$staging/file$end" || mv -T "$staging/file$end" "$source$end"; done
else rm "$source"
fi
${wasListed} || { { grep -vxF -e "$path" -e "$path/" "$list" || test $? = 1; } >"$list.new"; mv "$list.new" "$list"; }
# A path inside this one may have been persisted earlier. Behind a link, rm would delete the data itself.
while IFS= read -r line; do
  case $line in "$path"/?*) inner=\${line#"$path"}; inner=\${inner%/} ;; *) continue ;; esac
  test -e "$source$inner" && test "$(realpath "$source$inner")" = "$source$inner" || continue
  rm -rf "$source$inner"
  ln -s "$target$inner" "$source$inner"
done <"$list"
sync --file-system "$list" "$(dirname "$source")"
if ${hadSource && !hadTarget}; then
  test -d "$target" || for end in ${ENDS}; do rm -f "$target$end"; done
  chmod -fR u+rwX "$target" || true
  rm -rf "$target"
fi`;
  };
  return { check, probe, move, undo };
}

/** Sets the variables and defines the functions that all scripts for a path share. */
function variablesOf(version: string, path: string, dataDirectory: string): string {
  return `path=${quote(path)} data=${quote(dataDirectory)}
source=$(readlink -m ${quote(`${version}/app`)})/$path target=$data/$path list=$data/${LIST}
is_listed() { grep -qsxF -e "$path" -e "$path/" "$list"; }
# Runs a command for each $file in the tree $1 that has a counterpart $other in the target.
for_shared() {
  find "$1" ! -type d -exec sh -c 'tree=$1 target=$2; shift 2
    for file; do other=$target\${file#"$tree"}; test ! -e "$other" || '"$2"'; done' sh "$1" "$target" {} +
}
# Copies $1 to $staging, along with a database's other files. Hard links need no space.
stage() {
  for end in ${ENDS}; do
    test -n "$end" && test ! -f "$1$end" || cp -alT "$1$end" "$staging/file$end" 2>/dev/null ||
      cp -aT --remove-destination "$1$end" "$staging/file$end"
  done
  sync --file-system "$staging"
}`;
}

function addToList(line: string): string {
  return `is_listed || { test -z "$(tail -c 1 "$list" 2>/dev/null)" || echo; printf '%s\\n' ${
    quote(line)
  }; } >>"$list"
sync --file-system "$list"`;
}
