/** Creates the Debian package of a release. It replaces Debian's own package `serf`. */
import { createHash } from "node:crypto";
import { dirname } from "node:path";
import { gzipSync } from "node:zlib";
import { BuildError, run } from "./executable/run.ts";
import type { ReleaseFile } from "./release_archive.ts";

/** Debian's name for the processor of each build target. */
const ARCHITECTURES: Readonly<Record<string, string>> = {
  "x86_64-unknown-linux-gnu": "amd64",
  "aarch64-unknown-linux-gnu": "arm64",
};

/**
 * The path at which the package installs each file. Files that are not in this list go to {@linkcode DOCUMENTATION}.
 */
const PLACES: Readonly<Record<string, string>> = {
  "serf": "usr/bin/serf",
  "serf.service": "usr/lib/systemd/system/serf.service",
  "serf@.service": "usr/lib/systemd/system/serf@.service",
  "serf.json.example": "etc/serf/serf.json.example",
  "serf.1": "usr/share/man/man1/serf.1.gz",
  "changelog": "usr/share/doc/serf/changelog.gz",
  "completions/serf.bash": "usr/share/bash-completion/completions/serf",
  "completions/_serf": "usr/share/zsh/vendor-completions/_serf",
  "completions/serf.fish": "usr/share/fish/vendor_completions.d/serf.fish",
  "LICENSE": "usr/share/doc/serf/copyright",
};
const DOCUMENTATION = "usr/share/doc/serf";
const CONTROL_FILES = ["control", "conffiles", "postinst", "prerm", "postrm"];

/** 1980-01-01, in seconds since the epoch. All files have this time, so that equal contents give equal packages. */
const TIME = "315532800";

/** The file name of the package, such as `serf_1.0.0_amd64.deb`; undefined if Debian does not run on the target. */
export function packageName(release: string, target: string): string | undefined {
  const architecture = ARCHITECTURES[target];
  return architecture === undefined ? undefined : `serf_${debianVersion(release)}_${architecture}.deb`;
}

/** Converts `1.1.0-rc1` to `1.1.0~rc1`, which Debian sorts before `1.1.0`. */
function debianVersion(release: string): string {
  return release.replace("-", "~");
}

/**
 * Creates the Debian package of a release.
 *
 * @param files the content of the release's archive.
 * @param compression without it, tests pack and install the package much faster.
 * @returns the package. It depends only on the arguments, the sources, `DEBFULLNAME` and `DEBEMAIL`.
 * @throws {BuildError} if `dpkg-deb` fails.
 */
export async function packDebian(
  root: string,
  release: string,
  target: string,
  files: readonly ReleaseFile[],
  compression: "xz" | "none" = "xz",
): Promise<Uint8Array> {
  const directory = await Deno.makeTempDir();
  try {
    const tree = `${directory}/tree`;
    const values = await templateValues(root, release, target, files);
    const installed = [...files, await fromTemplate(root, "changelog", values)].map(placed);
    for (const file of installed) await write(tree, file);
    for (const name of CONTROL_FILES) await write(`${tree}/DEBIAN`, await fromTemplate(root, name, values));
    await write(`${tree}/DEBIAN`, { path: "md5sums", bytes: md5sums(installed), mode: 0o644 });
    const result = `${directory}/serf.deb`;
    // Debian 11 cannot read zstd. Higher levels of xz take minutes. The output depends on the number of threads.
    const options = ["--build", "--root-owner-group", `-Z${compression}`, "-z1", "--threads-max=1"];
    const outcome = await run(directory, "dpkg-deb", [...options, tree, result], { SOURCE_DATE_EPOCH: TIME })
      .catch((cause) => {
        throw new BuildError("a Debian package needs dpkg-deb: install the package dpkg", { cause });
      });
    if (!outcome.ok) throw new BuildError(`dpkg-deb failed:\n${outcome.text}`);
    return await Deno.readFile(result);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

function placed({ path, bytes, mode }: ReleaseFile): ReleaseFile {
  const place = PLACES[path] ?? `${DOCUMENTATION}/${path}`;
  if (place.endsWith(".gz")) return { path: place, bytes: gzipSync(bytes, { level: 9 }), mode };
  if (!path.endsWith(".service")) return { path: place, bytes, mode };
  const unit = new TextDecoder().decode(bytes).replaceAll("/usr/local/bin/", "/usr/bin/");
  return { path: place, bytes: new TextEncoder().encode(unit), mode };
}

/** Reads a file of `packaging/debian`, and replaces the keys of `values` in it. */
async function fromTemplate(
  root: string,
  path: string,
  values: Readonly<Record<string, string>>,
): Promise<ReleaseFile> {
  const template = await Deno.readTextFile(`${root}/packaging/debian/${path}`);
  const text = template.replace(new RegExp(Object.keys(values).join("|"), "g"), (key) => values[key]!);
  return { path, bytes: new TextEncoder().encode(text), mode: text.startsWith("#!") ? 0o755 : 0o644 };
}

async function templateValues(
  root: string,
  release: string,
  target: string,
  files: readonly ReleaseFile[],
): Promise<Record<string, string>> {
  const [, day] = /^## \S+ - ([\d-]+)$/m.exec(await Deno.readTextFile(`${root}/CHANGELOG.md`))!;
  return {
    VERSION: debianVersion(release),
    ARCHITECTURE: ARCHITECTURES[target]!,
    SIZE: String(Math.ceil(files.reduce((sum, { bytes }) => sum + bytes.length, 0) / 1024)),
    MAINTAINER: maintainerOf(Deno.env.toObject()),
    DATE: new Date(day!).toUTCString().replace("GMT", "+0000"),
    "#HANDLER#\n": await Deno.readTextFile(`${root}/packaging/debian/handler.sh`),
  };
}

/** As for Debian's tools, `DEBEMAIL` can have the form `NAME <ADDRESS>`. The default address is a placeholder. */
export function maintainerOf({ DEBFULLNAME, DEBEMAIL }: Readonly<Record<string, string>>): string {
  const [, name, address] = /^(.*?) *<(.+)>$/.exec(DEBEMAIL ?? "") ?? [];
  return `${DEBFULLNAME || name || "Local build"} <${address || DEBEMAIL || "nobody@example.org"}>`;
}

/** Lists the MD5 hashes of the files in the format of `md5sum`. `dpkg --verify` reads this list. */
function md5sums(files: readonly ReleaseFile[]): Uint8Array {
  const lines = files.filter(({ path }) => !path.startsWith("etc/"))
    .map(({ path, bytes }) => `${createHash("md5").update(bytes).digest("hex")}  ${path}\n`);
  return new TextEncoder().encode(lines.join(""));
}

/** Writes a file. The permissions of the file and its folders do not depend on the umask. */
async function write(root: string, { path, bytes, mode }: ReleaseFile): Promise<void> {
  const file = `${root}/${path}`;
  await Deno.mkdir(dirname(file), { recursive: true });
  for (let folder = dirname(file); folder.length >= root.length; folder = dirname(folder)) {
    await Deno.chmod(folder, 0o755);
  }
  await Deno.writeFile(file, bytes);
  await Deno.chmod(file, mode);
}
