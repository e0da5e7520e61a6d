import { fetchLicenses, linkedLicenses } from "../../../scripts/build/fetch_licenses.ts";
import { FETCHED_LICENSES, NOTICES, readNotices } from "../../../scripts/build/release_archive.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { deepEqual, equal, match, rejects } from "../../support/assert.ts";
import { inFolder } from "../../support/installation.ts";

Deno.test("THIRD_PARTY_LICENSES links to the license of each runtime component", () => {
  const notices = Deno.readTextFileSync(`${ROOT}/${NOTICES}`);
  const names = linkedLicenses(notices).map(({ name }) => name);
  deepEqual(names.slice(0, 3), ["Deno", "V8", "ICU"]);
  equal(names.length, notices.match(/^ {4}License: /gm)!.length);
});

Deno.test("a release's notices include the downloaded licenses, and a broken link is an error", async () => {
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, ({ url }) => {
    const text = url.endsWith("link") ? "../LICENSE" : `Copyright ${url.at(-1)}`;
    return new Response(text, { status: url.endsWith("gone") ? 404 : 200 });
  });
  const entry = (name: string) =>
    `${name}\n    License: MIT\n    http://127.0.0.1:${server.addr.port}/${name}\n\n`;
  for (const name of ["gone", "link"]) await rejects(fetchLicenses(entry(name)), /Correct the link/);
  await inFolder(async (root) => {
    await Deno.mkdir(`${root}/packaging`);
    await Deno.writeTextFile(`${root}/${NOTICES}`, "The list\n");
    await Deno.writeTextFile(`${root}/${FETCHED_LICENSES}`, await fetchLicenses(entry("a") + entry("b")));
    match(
      new TextDecoder().decode((await readNotices(root)).bytes),
      /^The list\n[^]*Copyright a[^]*Copyright b\n$/,
    );
  });
});
