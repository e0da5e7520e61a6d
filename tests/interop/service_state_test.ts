/** A broken service and a failed run, in a cluster with HashiCorp's agent. */
import { commandAt, eventually, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";
import { deepEqual, equal, match } from "../support/assert.ts";
import { withWebFarm } from "../support/web_farm.ts";

const BROKEN = {
  checks: [{ tags: { web: "80" }, command: "false", explain: "printf 'Traceback:\\n  KeyError\\n'" }],
  event_handlers: [{ command: "exit 3", events: ["user:deploy"], retained: true }, "query:load=exit 1"],
  snapshot_path: "snapshot",
};
const FAILED_RUN = "The last run of deploy has failed on web3.\n";

testBoth(
  "HashiCorp's agent ignores gossip about a failed run, and our members show why the service is broken",
  (ours, theirs) =>
    withWebFarm("127.0.232", async (farm) => {
      const hub = await farm.agent(1, { dns_addr: undefined, retry_join: undefined }, theirs);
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

      // HashiCorp's agent learns of this tag together with the failed run.
      await commandAt(ours, broken, "tags", "-set", "role=web");
      await prints(theirs, hub, "web3  127.0.232.3:7946  alive  role=web\n", "members", "-name=web3");
      equal(hub.output.match(/\[(WARN|ERR)\] serf:.*/)?.[0], undefined);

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
);
