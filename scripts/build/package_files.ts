/** What the Debian package and the RPM package share: the places of their files, and the functions of their scripts. */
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
/** Small systems leave out the documentation. So these files of it are also in {@linkcode DATA}. */
const NEEDED = /^(?:serf\.service\.d\/|THIRD_PARTY_LICENSES$)/;

/** 1980-01-01, in seconds since the epoch. All files have this time, so that equal contents give equal packages. */
export const TIME = "315532800";

/**
 * Converts `1.1.0-rc1` to `1.1.0~rc1`, which dpkg and rpm sort before `1.1.0`. The names of the packages' files keep the
 * hyphen, because GitHub renames a file with a tilde.
 */
export function packageVersion(release: string): string {
  return release.replace("-", "~");
}

/** Gives the files of the archive their paths in a package. @param ownPlaces override those of Debian. */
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

/** Replaces the keys of `values` in a template. */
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
