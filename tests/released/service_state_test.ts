/** A broken service and a failed run, in a cluster with HashiCorp's agent and version 1.4.0, whose gossip has no failed runs. */
import { commandAt, eventually, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { THEIRS } from "../lab/binaries.ts";
import { RELEASES } from "../../scripts/check/released.ts";
import { deepEqual, equal, match } from "../support/assert.ts";
import { withWebFarm } from "../support/web_farm.ts";
import { testReleased } from "./released.ts";

const BROKEN = {
  checks: [{ tags: { web: "80" }, command: "false", explain: "printf 'Traceback:\\n  KeyError\\n'" }],
  event_handlers: [{ command: "exit 3", events: ["user:deploy"], retained: true }, "query:load=exit 1"],
  snapshot_path: "snapshot",
};
const FAILED_RUN = "The last run of deploy has failed on web3.\n";

testReleased(
  "older members ignore gossip about a failed run, and current members show why the service is broken",
  ({ ours, theirs }) =>
    withWebFarm("127.0.232", async (farm) => {
      const hub = await farm.agent(1, { dns_addr: undefined, retry_join: undefined }, THEIRS ?? theirs);
      const older = await farm.agent(2, {}, theirs);
      const broken = await farm.agent(3, BROKEN);
      const viewer = await farm.agent(4);
      const prints = (binary: string, agent: typeof hub, text: string, ...args: [string, ...string[]]) =>
        eventually(text, PATIENCE_MS, async () => await commandAt(binary, agent, ...args) === text, 300);
      await prints(ours, viewer, "web  0 of 1  web3 fails\n", "services");
      await commandAt(ours, viewer, "event", "-retain", "deploy", "v1");
      await prints(ours, viewer, `web  0 of 1  web3 fails\n${FAILED_RUN}`, "services");
      const copy = "web3  127.0.232.3:80  failing  exit status 1\n";
      await prints(ours, viewer, `${copy}  | Traceback:\n  |   KeyError\n${FAILED_RUN}`, "services", "web");
      const doctor = await runCommand(ours, ["doctor", `-rpc-addr=${viewer.rpc}`]);
      match(
        doctor.stdout,
        /No copy of the service `web` is passing\. It is failing on web3[^]*\n {2}\| {3}KeyError\n/,
      );

      // Older members learn of this tag together with the failed run.
      await commandAt(ours, broken, "tags", "-set", "role=web");
      for (const agent of [hub, older]) {
        const binary = agent.spec.binary;
        await prints(binary, agent, "web3  127.0.232.3:7946  alive  role=web\n", "members", "-name=web3");
      }
      await prints(theirs, older, copy, "services", "web");
      for (const { output } of [hub, older]) equal(output.match(/\[(WARN|ERR)\] serf:.*/)?.[0], undefined);

      const query = await runCommand(ours, [
        "query",
        `-rpc-addr=${viewer.rpc}`,
        "-timeout=1m",
        "-no-ack",
        "-node=web3",
        "load",
      ]);
      deepEqual(query, {
        code: 0,
        stdout: "Query 'load' dispatched\nTotal Responses: 0\n",
        stderr: "No response from 'web3': its handler has failed: exit status 1\n",
      });
    }),
  RELEASES["1.4.0"],
);
