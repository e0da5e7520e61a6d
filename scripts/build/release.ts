/**
 * Creates `dist/release/`: the archives `serf_VERSION_OS_ARCH` for every target, a Debian and an RPM package for each Linux target, the
 * npm package, `install.sh`, and `SHA256SUMS`. An archive has the executable, manual page, completions, systemd unit (Linux), example configuration,
 * licenses, README and changelog.
 *
 * ```
 * deno task release [--no-fallback] [--require-notices] [TARGET...]
 * ```
 * If Deno's runtime for a target cannot be downloaded, the target is reported and left out. If no runtime can be
 * downloaded, Linux x64 is built with the fallback runtime of `scripts/build/build.ts`, unless `--no-fallback` forbids it.
 *
 * Incomplete license notices cause a warning, or an error with `--require-notices`. That option implies `--no-fallback`,
 * because the notices don't cover the fallback runtime.
 *
 * Each Linux target also gets a static archive, which needs Debian 12's C compiler. If that archive cannot be built, it
 * is skipped with a note, and the exit code stays the same.
 *
 * Exit codes: 0 when all archives were created, 2 when a target was left out, 1 after an error.
 */
import { rm } from "node:fs/promises";
import { RELEASE } from "../../lib/version.ts";
import { BuildError, run } from "./executable/run.ts";
import { STATIC_TARGETS } from "./executable/static/architectures.ts";
import { packageName, packDebian } from "./debian_package.ts";
import { generatedDocs } from "./docs/generated_docs.ts";
import { installScript, releaseUrl } from "./install_script.ts";
import { findNoticesGap, requireNotices } from "./notices/notices_file.ts";
import { archiveNames, packRelease, packXz, readReleaseFiles, sumsOf } from "./release_archive.ts";
import { ROOT } from "../support/root.ts";
import { packRpm, rpmName } from "./rpm_package.ts";
import { releaseStatic } from "./static_archive.ts";
import { executableFor, EXIT_UNREACHABLE, TARGETS } from "./targets.ts";

const BINARIES = `${ROOT}/dist/targets`;
const RELEASES = `${ROOT}/dist/release`;
const NPM_FILES = `${ROOT}/dist/npm`;
const OPTIONS = ["--no-fallback", "--require-notices"];

/**
 * Builds the executable for one target, and packs it.
 *
 * @returns the archives and, for Linux, the packages, by file name. The map is empty if the runtime cannot be
 *   downloaded.
 * @throws {Error} after any other error.
 */
async function release(target: string, mayFallBack: boolean): Promise<Map<string, Uint8Array>> {
  // Each build runs in a separate process, because a build exits at its first error.
  const build = await run(ROOT, Deno.execPath(), [
    "run",
    "--allow-all",
    `${ROOT}/scripts/build/build.ts`,
    "--strict",
    "--target",
    target,
    "--output",
    BINARIES,
    ...mayFallBack ? [] : ["--no-fallback"],
  ]);
  if (build.code === EXIT_UNREACHABLE) {
    // A run that may fall back is the second attempt, so the cause was already printed.
    if (!mayFallBack) console.error(build.text.trim());
    return new Map();
  }
  if (!build.ok) throw new BuildError(`${target}: ${build.text.trim()}`);
  if (mayFallBack) console.error(build.text.trim());
  const files = await readReleaseFiles(ROOT, target, `${BINARIES}/${target}/${executableFor(target)}`);
  const archives = new Map(archiveNames(RELEASE, target).map((name) => [name, packRelease(files, name)]));
  const xz = archiveNames(RELEASE, target)[1]?.replace(/gz$/, "xz");
  if (xz !== undefined) archives.set(xz, await packXz(files, xz));
  const rpm = rpmName(RELEASE, target);
  if (rpm !== undefined) archives.set(rpm, await packRpm(ROOT, RELEASE, target, files));
  const debian = packageName(RELEASE, target);
  if (debian !== undefined) archives.set(debian, await packDebian(ROOT, RELEASE, target, files));
  if (STATIC_TARGETS.includes(target)) {
    await releaseStatic(ROOT, target, mayFallBack).then(
      (archive) => archives.set(...archive),
      (error) => console.error(`${target}: skipped the static archive: ${error.message}`),
    );
  }
  return archives;
}

/** @returns the npm package by its file name. It is the same for all targets. */
async function releaseNpm(): Promise<[string, Uint8Array]> {
  const outcome = await run(ROOT, "npm", ["pack", `--pack-destination=${BINARIES}`]);
  if (!outcome.ok) throw new BuildError(`npm pack: ${outcome.text.trim()}`);
  const name = `serf-agent-${RELEASE}.tgz`;
  return [name, await Deno.readFile(`${BINARIES}/${name}`)];
}

async function releaseAll(
  targets: readonly string[],
  allowsFallback: boolean,
): Promise<Map<string, Uint8Array>> {
  const archives = new Map<string, Uint8Array>();
  for (const mayFallBack of [false, true]) {
    for (const target of targets) {
      for (const [name, bytes] of await release(target, mayFallBack)) archives.set(name, bytes);
    }
    if (archives.size > 0 || !allowsFallback) break;
  }
  return archives;
}

async function write(archives: ReadonlyMap<string, Uint8Array>): Promise<void> {
  await Deno.mkdir(RELEASES, { recursive: true });
  for (const [name, bytes] of archives) await Deno.writeFile(`${RELEASES}/${name}`, bytes);
  await Deno.writeTextFile(`${RELEASES}/SHA256SUMS`, sumsOf(archives));
}

async function staleDocs(): Promise<string[]> {
  const stale: string[] = [];
  for (const [path, text] of await generatedDocs()) {
    if (await Deno.readTextFile(`${ROOT}/${path}`).catch(() => "") !== text) stale.push(path);
  }
  return stale;
}

/** @returns true if all archives were created. */
async function main(args: readonly string[]): Promise<boolean> {
  const named = args.filter((arg) => !OPTIONS.includes(arg));
  const unknown = named.filter((target) => !TARGETS.includes(target));
  if (unknown.length > 0) {
    throw new BuildError(`unknown target ${unknown.join(", ")}. Use one of: ${TARGETS.join(", ")}`);
  }
  if (args.includes("--require-notices")) requireNotices(ROOT);
  const stale = await staleDocs();
  if (stale.length > 0) {
    throw new BuildError(`generated files are out of date: ${stale.join(", ")}. Run 'deno task docs'`);
  }
  // Remove old archives first, so that none are left after a failed run. Also remove the old npm files, which may refer
  // to an earlier commit.
  for (const directory of [BINARIES, RELEASES, NPM_FILES]) {
    await rm(directory, { recursive: true, force: true });
  }
  const targets = named.length > 0 ? named : TARGETS;
  const archives = await releaseAll(targets, !OPTIONS.some((option) => args.includes(option)));
  const leftOut = targets.filter((target) => !archives.has(archiveNames(RELEASE, target)[0]));
  // The release workflow runs this script once per target, on different systems. Add these two files only for the first
  // target.
  if (!leftOut.includes(TARGETS[0]!) && targets.includes(TARGETS[0]!)) {
    archives.set(...await releaseNpm());
    archives.set("install.sh", await installScript(ROOT, RELEASE, releaseUrl(RELEASE, Deno.env.toObject())));
  }
  if (archives.size > 0) await write(archives);
  for (const name of archives.keys()) console.log(`${RELEASES}/${name}`);
  for (const target of leftOut) {
    console.error(`${target}: skipped, because Deno's runtime for this target could not be downloaded`);
  }
  const gap = findNoticesGap(ROOT, Deno.version.deno);
  if (gap !== undefined) console.error(`warning: ${gap}, and build again before you publish these files`);
  return leftOut.length === 0;
}

try {
  Deno.exitCode = await main(Deno.args) ? 0 : 2;
} catch (error) {
  console.error(`release: ${error instanceof Error ? error.message : error}`);
  Deno.exitCode = 1;
}
