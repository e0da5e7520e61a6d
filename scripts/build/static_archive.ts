/** Creates the archive with the static executable, and the archive that lets users relink it, as glibc's LGPL requires. */
import { RELEASE } from "../../lib/version.ts";
import { originalRuntime } from "./executable/original_runtime.ts";
import { BuildError, output } from "./executable/run.ts";
import { Toolchain } from "./executable/static/toolchain.ts";
import { fillIn } from "./package_files.ts";
import {
  archiveNames,
  noticesFile,
  packRelease,
  readReleaseFiles,
  type ReleaseFile,
} from "./release_archive.ts";

export type NamedArchive = [name: string, bytes: Uint8Array];

/** Debian 12's version, which is the one that we test. */
const RELEASE_GLIBC = "2.36";

/** The Debian package that provides the static C library. */
export interface Glibc {
  readonly packageName: string;
  /** The version of Debian's `glibc` source package, such as `2.36-9+deb12u14`. */
  readonly sourceVersion: string;
}

/** For example, `serf_3.0.0_linux_amd64_static.tar.gz`. */
function nameOf(target: string, suffix: "static" | "relink"): string {
  return archiveNames(RELEASE, target)[0].replace(/\.zip$/, `_${suffix}.tar.gz`);
}

/** @throws {BuildError} if Debian's packages for a static build are missing. */
export async function installedGlibc(target: string): Promise<Glibc> {
  const library = await (await Toolchain.find(target)).library("libc.a");
  const query = (...args: string[]) =>
    output("/", "dpkg-query", args).catch((cause) => {
      throw new BuildError(`${library} is not from a Debian package. Build on Debian 12`, { cause });
    });
  const [owner] = (await query("--search", library)).split(": ");
  // A cross-compilation package has a different source package, and lists glibc under Built-Using.
  const format = "--showformat=${source:Package} (= ${source:Version}), ${Built-Using}";
  const sourceVersion = /\bglibc \(= (.*?)\)/.exec(await query("--show", format, owner!))?.[1];
  if (sourceVersion === undefined) throw new BuildError(`${owner} is not glibc. Build on Debian 12`);
  return { packageName: owner!.split(":")[0]!, sourceVersion };
}

/**
 * Builds `dist/static/TARGET/serf`, and packs it.
 * @throws {BuildError} if the build fails, or if this machine's glibc version differs from Debian 12's.
 */
export async function releaseStatic(
  root: string,
  target: string,
  mayFallBack: boolean,
): Promise<NamedArchive> {
  const glibc = await installedGlibc(target);
  if (!glibc.sourceVersion.startsWith(`${RELEASE_GLIBC}-`)) {
    throw new BuildError(
      `releases use glibc ${RELEASE_GLIBC}, but this machine has ${glibc.sourceVersion}. Build on Debian 12`,
    );
  }
  const build = ["task", "--quiet", "build", "--static", "--strict", "--target", target];
  const fallback = mayFallBack ? [] : ["--no-fallback"];
  await output(root, Deno.execPath(), [...build, "--output", "dist/static", ...fallback]);
  return await packStatic(root, target, `${root}/dist/static/${target}/serf`, glibc);
}

/** Packs the files of the ordinary archive, along with glibc's notices. */
export async function packStatic(
  root: string,
  target: string,
  binary: string,
  glibc: Glibc,
): Promise<NamedArchive> {
  const files = [
    ...await readReleaseFiles(root, target, binary),
    await relinkGuide(root, target, glibc, "glibc/README"),
    await readAs("glibc/copyright", `/usr/share/doc/${glibc.packageName}/copyright`),
    await readAs("glibc/LGPL-2.1", "/usr/share/common-licenses/LGPL-2.1"),
  ];
  const name = nameOf(target, "static");
  return [name, packRelease(files, name)];
}

/** Packs the original runtime, our source code and glibc's source package. apt needs a `deb-src` entry to download it. */
export async function packRelinkFiles(root: string, target: string): Promise<NamedArchive> {
  const glibc = await installedGlibc(target);
  const directory = await Deno.makeTempDir();
  try {
    await output(directory, "apt-get", ["source", "--download-only", `glibc=${glibc.sourceVersion}`]);
    await output(root, "git", ["archive", "--prefix=serf/", `--output=${directory}/serf.tar`, "HEAD"]);
    const sources = Array.from(Deno.readDirSync(directory), ({ name }) => name).sort();
    const files = [
      await relinkGuide(root, target, glibc, "README"),
      noticesFile(root),
      { path: "denort", bytes: await originalRuntime(root, target), mode: 0o755 },
      ...await Promise.all(sources.map((name) => readAs(name, `${directory}/${name}`))),
    ];
    const name = nameOf(target, "relink");
    return [name, packRelease(files, name)];
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

async function relinkGuide(root: string, target: string, glibc: Glibc, path: string): Promise<ReleaseFile> {
  const text = fillIn(await Deno.readTextFile(`${root}/packaging/glibc_notice.txt`), {
    "@GLIBC@": glibc.sourceVersion,
    "@PACKAGE@": glibc.packageName,
    "@RELINK@": nameOf(target, "relink"),
    "@DENO@": Deno.version.deno,
  });
  return { path, bytes: new TextEncoder().encode(text), mode: 0o644 };
}

async function readAs(path: string, source: string): Promise<ReleaseFile> {
  return { path, bytes: await Deno.readFile(source), mode: 0o644 };
}
