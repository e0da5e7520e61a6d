/** An agent whose disk has stalled, in virtual time. */
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { Agent } from "../../../lib/agent/agent.ts";
import type { CommandLine } from "../../../lib/agent/config/agent_config.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { AgentLogger } from "../../../lib/agent/log/agent_logger.ts";
import { LogLevel } from "../../../lib/base/ports.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";

async function create(flags: CommandLine) {
  const platform = new FakePlatform({});
  const lines: string[] = [];
  const settings = readSettings({ nodeName: "a", bind: "10.1.0.1", ...flags }, platform, () => {});
  const logger = new AgentLogger(platform.clock, LogLevel.warn, (line) => lines.push(line));
  logger.openGate();
  const agent = await Agent.create(await resolveConfig(settings, platform, () => {}), platform, logger);
  return { agent, platform, lines };
}

Deno.test("Tag changes queue in order behind a stalled disk, and are refused once 64 are waiting", async () => {
  const { agent, platform } = await create({ tagsFile: "/t" });
  const { promise, resolve } = Promise.withResolvers<void>();
  platform.files.stall = promise;
  const set = (i: number) => agent.setTags(new Map([[`${i}`, ""], ["last", `${i}`]]), []);
  const changes = Array.from({ length: 65 }, (_, i) => set(i));
  await rejects(set(65), /write \/t: the disk is slow, and too many writes wait/);
  await pass(platform, 4_000);
  deepEqual([agent.serf.tags.size, agent.reporter.report().slowWrites?.map(({ path }) => path)], [0, ["/t"]]);
  resolve();
  await inTime(platform, Promise.all(changes));
  deepEqual([agent.serf.tags.size, agent.serf.tags.get("last")], [66, "64"]);
  deepEqual(JSON.parse(platform.files.readText("/t")), Object.fromEntries(agent.serf.tags));
  agent.shutdown();
});

Deno.test("An agent logs a stalled snapshot write once, reports it, and warns if it shuts down during one", async () => {
  const { agent, platform, lines } = await create({ snapshotPath: "/s" });
  const disk = platform.disks.get("/s")!;
  const slow = () => agent.reporter.report().slowWrites;
  await pass(platform, 1_000);
  disk.stall();
  agent.userEvent("deploy", null, false);
  await pass(platform, 2_000);
  equal(slow(), undefined);
  await pass(platform, 60_000);
  equal(lines.length, 1);
  match(lines[0]!, /The disk holding \/s is slow/);
  equal(slow()![0]!.endedAtMs, 0);
  disk.resume();
  ok(slow()![0]!.endedAtMs > 0 && slow()![0]!.lengthMs > 60_000);
  disk.stall();
  agent.shutdown();
  await inTime(platform, agent.disk.finish());
  match(lines.at(-1)!, /The latest changes to \/s may be lost/);
});
