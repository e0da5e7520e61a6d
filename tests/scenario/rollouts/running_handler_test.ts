/** Rollbacks that start while the bad version's handler is still running on the last host. */
import { equal } from "../../support/assert.ts";
import { webHosts } from "./fleets.ts";
import { releaseScenario } from "./releases.ts";

const CASES = [
  { what: "fails", size: 2, release: { handler: "fails" } },
  { what: "breaks one of two hosts", size: 2, release: { crashMs: 0 } },
  {
    what: "breaks a host that -min-healthy needs",
    size: 3,
    release: { crashMs: 0 },
    flags: ["-min-healthy=2"],
  },
  {
    what: "is followed by a long wait for its checks",
    size: 2,
    release: { crashMs: 0 },
    checkTimeout: "10m",
    flags: ["-wait=40s"],
  },
  { what: "starts a service that soon crashes", size: 2, release: { crashMs: 700 } },
];

for (const { what, size, release, checkTimeout = "4s", flags = [] } of CASES) {
  releaseScenario(
    `A rollback restores all hosts if the running handler ${what}`,
    webHosts(size),
    async (fleet, ...hosts) => {
      const last = hosts.at(-1);
      await fleet.retain("v1");
      fleet.world.release("v2", { runMs: 20_000, hosts: [last.name], ...release });
      fleet.begin("v2", "-retain", `-check-timeout=${checkTimeout}`);
      await fleet.world.reach(() => last.payloads.includes("v2"));
      const { exitCode, output } = await fleet.rollBack(...flags);
      equal(exitCode, 0, output);
      await fleet.endsOn(Object.fromEntries(hosts.map(({ name }) => [name, "v1"])), "v1");
    },
  );
}
