/** The install paths and script functions shared by the Debian and RPM packages. */
import { dirname } from "node:path";
import { gzipSync } from "node:zlib";
import type { ReleaseFile } from "./release_archive.ts";

/**
 * The path at which the package installs each file. Files that are not in this list go to {@linkcode DOCUMENTATION}.
 */
const PLACES: Readonly<Record<string, string>> = {
  "serf": "usr/bin/serf",
  "serf.service": "usr/lib/systemd/system/serf.service",
  "serf@.service": "usr/lib/systemd/system/serf@.service",
  "serf.json.example": "etc/serf/serf.json.example",
  "needrestart.conf": "etc/needrestart/conf.d/serf.conf",
  "serf.1": "usr/share/man/man1/serf.1.gz",
  "changelog": "usr/share/doc/serf/changelog.gz",
  "completions/serf.bash": "usr/share/bash-completion/completions/serf",
  "completions/_serf": "usr/share/zsh/vendor-completions/_serf",
  "completions/serf.fish": "usr/share/fish/vendor_completions.d/serf.fish",
  "LICENSE": "usr/share/doc/serf/copyright",
};
export const DOCUMENTATION = "usr/share/doc/serf";
export const DATA = "usr/share/serf";
/** Documentation files that are also installed in {@linkcode DATA}, because minimal systems omit documentation. */
const NEEDED = /^(?:serf\.service\.d\/|THIRD_PARTY_LICENSES$)/;

/** The timestamp of every file, fixed to keep packages reproducible: 1980-01-01, in seconds since the epoch. */
export const TIME = "315532800";

/**
 * Converts `1.1.0-rc1` to `1.1.0~rc1`, which dpkg and rpm sort before `1.1.0`. The names of the packages' files keep the
 * hyphen, because GitHub renames a file with a tilde.
 */
export function packageVersion(release: string): string {
  return release.replace("-", "~");
}

/** Maps the archive's files to their install paths. @param ownPlaces overrides for the Debian paths. */
export function placed(
  files: readonly ReleaseFile[],
  ownPlaces: Readonly<Record<string, string>> = {},
): ReleaseFile[] {
  return files.flatMap(({ path, bytes, mode }) => {
    const place = ownPlaces[path] ?? PLACES[path] ?? `${DOCUMENTATION}/${path}`;
    const file = { path: place, bytes: place.endsWith(".gz") ? gzipSync(bytes, { level: 9 }) : bytes, mode };
    const isNeeded = place.startsWith(DOCUMENTATION) && NEEDED.test(path);
    return isNeeded ? [file, { ...file, path: `${DATA}/${path}` }] : [file];
  });
}

/** Fills in a template by replacing each key of `values` with its value. */
export function fillIn(template: string, values: Readonly<Record<string, string>>): string {
  return template.replace(new RegExp(Object.keys(values).join("|"), "g"), (key) => values[key]!);
}

export function readAgentFunctions(root: string): Promise<string> {
  return Deno.readTextFile(`${root}/packaging/agents.sh`);
}

/** Writes a file. The permissions of the file and its folders do not depend on the umask. */
export async function write(root: string, { path, bytes, mode }: ReleaseFile): Promise<void> {
  const file = `${root}/${path}`;
  await Deno.mkdir(dirname(file), { recursive: true });
  for (let folder = dirname(file); folder.length >= root.length; folder = dirname(folder)) {
    await Deno.chmod(folder, 0o755);
  }
  await Deno.writeFile(file, bytes);
  await Deno.chmod(file, mode);
}
