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
    "selected-spare",
    "survivor",
    "timeout",
  ];
  await assertSeeds(1, 200, [
    ...rules.map((rule) => `rule ${rule}`),
    "spare of a host that is down",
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

Deno.test("A stopped rollout is not blamed for a run that had been waiting in its handler's queue", async () => {
  // With this seed, the run waits for a surviving handler until after a rollback has begun.
  await assertSeeds(770016, 1, ["rule lost-turn", "rule survivor"]);
});

Deno.test("A rollout is not blamed for the drain of a rollout that was just stopped", async () => {
  // With this seed, the stop comes 50 ms after the host has begun to drain.
  await assertSeeds(770020, 1, ["rule turns"]);
});
