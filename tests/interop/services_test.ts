/** Services, rollouts and retained events in a cluster with HashiCorp's agent. */
import { commandAt, eventually, membersOf, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";
import { equal, match } from "../support/assert.ts";
import { withWebFarm } from "../support/web_farm.ts";

testBoth(
  "HashiCorp's agent agrees on the tags of copies, passes their states on, and gets retained events as plain ones",
  (ours, theirs) =>
    withWebFarm("127.0.181", async (farm) => {
      const key = { encrypt_key: btoa("k".repeat(32)) };
      const hub = await farm.agent(
        1,
        { ...key, dns_addr: undefined, retry_join: undefined },
        theirs,
      );
      const copies = [5001, 5002].map((port) => farm.serve(3, port));
      const host = await farm.agent(3, { ...key, checks: copies.map((copy) => copy.check()) });
      const other = await farm.agent(4, { ...key, event_handlers: ["user:deploy=true"] });
      const agree = async (tags: string, services: string) => {
        for (const agent of [hub, other]) {
          await eventually(`${tags} at ${agent.name}`, PATIENCE_MS, async () => {
            const members = await membersOf(agent.spec.binary, agent.rpc);
            return members.map(({ tags }) => tags["web"] ?? "-").join(" ") === tags;
          }, 300);
        }
        await eventually(services, PATIENCE_MS, async () =>
          await commandAt(ours, other, "services") === services, 300);
      };
      await agree("- 5001;5002 -", "web  2 of 2\n");
      copies[0]!.health = 503;
      await agree("- 5002 -", "web  1 of 2  web3:5001 fails\n");
      await commandAt(ours, host, "drain", "web");
      await agree("- - -", "web  0 of 2  web3 is drained\n");
      const at = (name: string, agent = other, ...args: string[]) =>
        runCommand(ours, [name, `-rpc-addr=${agent.rpc}`, ...args]);
      match(
        (await at("services")).stderr,
        /^1 member cannot report copies that are not passing: web1\. HashiCorp's agents cannot/,
      );
      match((await at("drain", hub, "web")).stdout, /does not support health checks or draining/);
      const commands = [["services"], ["deployed"], ["rollout", "deploy"], ["rollback", "deploy"], [
        "event",
        "-retain",
        "motd",
      ]];
      for (const [name, ...args] of commands) {
        const { code, stdout, stderr } = await at(name, hub, ...args);
        equal(code, 1);
        match(
          stdout + stderr,
          /does not support the command, so nothing was done\. If it is HashiCorp's agent/,
        );
      }
      const log = await at("deployed", other, "-log=web1", "deploy");
      match(log.stdout + log.stderr, /web1 cannot report deployments, as with HashiCorp's agent/);
      await commandAt(ours, host, "event", "-retain", "motd", "b");
      await eventually("the plain event", PATIENCE_MS, () =>
        hub.output.includes("user-event: motd"));
      const { code, stdout } = await at("rollout", host, "deploy", "v1");
      equal(code, 2);
      match(stdout, /\nDone: 1 ok\. Too old: web1\n$/);
      equal(hub.output.match(/\[(WARN|ERR)\] serf:.*/)?.[0], undefined);
    }),
);
