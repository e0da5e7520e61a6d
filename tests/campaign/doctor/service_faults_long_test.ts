import type { FaultName } from "../../lab/doctor/plan.ts";
import { runDoctor } from "../../lab/doctor/run.ts";
import { SERVICE_FAULT_LIST } from "../../lab/doctor/service_fault_list.ts";
import { deepEqual } from "../../support/assert.ts";

for (const name of Object.keys(SERVICE_FAULT_LIST) as FaultName[]) {
  Deno.test(`doctor: it names the fault ${name}, and nothing else`, async () => {
    const { named, falseFindings } = await runDoctor({ seed: 2, among: [name], count: 1 });
    deepEqual({ named, falseFindings }, { named: [name], falseFindings: [] });
  });
}
