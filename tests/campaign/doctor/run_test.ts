import { deepEqual, equal } from "../../support/assert.ts";
import { doctorPlanOf, type FaultName, KNOWN_FAULTS } from "../../lab/doctor/plan.ts";
import { askDoctor, missedEvents, runDoctor } from "../../lab/doctor/run.ts";
import { DoctorWorld } from "../../lab/doctor/world.ts";
import { FAULT_LIST } from "../../lab/doctor/fault_list.ts";
import { type BeginFault, FAULTS } from "../../lab/doctor/faults.ts";
import { sized } from "../../support/size.ts";

/** One fault of each family. Each takes more than a second. */
const SOME_FAULTS = [
  "link-loss-30",
  "udp-in-blocked",
  "tcp-blocked",
  "link-mtu",
  "paused",
  "cut-link",
  "full-disk",
];

/** The doctor has no finding for an agent that works at a new address. evidence.md counts that as a miss. */
const NAMED_FAULTS = Object.keys(FAULT_LIST).filter((name) => name !== "moved");

// The faults of services are in service_faults_long_test.ts.
for (const name of sized(SOME_FAULTS, NAMED_FAULTS) as FaultName[]) {
  Deno.test(`doctor: it names the fault ${name}, and nothing else`, async () => {
    const { missed, falseFindings, truths } = await runDoctor({ seed: 2, among: [name], count: 1 });
    equal(truths.length, 1);
    deepEqual({ missed, falseFindings }, { missed: [], falseFindings: [] });
  });
}

// With this seed, the fault is on a host in the asked agent's `retry_join`, which is listed as failed at the diagnosis.
for (const name of sized(["wrong-address"], ["wrong-address", "taken-address"])) {
  Deno.test(`doctor: a seed host with the fault ${name} is not mistaken for a separate cluster`, async () => {
    const { missed, falseFindings, truths } = await runDoctor({ seed: 3, among: [name], count: 1 });
    deepEqual([truths[0].members, missed, falseFindings], [["n1"], [], []]);
  });
}

// Each of these pairs hides a fault: slow packets look blocked, and a host that hears nobody soon falls silent.
const PAIRS: readonly (readonly FaultName[])[] = [
  ["slow-network", "crashed"],
  ["slow-network", "tcp-blocked"],
  ["slow-network", "udp-in-blocked"],
  ["all-in-blocked", "full-disk"],
];

for (const pair of sized(PAIRS.slice(-1), PAIRS)) {
  Deno.test(`doctor: it names both ${pair.join(" and ")}, and nothing else`, async () => {
    const { named, falseFindings } = await runDoctor({ seed: 1, among: pair, count: 2 });
    deepEqual({ named: [...named].sort(), falseFindings }, { named: [...pair].sort(), falseFindings: [] });
  });
}

/** Faults of one host that have several findings, and these in the order in which the doctor prints them. */
const ORDERS: readonly (readonly [readonly BeginFault[], codes: readonly string[]])[] = [
  [[FAULTS["udp-out-blocked"], FAULTS["tcp-out-blocked"]], ["udp-outbound-blocked", "tcp-outbound-blocked"]],
  [[FAULTS["handler-fails"], FAULTS["full-disk"]], ["snapshot-failed", "handler-failed"]],
];

for (const [faults, codes] of ORDERS) {
  Deno.test(`doctor: a healthy member and the faulty one both print ${codes.join(", then ")}`, async () => {
    const world = new DoctorWorld({ seed: 1, size: 10, isEncrypted: true });
    await world.form();
    world.beginEvents();
    await world.run(30_000);
    const [healthy, faulty] = [world.members[3]!, world.members[2]!];
    for (const begin of faults) begin(world, [faulty], world.random("fault"), healthy);
    await world.run(30_000);
    for (const asker of [healthy, faulty]) {
      const found = (await askDoctor(world, asker))!.findings.map(({ code, members }) =>
        `${code} ${members}`
      );
      deepEqual(found, codes.map((code) => `${code} ${faulty.name}`), `at ${asker.name}`);
    }
  });
}

Deno.test("doctor: only a host whose handler has not run for an event counts as having missed it", async () => {
  const world = new DoctorWorld({ seed: 1, size: 4, isEncrypted: false });
  await world.form();
  world.beginEvents();
  await world.run(35_000);
  deepEqual([world.eventsSent, missedEvents(world).members], [2, []]);
  world.members[2].crash();
  await world.run(15_000);
  deepEqual(missedEvents(world).members, ["n2"]);
});

Deno.test("doctor: it finishes in time and reports a slow network, even with delays of 500 to 600 ms", async () => {
  for (const delayMs of [500, 550, 600]) {
    const world = new DoctorWorld({ seed: 3, size: 6, isEncrypted: false });
    await world.form();
    world.links.change({ delayMs }, () => true);
    await world.run(60_000);
    const { findings } = (await askDoctor(world, world.members[0]!))!;
    deepEqual(findings.map(({ code }) => code), ["network-slow"]);
  }
});

Deno.test("doctor: a run of its campaign depends on the seed only", async () => {
  const task = { seed: 2, among: KNOWN_FAULTS, count: 2 };
  deepEqual(await runDoctor(task), await runDoctor(task));
});

Deno.test("doctor: the plans have one to three faults, and include each kind", () => {
  const plans = Array.from({ length: 500 }, (_, seed) => doctorPlanOf(seed, KNOWN_FAULTS));
  deepEqual([...new Set(plans.map(({ faults }) => faults.length))].sort(), [1, 2, 3]);
  const drawn = new Set(plans.flatMap(({ faults }) => faults.map(({ name }) => name)));
  deepEqual([...drawn].sort(), [...KNOWN_FAULTS].sort());
});
