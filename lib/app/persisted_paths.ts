/**
 * A persisted path is a file or directory that `serf app persist` has moved from a version's directory to `DATA_DIR`.
 * Every version gets a link to it, so the application finds it in the usual place.
 */
import { dirname } from "node:path";
import { attempt } from "../base/attempt.ts";
import { isCoveredBy, pathsInList, SQLITE_SUFFIXES } from "./app_paths.ts";
import { quote } from "./shell.ts";
import { mountPointsOf } from "./written_files.ts";

/** Lists the persisted paths, one per line. It is in `DATA_DIR`, so that a backup of the data includes it. */
const LIST = ".serf-persisted";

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
 * Returns the scripts of `serf app persist` for one path. They run as the application's user. `check` changes nothing,
 * and prints why `move` cannot work, or `done` if it has nothing to do.
 */
export function persistScripts(root: string, path: string): { check: string; move: string } {
  const [version, data] = [`${root}/current`, `${root}/data`];
  // A directory is merged into an existing one, because a database inside it may have been persisted first.
  const start = `path=${quote(path)} list=${quote(`${data}/${LIST}`)}
source=$(readlink -e ${quote(`${version}/app`)})/$path target=${quote(data)}/$path
# Runs a command for each $file in the tree $1 that has a counterpart $other in the target.
for_shared() {
  find "$1" ! -type d -exec sh -c 'tree=$1 target=$2; shift 2
    for file; do other=$target\${file#"$tree"}; test ! -e "$other" || '"$2"'; done' sh "$1" "$target" {} +
}`;
  const check = `${start}
if [ ! -L ${quote(version)} ]; then echo "no version is deployed on this host"
elif [ "$(readlink "$source")" = "$target" ] && grep -qsxFe "$path" "$list"; then echo done
elif [ "$(realpath -m "$source")" != "$source" ]; then echo "it is a link, or inside one, so its data is already elsewhere"
elif [ ! -e "$source" ]; then test -e "$target" || echo "the running version has no such file or directory"
elif findmnt -rno TARGET | sed 's,$,/,' | grep -qFe "$source/"; then echo "it contains a mount point. Unmount it"
else for_shared "$source" 'test "$file" -ef "$other" || echo "$other already exists. Move away either that file or $file"' | head -n 1
fi`;
  // The original is deleted last, so that a failure or an interruption loses nothing.
  const move = `${start}
set -e
umask 027
if [ -e "$source" ]; then
  mkdir -p "$(dirname "$target")"
  staging=$(mktemp -d ${quote(`${data}/.serf-XXXXXX`)})
  trap 'rm -rf "$staging"' EXIT
  for end in ${SQLITE_SUFFIXES.join(" ")} ''; do
    test -n "$end" && test ! -f "$source$end" || cp -alT "$source$end" "$staging/file$end" 2>/dev/null ||
      cp -aT --remove-destination "$source$end" "$staging/file$end"
  done
  sync --file-system "$staging"
  for end in ${SQLITE_SUFFIXES.join(" ")}; do
    # A log of another database would corrupt this one.
    test -d "$source" || rm -f "$target$end"
    test ! -e "$staging/file$end" || mv -T "$staging/file$end" "$target$end"
  done
  if [ ! -e "$target" ]; then mv -T "$staging/file" "$target"
  elif [ -d "$source" ]; then for_shared "$staging/file" 'rm "$file"'; cp -alT "$staging/file" "$target"
  fi
fi
grep -qsxFe "$path" "$list" || { test -z "$(tail -c 1 "$list" 2>/dev/null)" || echo; printf '%s\\n' "$path"; } >>"$list"
sync --file-system "$list"
${linkScript(version, path, data)}`;
  return { check, move };
}
