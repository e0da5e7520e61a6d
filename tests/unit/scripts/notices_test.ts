/** The notices of the runtime's crates, from a small report in cargo-about's format. Needs no Rust. */
import {
  checkCoverage,
  downloadDenoCrate,
  explainFailure,
} from "../../../scripts/build/notices/cargo_about.ts";
import { findNoticeFiles } from "../../../scripts/build/notices/crate_files.ts";
import { formatCrateNotices } from "../../../scripts/build/notices/crate_notices.ts";
import {
  findNoticesGap,
  formatRuntimeNotices,
  NOTICES,
  readNotices,
  RUNTIME_NOTICES,
} from "../../../scripts/build/notices/notices_file.ts";
import { deepEqual, equal, match, ok, rejects, throws } from "../../support/assert.ts";
import { inFolder, shell } from "../../support/installation.ts";

function readReport() {
  return JSON.parse(Deno.readTextFileSync(new URL("notices_report.json", import.meta.url)));
}

const format = (report, files = {}) => formatCrateNotices(report, "2.9.5", ({ name }) => files[name] ?? []);

Deno.test("the notices print each distinct text once, below the crates that use it", () => {
  const text = format(readReport());
  match(text, /the 4 crates of version 2\.9\.5 /);
  match(text, /=\nalpha 1\.0\.0\nbeta 0\.2\.0\n\nCopyright Ann\nMIT terms\n/);
  equal(text.split("Copyright Ann").length, 2);
  match(text, /\ngamma 3\.0\.0 \(standard MIT text\), by Gil <gil@example\.org>\n\nStandard MIT terms\n/);
});

Deno.test("the notices say where to get the source code of a crate under MPL-2.0, and of no other", () => {
  deepEqual(format(readReport()).match(/^.*\n +https:.*/gm), [
    "delta 0.4.0 (MPL-2.0)\n    https://static.crates.io/crates/delta/delta-0.4.0.crate",
  ]);
});

Deno.test("a crate with a missing or unreviewed license fails, with its name and what to do", () => {
  const missing = readReport();
  missing.licenses.pop();
  throws(
    () => format(missing),
    /the license of the crate delta 0\.4\.0 is unknown\. Find it .*cargo_about\.ts$/,
  );
  const unreviewed = readReport();
  unreviewed.licenses.push({ ...unreviewed.licenses[0], id: "GPL-3.0-only" });
  throws(
    () => format(unreviewed),
    /unreviewed license in alpha 1\.0\.0 \(GPL-3\.0-only\)\. .*reviewed_licenses\.ts/,
  );
});

Deno.test("if cargo-about rejects licenses, the error names each crate", () => {
  const rejection = (crate, license) =>
    `error: failed to satisfy license requirements\n   --> /cache/${crate}/Cargo.toml:9:12\n   |\n` +
    ` 9 | license = "${license}"\n\n`;
  match(
    explainFailure(rejection("a-1.0.0", "GPL-2.0-only") + rejection("b-c-0.1.0", "MIT AND EUPL-1.2")),
    /^unreviewed license in a-1\.0\.0 \(GPL-2\.0-only\), b-c-0\.1\.0 \(MIT AND EUPL-1\.2\)\. .*reviewed_licenses\.ts/,
  );
  equal(explainFailure("disk full\n"), "cargo-about failed: disk full");
});

Deno.test("a crate that cargo-about omits is an error", () => {
  checkCoverage(readReport(), "alpha v1.0.0 (/here)\n\nbeta v0.3.0 (*)\n");
  throws(
    () => checkCoverage(readReport(), "alpha v1.0.0\nomega v1.0.0\nomega v1.0.0 (*)\n"),
    /omitted omega\. /,
  );
});

Deno.test("the notices include a crate's other notices, but not a license that we didn't choose", () => {
  const file = (path) => ({ path, text: `Text of ${path}` });
  const alpha = ["LICENSE-APACHE", "NOTICE", "vendor/LICENSE"].map(file);
  const text = format(readReport(), { alpha, gamma: [file("license-mit")] });
  deepEqual(text.match(/(?<=Text of ).*/g), ["NOTICE", "vendor/LICENSE", "license-mit"]);
  ok(text.includes("\nalpha 1.0.0: vendor/LICENSE\n"));
});

Deno.test("a crate's own license file is included if only one of the crate's licenses was recognized", () => {
  const report = readReport();
  const [recognized] = report.licenses;
  report.licenses.push({ ...recognized, id: "ISC", text: "Standard ISC terms", source_path: null });
  const text = format(report, { alpha: [{ path: "LICENSE-ISC", text: "Copyright Ida" }] });
  ok(text.includes("\nalpha 1.0.0: LICENSE-ISC\n\nCopyright Ida\n"), text);
});

Deno.test("findNoticeFiles() finds the licenses of bundled libraries, and SQLite's first comment", () =>
  inFolder(async (root) => {
    await shell(root, "mkdir -p sqlite3 src/z; touch NOTICE README.md src/copying.rs src/z/LICENSE.md");
    const crate = {
      name: "libsqlite3-sys",
      version: "1.0.0",
      authors: [],
      manifest_path: `${root}/Cargo.toml`,
    };
    throws(
      () => findNoticeFiles(crate),
      /no license found in sqlite3\/sqlite3\.h of libsqlite3-sys 1\.0\.0\. Correct/,
    );
    await Deno.writeTextFile(`${root}/sqlite3/sqlite3.h`, "/* A\nblessing */\nint x; /* More */");
    deepEqual(findNoticeFiles(crate).map(({ path, text }) => path + text), [
      "NOTICE",
      "src/z/LICENSE.md",
      "sqlite3/sqlite3.h/* A\nblessing */",
    ]);
  }));

Deno.test("if the deno crate is not published, the error names the override", async () => {
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, ({ url }) => {
    return new Response("crate", { status: Number(/deno-2\.9\.(\d+)\.crate$/.exec(url)![1]) });
  });
  const download = (status) => downloadDenoCrate(`2.9.${status}`, `http://127.0.0.1:${server.addr.port}`);
  equal((await download(200)).length, 5);
  for (const status of [403, 404]) {
    await rejects(download(status), /not published\. .*--crate-version.*NOTICES_CRATE_VERSION/);
  }
  await rejects(download(503), /Try again later$/);
  await server.shutdown();
  await rejects(download(200), /could not connect to download http:\S+\.crate\. Check the network/);
});

Deno.test("notices are fit for a release only if they are complete, and for the same runtime", () =>
  inFolder(async (root) => {
    await Deno.mkdir(`${root}/packaging`);
    await Deno.writeTextFile(`${root}/${NOTICES}`, "The list\n");
    match(findNoticesGap(root, "2.9.6")!, /incomplete without .*\. Run 'deno task notices'$/);
    match(readNotices(root), /^The list\n\nINCOMPLETE: /);
    const collect = (linkedTexts) =>
      Deno.writeTextFile(
        `${root}/${RUNTIME_NOTICES}`,
        formatRuntimeNotices({ denoVersion: "2.9.6", linkedTexts, crateTexts: "Crates\n" }),
      );
    await collect(undefined);
    match(findNoticesGap(root, "2.9.6")!, /without --no-links$/);
    match(readNotices(root), /\nINCOMPLETE: .*\nCrates\n$/);
    await collect("Links\n");
    equal(findNoticesGap(root, "2.9.6"), undefined);
    equal(readNotices(root), "The list\n\nLicense texts for the Deno 2.9.6 runtime\nLinks\nCrates\n");
    for (const other of ["2.9.7", "2.9.60"]) {
      match(findNoticesGap(root, other)!, /was not collected for Deno/);
    }
  }));
