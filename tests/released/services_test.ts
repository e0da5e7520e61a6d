/** Services, rollouts and retained events in a cluster with HashiCorp's agent and the last release without them. */
import { commandAt, eventually, membersOf, PATIENCE_MS, runCommand } from "../lab/agents.ts";
import { THEIRS } from "../lab/binaries.ts";
import { RELEASES } from "../../scripts/check/released.ts";
import { equal, match } from "../support/assert.ts";
import { withWebFarm } from "../support/web_farm.ts";
import { testReleased } from "./released.ts";

testReleased(
  "older members agree on the tags of copies, pass their states on, and get retained events as plain ones",
  ({ ours, theirs }) =>
    withWebFarm("127.0.181", async (farm) => {
      const key = { encrypt_key: btoa("k".repeat(32)) };
      const hub = await farm.agent(
        1,
        { ...key, dns_addr: undefined, retry_join: undefined },
        THEIRS ?? theirs,
      );
      const older = await farm.agent(2, { ...key, checks: [farm.serve(2).check()] }, theirs);
      const copies = [5001, 5002].map((port) => farm.serve(3, port));
      const host = await farm.agent(3, { ...key, checks: copies.map((copy) => copy.check()) });
      const other = await farm.agent(4, { ...key, event_handlers: ["user:deploy=true"] });
      const agree = async (tags: string, services: string) => {
        for (const agent of [hub, older, other]) {
          await eventually(`${tags} at ${agent.name}`, PATIENCE_MS, async () => {
            const members = await membersOf(agent.spec.binary, agent.rpc);
            return members.map(({ tags }) => tags["web"] ?? "-").join(" ") === tags;
          }, 300);
        }
        await eventually(services, PATIENCE_MS, async () =>
          await commandAt(ours, other, "services") === services, 300);
      };
      await agree("- 8080 5001;5002 -", "web  3 of 3\n");
      copies[0]!.health = 503;
      await agree("- 8080 5002 -", "web  2 of 3  web3:5001 fails\n");
      await commandAt(ours, host, "drain", "web");
      await agree("- 8080 - -", "web  1 of 3  web3 is drained\n");
      const at = (name: string, agent = other, ...args: string[]) =>
        runCommand(ours, [name, `-rpc-addr=${agent.rpc}`, ...args]);
      match(
        (await at("services")).stderr,
        /^2 members cannot report copies that are not passing: web1 and web2\./,
      );
      for (const { code, stdout, stderr } of [await at("drain", older, "web"), await at("services", older)]) {
        equal(code, 1);
        match(stdout + stderr, /older than 1\.3\.0/);
      }
      match(await commandAt(theirs, older, "members", "-name=web2"), /web=8080/);
      const retain = await at("event", older, "-retain", "motd", "a");
      match(retain.stdout + retain.stderr, /older than 1\.3\.0, so nothing was done/);
      await commandAt(ours, host, "event", "-retain", "motd", "b");
      for (const agent of [hub, older]) {
        await eventually("the plain event", PATIENCE_MS, () =>
          agent.output.includes("user-event: motd"));
      }
      const { code, stdout } = await at("rollout", host, "deploy", "v1");
      equal(code, 2);
      match(stdout, /\nDone: 1 ok\. Too old: web1 and web2\n$/);
      for (const { output } of [hub, older]) {
        equal(output.match(/\[(WARN|ERR)\] serf:.*/)?.[0], undefined);
      }
    }),
  RELEASES["1.2.0"],
);
