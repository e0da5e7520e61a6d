import { deepEqual, ok } from "../../support/assert.ts";
import { FINDING_CODES, REMARK_CODES } from "../../../lib/doctor/finding.ts";

Deno.test("docs/reference/findings.md has one entry for each code", async () => {
  const page = await Deno.readTextFile(new URL("../../../docs/reference/findings.md", import.meta.url));
  const codes = [...page.matchAll(/^\| `([a-z-]+)`/gm)].map(([, code]) => code);
  deepEqual(codes.sort(), [...FINDING_CODES]);
});

Deno.test("docs/reference/findings.md has one entry for each note", async () => {
  const page = await Deno.readTextFile(new URL("../../../docs/reference/findings.md", import.meta.url));
  deepEqual([...page.matchAll(/^- `([a-z-]+)`: /gm)].map(([, code]) => code), [...REMARK_CODES]);
});

Deno.test("docs/troubleshooting.md, which the schema of a finding names, links to both lists", async () => {
  const page = await Deno.readTextFile(new URL("../../../docs/troubleshooting.md", import.meta.url));
  for (const link of ["(reference/findings.md)", "(reference/findings.md#notes)"]) {
    ok(page.includes(link), link);
  }
});
