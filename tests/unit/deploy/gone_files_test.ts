import { withGoneFiles } from "../../../lib/deploy/status/run_groups.ts";
import { equal } from "../../support/assert.ts";

Deno.test("Files count as gone only if the hosts that ran them say so", () => {
  const run = { state: "ok", files: "a".repeat(64) };
  const areGone = (host) => withGoneFiles({ runs: [run] }, [{ runs: [run], ...host }]).runs[0].areFilesGone;
  equal(areGone({ storedSets: [] }), true);
  equal(areGone({ storedSets: [run.files] }), undefined);
  // The store is not open yet.
  equal(areGone({}), undefined);
});
