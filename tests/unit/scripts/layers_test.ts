import { posix } from "node:path";
import { findViolations } from "../../../scripts/check/layers.ts";
import { equal, match } from "../../support/assert.ts";

/** Checks a project in which each of these files imports the next one. */
function checkChain(...paths: string[]): string {
  const files = paths.slice(1).map((target, index) => {
    const specifier = `./${posix.relative(posix.dirname(paths[index]), target)}`;
    return [paths[index], `import type { A } from ${JSON.stringify(specifier)};`];
  });
  return findViolations(new Map(files)).join("\n");
}

Deno.test("layers: the Serf core may use the report schemas, but no feature", () => {
  equal(checkChain("lib/serf/a.ts", "lib/report/a.ts"), "");
  for (const core of ["wire", "memberlist/state", "serf", "handlers"]) {
    for (const feature of ["doctor", "history", "deploy", "transfer", "app"]) {
      match(checkChain(`lib/${core}/a.ts`, `lib/${feature}/a.ts`), /the Serf core must not depend on/);
    }
  }
  match(checkChain("lib/serf/a.ts", "lib/version.ts", "lib/doctor/a.ts"), /the Serf core must not depend on/);
});

Deno.test("layers: RPC handlers may import deployments, but the session may not", () => {
  equal(checkChain("lib/rpc/deploy_handlers.ts", "lib/deploy/a.ts"), "");
  match(checkChain("lib/rpc/rpc_session.ts", "lib/deploy/a.ts"), /the RPC session must not import/);
});

Deno.test("layers: the build imports neither tests nor scripts that may import tests", () => {
  equal(
    checkChain("scripts/measure/a.ts", "tests/lab/a.ts", "scripts/build/a.ts", "scripts/support/a.ts"),
    "",
  );
  for (const target of ["tests/lab/a.ts", "tests/support/a.ts", "scripts/check/a.ts"]) {
    match(checkChain("scripts/build/a.ts", target), /scripts\/build must not import/);
  }
});

Deno.test("layers: a folder with an underscore in its name is a layer too", () => {
  match(checkChain("lib/base/a.ts", "lib/new_layer/a.ts"), /lib\/base must not import lib\/new_layer/);
  match(checkChain("lib/new_layer/a.ts", "lib/new_layer/b.ts"), /add lib\/new_layer to MAY_IMPORT/);
});
