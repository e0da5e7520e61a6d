/** A second agent on a host, which joins an address without a port. */
import { Agent } from "../../../../lib/agent/agent.ts";
import { readSettings, resolveConfig } from "../../../../lib/agent/config/config_validate.ts";
import { AgentLogger } from "../../../../lib/agent/log/agent_logger.ts";
import { LogLevel } from "../../../../lib/base/ports.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { SimNetwork } from "../../../../lib/sim/sim_network.ts";
import { deepEqual, equal, match } from "../../../support/assert.ts";
import { FakePlatform, inTime } from "../../../support/fakes/platform.ts";

/** Starts an agent at each address. The first one makes the joins. @returns its warnings. */
async function warningsOf(binds: string[], ...joins: string[][]): Promise<string[]> {
  const network = new SimNetwork(new SimClock(), 1);
  const platform = new FakePlatform({ network, hosts: { localhost: ["127.0.0.1"] } });
  const lines = [];
  const agents = [];
  for (const [index, bind] of binds.entries()) {
    const settings = readSettings({ nodeName: `n${index}`, bind }, platform, () => {});
    const logger = new AgentLogger(platform.clock, LogLevel.warn, (line) => index === 0 && lines.push(line));
    logger.openGate();
    agents.push(await Agent.create(await resolveConfig(settings, platform, () => {}), platform, logger));
  }
  for (const texts of joins) equal(await inTime(platform, agents[0].join(texts, false)), texts.length);
  for (const agent of agents) agent.shutdown();
  return lines.filter((line) => line.includes("only itself"));
}

const SECOND = ["127.0.0.1:7947", "127.0.0.1:7946"];

Deno.test("join: the agent warns once if an address without a port points to the agent itself", async () => {
  for (const [text, host] of [["127.0.0.1", "127.0.0.1"], ["n1/localhost", "localhost"]]) {
    const lines = await warningsOf(SECOND, [text], [text]);
    equal(lines.length, 1);
    match(
      lines[0],
      new RegExp(`WARN.* ${host} without a port means its own port 7947.* as in ${host}:7946\\n`),
    );
  }
});

Deno.test("join: there is no warning with a port, at the default port, or once another member is found", async () => {
  deepEqual(await warningsOf(SECOND, ["127.0.0.1:7947"]), []);
  deepEqual(await warningsOf(SECOND.toReversed(), ["127.0.0.1"]), []);
  deepEqual(await warningsOf(SECOND, ["127.0.0.1", "127.0.0.1:7946"]), []);
  deepEqual(await warningsOf(["127.0.0.1:7947", "127.0.0.2:7947"], ["127.0.0.2"], ["127.0.0.1"]), []);
});
