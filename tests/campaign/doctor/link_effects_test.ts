import { deepEqual } from "../../support/assert.ts";
import { LinkEffects } from "../../lab/doctor/link_effects.ts";
import { Faults } from "../../../lib/sim/faults.ts";

Deno.test("LinkEffects combines the effects of several faults, and applies them to hosts that are added later", () => {
  const faults = new Faults();
  const links = new LinkEffects(faults);
  const read = (from: string, to: string) => {
    const { lossRatio, latencyMs, datagramBytesMax } = faults.conditions(
      faults.indexOf(from),
      faults.indexOf(to),
    );
    return [lossRatio, latencyMs, datagramBytesMax];
  };
  for (const host of ["a", "b", "c"]) links.addHost(host);
  links.changeHost("a", { lossRatio: 0.5, datagramBytesMax: 900 });
  links.changeLink("a", "b", { lossRatio: 0.5, delayMs: 300 });
  deepEqual(read("b", "a"), [0.75, 300.25, 900]);
  deepEqual(read("a", "c"), [0.5, 0.25, 900]);
  deepEqual(read("b", "c"), [0, 0.25, Infinity]);
  links.addHost("d");
  deepEqual(read("d", "a"), [0.5, 0.25, 900]);
});
