/**
 * Collects the license texts of the Deno runtime, which the archives, packages and container image then include. Run it
 * with the version of Deno that builds the release. It needs Rust, cargo-about and the network.
 *
 * ```
 * deno task notices [--crate-version VERSION] [--no-links]
 * ```
 * `--crate-version` selects another version of the `deno` crate, in case this one is not published. `--no-links` skips
 * the texts that `packaging/THIRD_PARTY_LICENSES` links to. A release doesn't accept such a result.
 */
import { rm } from "node:fs/promises";
import { parseArgs } from "node:util";
import { ROOT } from "../support/root.ts";
import { reportLicenses } from "./notices/cargo_about.ts";
import { findNoticeFiles } from "./notices/crate_files.ts";
import { formatCrateNotices } from "./notices/crate_notices.ts";
import { fetchLicenses } from "./notices/fetch_licenses.ts";
import { formatRuntimeNotices, NOTICES, RUNTIME_NOTICES } from "./notices/notices_file.ts";

async function collectCrateTexts(crateVersion: string): Promise<string> {
  const directory = await Deno.makeTempDir({ prefix: "serf-notices-" });
  try {
    return formatCrateNotices(await reportLicenses(crateVersion, directory), crateVersion, findNoticeFiles);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

async function main(args: string[]): Promise<void> {
  const options = { "crate-version": { type: "string" }, "no-links": { type: "boolean" } } as const;
  const { values } = parseArgs({ args, options });
  const path = `${ROOT}/${RUNTIME_NOTICES}`;
  // Leave no outdated file after a failure.
  await rm(path, { force: true });
  const denoVersion = Deno.version.deno;
  const linkedTexts = values["no-links"]
    ? undefined
    : await fetchLicenses(await Deno.readTextFile(`${ROOT}/${NOTICES}`));
  const crateTexts = await collectCrateTexts(values["crate-version"] || denoVersion);
  await Deno.writeTextFile(path, formatRuntimeNotices({ denoVersion, linkedTexts, crateTexts }));
  console.log(path);
}

try {
  await main(Deno.args);
} catch (error) {
  console.error(`notices: ${error instanceof Error ? error.message : error}`);
  Deno.exitCode = 1;
}
