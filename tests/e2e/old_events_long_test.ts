/** Old deployments do not run again on hosts with the manual's configuration. */
import { runCommand } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { equal, match } from "../support/assert.ts";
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
  const config = { rejoin_after_leave: rejoins };
  const suffix = `, with rejoin_after_leave ${rejoins}`;

  testOurs(
    `e2e: a reboot and a later restart run no old event${suffix}`,
    (ours) =>
      withServiceHosts("127.0.172", async (add) => {
        const seed = add("seed");
        const web = add("web");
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
        const seed = add("seed");
        const web = add("web");
        const fresh = add("fresh");
        for (const host of [seed, web]) await host.boot(ours, config);
        for (const payload of ["v1", "v2"]) await deploy(seed, payload);
        await fresh.boot(ours, config);
        await fresh.agent.signal("SIGTERM");
        await fresh.boot(ours, config);
        equal(await offerOld(seed, fresh, "v3"), "v3");
      }),
  );

  testOurs(
    `e2e: an event sent during a reboot either runs or is reported as skipped${suffix}`,
    (ours) =>
      withServiceHosts("127.0.172", async (add) => {
        const seed = add("seed");
        const web = add("web");
        // The manual has the key.
        for (const host of [seed, web]) await host.boot(ours, rejoins ? {} : config);
        await web.agent.signal("SIGINT");
        await deploy(seed, "v1");
        await web.boot(ours, rejoins ? {} : config);
        if (rejoins) await web.reaches("v1");
        equal(await offerOld(seed, web, "v2"), rejoins ? "v1 v2" : "v2");
        equal(
          /\[WARN\] serf: The user events since this node left .* set rejoin_after_leave/.test(
            web.agent.output,
          ),
          !rejoins,
        );
        equal(
          /web skipped the user events sent since leaving the cluster/.test(await seed.run("history")),
          !rejoins,
        );
        const { stdout } = await runCommand(ours, ["doctor", "-format=json", `-rpc-addr=${web.agent.rpc}`]);
        match(stdout, /^(?!.*events-)/s);
      }),
  );
}

testOurs(
  "e2e: a rebuilt host runs no earlier event when the cluster reconnects to it",
  (ours) =>
    withServiceHosts("127.0.172", async (add) => {
      const seed = add("seed");
      const web = add("web");
      for (const host of [seed, web]) await host.boot(ours);
      for (const payload of ["v1", "v2"]) await deploy(seed, payload);
      await web.agent.kill();
      await Deno.remove(web.directory, { recursive: true });
      await web.boot(ours, { retry_join: [] });
      equal(await offerOld(seed, web, "v3"), "v3");
    }),
);
