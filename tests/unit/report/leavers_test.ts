import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { Leavers } from "../../../lib/report/leavers.ts";
import { deepEqual } from "../../support/assert.ts";

Deno.test("a returning member raises the copy counts of exactly those who left while it was away", () => {
  const random = new SeededRandom(1, "leavers");
  const leavers = new Leavers();
  const expected: { name: string; counts: Record<string, number> }[] = [];
  const names = Array.from({ length: 12 }, (_, i) => `m${i}`);
  for (let step = 0; step < 5_000; step++) {
    const name = names[random.below(names.length)]!;
    const at = expected.findIndex((each) => each.name === name);
    if (at < 0) {
      const services = [["web"], ["db"], ["web", "db"]][random.below(3)]!;
      const counts = Object.fromEntries(services.map((service) => [service, 1 + random.below(6)]));
      expected.push({ name, counts });
      leavers.onLeave(name, counts);
    } else if (random.below(5) === 0) {
      expected.splice(at, 1);
      leavers.forget(name);
    } else {
      const { counts: own } = expected.splice(at, 1)[0]!;
      for (const { counts } of expected.slice(at)) {
        for (const service in counts) counts[service] = Math.max(counts[service]!, own[service] ?? 0);
      }
      leavers.onReturn(name);
    }
    deepEqual(
      names.map((name) => leavers.countsOf(name)),
      names.map((name) => expected.find((each) => each.name === name)?.counts),
    );
  }
});
