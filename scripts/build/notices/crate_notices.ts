/** Checks the licenses of the runtime's Rust crates, and prints each distinct text once. */
import { BuildError } from "../executable/run.ts";
import { type Crate, type LicenseReport, sourceUrl } from "./cargo_about.ts";
import type { CrateFile } from "./crate_files.ts";
import { section } from "./notices_file.ts";
import { REVIEW_ADVICE, REVIEWED_LICENSES, SOURCE_LICENSES } from "./reviewed_licenses.ts";

type License = LicenseReport["licenses"][number];

/** A text, and the line that says which crate it applies to. */
interface Notice {
  readonly user: string;
  readonly text: string;
}

/** The names that crates give to the licenses that they let us choose from. */
const OWN_LICENSE = /^(?:licen[cs]e(?:[-_.](?:mit|apache|zlib|boost|isc|0bsd|cc0).*|\.md|\.txt)?|copying)$/i;

/**
 * @param crateVersion the version of the `deno` crate that `report` describes.
 * @throws {BuildError} if a crate's license is unknown or unreviewed.
 */
export function formatCrateNotices(
  report: LicenseReport,
  crateVersion: string,
  findFiles: (crate: Crate) => CrateFile[],
): string {
  const crates = report.crates.map(({ package: crate }) => ({ crate, licenses: licensesOf(crate, report) }));
  const notices = crates.flatMap(({ crate, licenses }) => noticesOf(crate, licenses, findFiles(crate)));
  const sources = crates.flatMap(({ crate, licenses }) =>
    licenses.filter(({ id }) => SOURCE_LICENSES.includes(id))
      .map(({ id }) => `${titleOf(crate)} (${id})\n    ${sourceUrl(crate.name, crate.version)}`)
  );
  const introduction = [
    `These notices cover the ${crates.length} crates of version ${crateVersion} of the "deno" crate, for`,
    "all platforms. The runtime contains only some of them.",
    ...sources.length > 0
      ? ["", "The source code of these crates is available under their license:", ""]
      : [],
    ...new Set(sources),
  ];
  // Many copies of a text differ only in line breaks and indentation.
  const groups = Map.groupBy(notices, ({ text }) => text.replace(/\s+/g, " ").trim());
  const texts = Array.from(groups.values(), (group) => {
    const users = new Set(group.map(({ user }) => user));
    return section([...users].join("\n"), group[0]!.text.replaceAll("\r", ""));
  });
  return section("Rust crates", introduction.join("\n")) + texts.join("");
}

function titleOf({ name, version }: Crate): string {
  return `${name} ${version}`;
}

function licensesOf(crate: Crate, report: LicenseReport): License[] {
  const title = titleOf(crate);
  const licenses = report.licenses.filter(({ used_by }) =>
    used_by.some((user) => titleOf(user.crate) === title)
  );
  if (licenses.length === 0) {
    throw new BuildError(
      `the license of the crate ${title} is unknown. Find it in the crate's repository, and add a "clarify" ` +
        "table for the crate to CONFIG in scripts/build/notices/cargo_about.ts",
    );
  }
  const unreviewed = licenses.find(({ id }) => !REVIEWED_LICENSES.includes(id));
  if (unreviewed !== undefined) {
    throw new BuildError(
      `unreviewed license in ${title} (${unreviewed.id}). Read the license. ${REVIEW_ADVICE}`,
    );
  }
  return licenses;
}

function noticesOf(crate: Crate, licenses: readonly License[], files: readonly CrateFile[]): Notice[] {
  const title = titleOf(crate);
  const authors = crate.authors.join(", ") || `the ${crate.name} authors`;
  const declared = licenses.map(({ id, source_path, text }) => ({
    user: source_path === null ? `${title} (standard ${id} text), by ${authors}` : title,
    text,
  }));
  // If cargo-about didn't recognize a license file, the file may still have the copyright notice.
  const isRecognized = licenses.every(({ source_path }) => source_path !== null);
  const others = files.filter(({ path }) => !isRecognized || !OWN_LICENSE.test(path))
    .filter(({ text }) => !licenses.some((license) => license.text === text));
  return [...declared, ...others.map(({ path, text }) => ({ user: `${title}: ${path}`, text }))];
}
