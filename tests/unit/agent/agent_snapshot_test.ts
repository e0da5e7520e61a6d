import { deepEqual, equal, ok, rejects } from "../../support/assert.ts";
import { Agent } from "../../../lib/agent/agent.ts";
import type { CommandLine } from "../../../lib/agent/config/agent_config.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimNetwork } from "../../../lib/sim/sim_network.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";

async function create(flags: CommandLine, platform: FakePlatform): Promise<Agent> {
  const config = await resolveConfig(readSettings(flags, platform, () => {}), platform, () => {});
  return await Agent.create(config, platform);
}

const textOf = (platform: FakePlatform) => new TextDecoder().decode(platform.disks.get("/s")!.content);
const namesOf = (agent: Agent) => agent.members().map(({ name }) => name).sort();

Deno.test("An agent with a snapshot rejoins its cluster after a restart, but not after a leave", async () => {
  const network = new SimNetwork(new SimClock(), 3);
  const platform = new FakePlatform({ network });
  const other = await create({ nodeName: "b", bind: "10.1.0.2" }, new FakePlatform({ network }));
  const flags: CommandLine = { nodeName: "a", bind: "10.1.0.1", snapshotPath: "/s" };

  const first = await create(flags, platform);
  await inTime(platform, first.join(["10.1.0.2"], false));
  await pass(platform, 1000);
  first.shutdown();
  ok(textOf(platform).includes("alive: b 10.1.0.2:7946\n"), textOf(platform));

  const second = await create(flags, platform);
  await pass(platform, 1000);
  deepEqual(namesOf(second), ["a", "b"]);
  await inTime(platform, second.leave());
  second.shutdown();
  ok(textOf(platform).includes("\nleave\n"), textOf(platform));

  const away = await create(flags, platform);
  await pass(platform, 1000);
  deepEqual(namesOf(away), ["a"]);
  away.shutdown();
  other.shutdown();
});

Deno.test("An agent with -rejoin rejoins after a leave", async () => {
  const network = new SimNetwork(new SimClock(), 3);
  const platform = new FakePlatform({ network });
  const other = await create({ nodeName: "b", bind: "10.1.0.2" }, new FakePlatform({ network }));
  const flags: CommandLine = { nodeName: "a", bind: "10.1.0.1", snapshotPath: "/s", rejoinAfterLeave: true };
  const first = await create(flags, platform);
  await inTime(platform, first.join(["10.1.0.2"], false));
  await inTime(platform, first.leave());
  first.shutdown();
  const second = await create(flags, platform);
  await pass(platform, 1000);
  deepEqual(namesOf(second), ["a", "b"]);
  equal(other.members().find(({ name }) => name === "a")!.status, 1);
  second.shutdown();
  other.shutdown();
});

Deno.test("Agent.create() closes the snapshot if the address is in use", async () => {
  const platform = new FakePlatform({ taken: ["10.1.0.1:7946"] });
  const storage = new SimDisk().open();
  platform.openStorage = () => Promise.resolve(storage);
  const message = /bind: address already in use$/;
  await rejects(create({ nodeName: "a", bind: "10.1.0.1", snapshotPath: "/s" }, platform), { message });
  ok(storage.isClosed);
});
