/** Old deployments do not run again on hosts with the manual's configuration. */
import { testOurs } from "../../lab/binaries.ts";
import { equal } from "../support/assert.ts";
import { type ServiceHost, withServiceHosts } from "../support/service_hosts.ts";

async function deploy(seed: ServiceHost, payload: string): Promise<void> {
  await seed.run("event", "deploy", payload);
  await seed.reaches(payload);
}

/** A push/pull offers the old events to `host`. The next deployment shows that it has handled them. */
async function offerOld(seed: ServiceHost, host: ServiceHost, payload: string): Promise<string> {
  await seed.run("join", "-replay", host.address);
  await deploy(seed, payload);
  return await host.reaches(payload);
}

for (const rejoins of [false, true]) {
  const config = { rejoin_after_leave: rejoins }, suffix = `, with rejoin_after_leave ${rejoins}`;

  testOurs(
    `e2e: a reboot and a later restart run no old event${suffix}`,
    (ours) =>
      withServiceHosts("127.0.172", async (add) => {
        const seed = add("seed"), web = add("web");
        for (const host of [seed, web]) await host.boot(ours, config);
        for (const payload of ["v1", "v2"]) {
          await deploy(seed, payload);
          await web.reaches(payload);
        }
        for (const signal of ["SIGINT", "SIGTERM"] as const) {
          await web.agent.signal(signal);
          await web.boot(ours, config);
        }
        equal(await offerOld(seed, web, "v3"), "v1 v2 v3");
      }),
  );

  testOurs(
    `e2e: a new host runs no earlier event after its first restart${suffix}`,
    (ours) =>
      withServiceHosts("127.0.172", async (add) => {
        const seed = add("seed"), web = add("web"), fresh = add("fresh");
        for (const host of [seed, web]) await host.boot(ours, config);
        for (const payload of ["v1", "v2"]) await deploy(seed, payload);
        await fresh.boot(ours, config);
        await fresh.agent.signal("SIGTERM");
        await fresh.boot(ours, config);
        equal(await offerOld(seed, fresh, "v3"), "v3");
      }),
  );
}
