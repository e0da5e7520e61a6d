import { assertSeeds } from "./seeds.ts";

Deno.test("No handler gets a wrong or partial file in many random fleets", async () => {
  const noticed = ["a damaged piece from a peer", "a damaged kept copy", "no room", "lost files"];
  await assertSeeds(1, 100, ["rule drain", ...noticed.map((what) => `noticed: ${what}`)], "files");
});

Deno.test("A rollout without files is not blamed for the drain of the rollout that it replaced", async () => {
  // With this seed, the replaced rollout prints its result last.
  await assertSeeds(1798887286, 1, ["rule drain"], "files");
});

Deno.test("-keep-files may keep the payload's own files from a rollout that no host began", async () => {
  await assertSeeds(2_200_106, 1, [], "files");
});

Deno.test("A host that leaves after a long pause is started again before the last rollouts", async () => {
  await assertSeeds(810_120, 1, [], "files");
});

Deno.test("A rebuilt host that has not joined yet has no files to keep", async () => {
  await assertSeeds(920_015, 1, [], "files");
});
