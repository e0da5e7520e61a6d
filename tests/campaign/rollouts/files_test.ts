import { assertSeeds } from "./seeds.ts";
import { sized } from "../../support/size.ts";

Deno.test("No handler gets a wrong or partial file in random fleets", async () => {
  await assertSeeds(
    1,
    sized(2, 4),
    ["rule files", "rule meant", "rule kept", "rule good", "noticed: a damaged kept copy"],
    "files",
  );
});

Deno.test("-keep-files is refused if only a new host answers", async () => {
  await assertSeeds(830_122, 1, [], "files");
});
