import { assertSeeds } from "./seeds.ts";

Deno.test("Rollouts follow the deployment rules in many random fleets", async () => {
  const rules = [
    "spare",
    "proof",
    "evidence",
    "turns",
    "order",
    "twice",
    "dns",
    "good",
    "failures",
    "stop",
    "deployed",
  ];
  await assertSeeds(1, 200, [
    ...rules.map((rule) => `rule ${rule}`),
    "result UNKNOWN",
    "rollout killed",
    "rule never-worked",
    "rule toggle",
    "rule green",
  ]);
});

Deno.test("A rollout is not blamed for the drain of another event's catch-up", async () => {
  // With this seed, a host starts to catch up 0.5 s before a reboot reaches it.
  await assertSeeds(1798980519, 1, ["rule spare"]);
});

Deno.test("A new host may stay out of DNS if an operator killed its catch-up", async () => {
  // With this seed, the handler has already succeeded, and the host is running its checks.
  await assertSeeds(1798980354, 1, ["rule dns"]);
});
