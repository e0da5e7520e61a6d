/** Downloads the `deno` crate and its dependencies, and lets cargo-about identify their licenses. Compiles nothing. */
import { BuildError, output, run } from "../executable/run.ts";
import { TARGETS } from "../targets.ts";
import { download } from "./download.ts";
import { REVIEW_ADVICE, REVIEWED_LICENSES } from "./reviewed_licenses.ts";

const INSTALL_CARGO_ABOUT = "cargo install --locked --features cli cargo-about@0.9.3";
const CRATES_URL = "https://static.crates.io/crates";

export interface Crate {
  readonly name: string;
  readonly version: string;
  readonly authors: readonly string[];
  readonly manifest_path: string;
}

/** The fields of cargo-about's JSON output that we use. */
export interface LicenseReport {
  readonly crates: readonly { readonly package: Crate }[];
  /** The licenses that apply. A crate whose license is unknown is in none of them. */
  readonly licenses: readonly {
    readonly id: string;
    readonly text: string;
    /** Null if no file was recognized. `text` is then the standard text. */
    readonly source_path: string | null;
    readonly used_by: readonly { readonly crate: Crate }[];
  }[];
}

/** To clarify a crate's license, read its file, and give the file's SHA-256 checksum. */
const CONFIG = `
accepted = ${JSON.stringify(REVIEWED_LICENSES)}
targets = ${JSON.stringify(TARGETS)}
ignore-build-dependencies = true
ignore-dev-dependencies = true
# Scanning subdirectories takes many times as long. crate_files.ts finds their licenses by name.
max-depth = 1

[libuv-sys-lite.clarify]
license = "MIT"
files = [{ path = "LICENSE", checksum = "d6c090a9256b66d9e7e2b190ad63813d4fbb0312d97cba7427999610f9efcada" }]
`;

export function sourceUrl(name: string, version: string, base = CRATES_URL): string {
  return `${base}/${name}/${name}-${version}.crate`;
}

/**
 * The runtime's own crate, `denort`, is not published. The `deno` crate depends on everything that `denort` does.
 * @throws {BuildError} if this version is not published.
 */
export async function downloadDenoCrate(version: string, base?: string): Promise<Uint8Array> {
  const url = sourceUrl("deno", version, base);
  const response = await download(url);
  const bytes = await response.bytes();
  if (response.ok) return bytes;
  // The registry's storage answers 403 for a file that doesn't exist.
  throw new BuildError(
    [403, 404].includes(response.status)
      ? `version ${version} of the deno crate is not published. Choose the nearest version with ` +
        "--crate-version, or with the repository variable NOTICES_CRATE_VERSION in the release workflow"
      : `could not download ${url} (status ${response.status}). Try again later`,
  );
}

/**
 * @param directory an empty directory. The report refers to files in it.
 * @throws {BuildError} if a tool is missing, or a license is not on the reviewed list.
 */
export async function reportLicenses(version: string, directory: string): Promise<LicenseReport> {
  const tool = await run(directory, "cargo", ["about", "--version"]).catch(() => undefined);
  if (!tool?.ok) {
    throw new BuildError(`cargo-about is missing. Install Rust, then run: ${INSTALL_CARGO_ABOUT}`);
  }
  await Deno.writeFile(`${directory}/deno.crate`, await downloadDenoCrate(version));
  await output(directory, "tar", ["-xzf", "deno.crate", "--strip-components=1"]);
  await output(directory, "cargo", ["fetch", "--quiet", "--locked"]);
  await Deno.writeTextFile(`${directory}/about.toml`, CONFIG);
  const options = ["--frozen", "--format=json", "--output-file=report.json"];
  const { ok, text } = await run(directory, "cargo", ["about", "--color=never", "generate", ...options]);
  if (!ok) throw new BuildError(explainFailure(text));
  const report: LicenseReport = JSON.parse(await Deno.readTextFile(`${directory}/report.json`));
  const targets = TARGETS.map((target) => `--target=${target}`);
  const tree = ["tree", "--quiet", "--frozen", "--edges=normal", "--prefix=none", ...targets];
  checkCoverage(report, await output(directory, "cargo", tree));
  return report;
}

/**
 * If a crate depends on two versions of another crate, for different platforms, cargo-about follows only one of them.
 * @param tree the output of `cargo tree`.
 * @throws {BuildError} if the report has no version of some crate.
 */
export function checkCoverage(report: LicenseReport, tree: string): void {
  const reported = new Set(report.crates.map((crate) => crate.package.name));
  const omitted = new Set(tree.match(/^\S+(?= v\d)/gm)).difference(reported);
  if (omitted.size === 0) return;
  throw new BuildError(
    `cargo-about omitted ${[...omitted].join(", ")}. Try a newer cargo-about, or another --crate-version`,
  );
}

/** For each crate that it rejects, cargo-about prints the path of the manifest, and then the manifest's license line. */
export function explainFailure(diagnostics: string): string {
  const pattern = /failed to satisfy license requirements\n.*\/(.+)\/Cargo\.toml[^]*?license = "(.*)"/g;
  const crates = Array.from(diagnostics.matchAll(pattern), ([, crate, license]) => `${crate} (${license})`);
  if (crates.length === 0) return `cargo-about failed: ${diagnostics.trim()}`;
  return `unreviewed license in ${crates.join(", ")}. Read the license. ${REVIEW_ADVICE}`;
}
