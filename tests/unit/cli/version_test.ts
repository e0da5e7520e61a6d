import { equal } from "../../support/assert.ts";
import version from "../../../lib/cli/commands/version.ts";
import { RELEASE } from "../../../lib/version.ts";
import { FakePlatform } from "./fake_platform.ts";

Deno.test("version prints the build and the protocols, and ignores its arguments", async () => {
  const fake = new FakePlatform();
  equal(await version.run(["-x", "y"], fake.platform), 0);
  equal(fake.stdout, `${RELEASE}\nAgent Protocol: 5 (Understands back to: 2)\nCommit: unknown\n`);
  equal(fake.stderr, "");
});

Deno.test("version writes once, so that `head -n1` cannot close the pipe in between", async () => {
  let writes = 0;
  await version.run([], { ui: { out: () => writes++ } });
  equal(writes, 1);
});
