import { assertSeeds } from "./seeds.ts";

Deno.test("No handler gets a wrong or partial file in random fleets", async () => {
  await assertSeeds(1, 4, ["rule files", "rule kept", "rule good", "noticed: a damaged kept copy"], "files");
});
