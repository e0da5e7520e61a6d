/** Reads the files of a release for one target, and packs them into archives: zip for all, and `tar.gz` for Unix. */
import { createHash } from "node:crypto";
import { basename } from "node:path";
import { gzipSync } from "node:zlib";
import { type Zippable, zipSync } from "fflate";
import { BuildError, run } from "./executable/run.ts";
import { NOTICES, readNotices } from "./notices/notices_file.ts";
import { executableFor } from "./targets.ts";

/** The files from the project root that go into every archive. */
const FILES = ["LICENSE", "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"];
/** The files from `packaging` that go into every archive. */
const PACKAGING = [
  "serf.1",
  "completions/serf.bash",
  "completions/_serf",
  "completions/serf.fish",
  "serf.json.example",
  "grafana.json",
  "kubernetes.yaml",
  "prometheus-alerts.yml",
];
const LINUX_PACKAGING = [
  "needrestart.conf",
  "serf.service",
  "serf.service.d/10-strict.conf",
  "serf.service.d/20-handlers.conf",
];

/** The OS and architecture names used in archive names. They match HashiCorp's. */
const SYSTEMS: readonly (readonly [inTarget: string, word: string])[] = [
  ["linux", "linux"],
  ["apple", "darwin"],
  ["windows", "windows"],
  ["x86_64", "amd64"],
  ["aarch64", "arm64"],
];

/**
 * The names of a target's archives, for example `serf_1.9.0_linux_amd64.zip` and `serf_1.9.0_linux_amd64.tar.gz`.
 * Scripts that download HashiCorp's releases expect the first.
 */
export function archiveNames(release: string, target: string): [zip: string, ...others: string[]] {
  const words = SYSTEMS.filter(([inTarget]) => target.includes(inTarget)).map(([, word]) => word);
  const name = `serf_${release}_${words.join("_")}`;
  return target.includes("windows") ? [`${name}.zip`] : [`${name}.zip`, `${name}.tar.gz`];
}

/** The zip format's OS code for Unix, which marks the file attributes as Unix permissions. */
const UNIX = 3;
/**
 * The modification time of all files, fixed to keep archives reproducible. The zip format cannot store an earlier time.
 */
const TIME = new Date(1980, 0, 1);
/** Zip stores local time, but tar stores UTC. */
const TAR_SECONDS = Date.UTC(1980, 0, 1) / 1000;

export interface ReleaseFile {
  /** The path in the archive. */
  readonly path: string;
  readonly bytes: Uint8Array;
  /** The permissions, for example 0o755. */
  readonly mode: number;
}

/**
 * Reads the executable and everything that is installed with it.
 *
 * @param root the project's directory.
 * @param binary the executable for `target`.
 */
export async function readReleaseFiles(
  root: string,
  target: string,
  binary: string,
): Promise<ReleaseFile[]> {
  const pages = await filesBelow(root, "docs");
  const packaging = [...PACKAGING, ...target.includes("linux") ? LINUX_PACKAGING : []];
  const read = (folder: string, paths: readonly string[]) =>
    paths.map(async (path) => ({ path, bytes: await Deno.readFile(`${folder}/${path}`), mode: 0o644 }));
  return [
    { path: executableFor(target), bytes: await Deno.readFile(binary), mode: 0o755 },
    ...await Promise.all([
      ...read(root, [...FILES, ...pages.sort()]),
      noticesFile(root),
      ...read(`${root}/packaging`, packaging),
    ]),
    ...target.includes("linux") ? [await readTemplateUnit(root)] : [],
  ];
}

export function noticesFile(root: string): ReleaseFile {
  return { path: basename(NOTICES), bytes: new TextEncoder().encode(readNotices(root)), mode: 0o644 };
}

/** The paths of all files in a folder and its subfolders, relative to `root`. */
async function filesBelow(root: string, folder: string): Promise<string[]> {
  const paths: string[] = [];
  for await (const { name, isDirectory } of Deno.readDir(`${root}/${folder}`)) {
    const path = `${folder}/${name}`;
    paths.push(...isDirectory ? await filesBelow(root, path) : [path]);
  }
  return paths;
}

async function readTemplateUnit(root: string): Promise<ReleaseFile> {
  const text = templateUnit(await Deno.readTextFile(`${root}/packaging/serf.service`));
  return { path: "serf@.service", bytes: new TextEncoder().encode(text), mode: 0o644 };
}

/**
 * Derives the systemd template unit for named clusters from the plain unit. The paths must match
 * lib/access/clusters.ts.
 */
export function templateUnit(plain: string): string {
  const description = [
    "Description=Serf agent of the cluster %i",
    "# Without this file, the agent would have no key, and the ports of the plain service. See `serf init -cluster`.",
    "AssertPathExists=/etc/serf@%i/cluster.json",
  ];
  return plain
    .replace(/(\/(?:etc|var\/lib|run)\/serf|^\w+Directory=serf)\b/gm, "$1@%i")
    .replace("serf agent ", "serf agent -cluster=%i ")
    .replace("systemctl edit serf", "systemctl edit serf@NAME")
    .replace(/^Description=.*/m, description.join("\n"));
}

/**
 * Packs the files into a reproducible archive.
 * @param name the archive's name. A zip has the files at the top level, like HashiCorp's. A `tar.gz` has them in a
 *   folder named after the archive, minus the extension.
 */
export function packRelease(files: readonly ReleaseFile[], name: string): Uint8Array {
  if (name.endsWith(".zip")) return packZip(files);
  return gzipSync(packTar(inFolder(files, name)));
}

/**
 * Like the `tar.gz` of {@linkcode packRelease}, but smaller.
 * @throws {BuildError} if xz is missing or fails.
 */
export async function packXz(files: readonly ReleaseFile[], name: string): Promise<Uint8Array> {
  const directory = await Deno.makeTempDir();
  try {
    await Deno.writeFile(`${directory}/archive`, packTar(inFolder(files, name)));
    // The output depends on the number of threads.
    const outcome = await run(directory, "xz", ["--threads=1", "archive"]).catch((cause) => {
      throw new BuildError(`building ${name} requires xz. Install the xz-utils package`, { cause });
    });
    if (!outcome.ok) throw new BuildError(`xz failed:\n${outcome.text}`);
    return await Deno.readFile(`${directory}/archive.xz`);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

function inFolder(files: readonly ReleaseFile[], archive: string): ReleaseFile[] {
  const folder = archive.replace(/\.tar\.\w+$/, "");
  return files.map((file) => ({ ...file, path: `${folder}/${file.path}` }));
}

/** The size of a block in the tar format, in bytes. */
const BLOCK = 512;

/** Packs files in the `ustar` format. Paths are limited to 100 ASCII characters. */
function packTar(files: readonly ReleaseFile[]): Uint8Array {
  const blocks = files.reduce((sum, { bytes }) => sum + 1 + Math.ceil(bytes.length / BLOCK), 0);
  // Two empty blocks end the archive.
  const archive = new Uint8Array((blocks + 2) * BLOCK);
  let at = 0;
  for (const file of files) {
    archive.set(tarHeader(file), at);
    archive.set(file.bytes, at + BLOCK);
    at += BLOCK + Math.ceil(file.bytes.length / BLOCK) * BLOCK;
  }
  return archive;
}

function tarHeader({ path, bytes, mode }: ReleaseFile): Uint8Array {
  const octal = (value: number, digits: number) => `${value.toString(8).padStart(digits, "0")}\0`;
  const numbers = octal(mode, 7) + octal(0, 7) + octal(0, 7) + octal(bytes.length, 11) +
    octal(TAR_SECONDS, 11);
  const text = (checksum: string) =>
    `${path.padEnd(100, "\0")}${numbers}${checksum}0${"\0".repeat(100)}ustar\x0000`;
  // The checksum is the sum of all header bytes, with the checksum field itself filled with spaces.
  const sum = new TextEncoder().encode(text(" ".repeat(8))).reduce((total, byte) => total + byte, 0);
  return new TextEncoder().encode(text(`${octal(sum, 6)} `));
}

function packZip(files: readonly ReleaseFile[]): Uint8Array {
  const entries: Zippable = {};
  for (const { path, bytes, mode } of files) {
    // The upper half of the attributes is the mode as in `st_mode`. 0o100000 marks a regular file.
    entries[path] = [bytes, { os: UNIX, attrs: (0o100000 | mode) * 0x10000, mtime: TIME }];
  }
  return zipSync(entries);
}

/** Hashes the archives. @returns the text of the file `SHA256SUMS`, in the format of `sha256sum -c`. */
export function sumsOf(archives: ReadonlyMap<string, Uint8Array>): string {
  return Array.from(archives, ([name, bytes]) => {
    return `${createHash("sha256").update(bytes).digest("hex")}  ${name}\n`;
  }).join("");
}
