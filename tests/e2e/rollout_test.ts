/** Rollouts to five real hosts behind Debian's HAProxy, while a client sends requests all the time. */
import { commandAt, eventually, PATIENCE_MS, runCommand, type RunningAgent } from "../lab/agents.ts";
import { OURS, testOurs } from "../lab/binaries.ts";
import { Client, Member } from "../../mod.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { RunningChild } from "../support/running_child.ts";
import { HAPROXY, type WebFarm, type WebServer, withWebFarm } from "../support/web_farm.ts";

/** The handler of each host asks the test to restart its service. */
class Installer {
  /** The versions that each host has installed, by the name of its agent. */
  readonly versions = new Map<string, string[]>();
  readonly servers = new Map<string, WebServer>();
  /** Called before the restart of a service. */
  prepare: (name: string) => Promise<void> = () => Promise.resolve();
  readonly #server: Deno.HttpServer;

  constructor(readonly farm: WebFarm) {
    this.#server = Deno.serve({ hostname: farm.front, port: 8003, onListen() {} }, async (request) => {
      const name = new URL(request.url).pathname.slice(1);
      const version = (await request.text()).trim();
      const server = this.servers.get(name)!;
      this.versions.get(name)!.push(version);
      await this.prepare(name);
      await server.stop();
      server.start().health = version === "broken" ? 500 : 200;
      return new Response(`installed ${version}\n`);
    });
  }

  /** Starts the agent of a host, and at the first time its service. */
  start(number: number): Promise<RunningAgent> {
    const { farm } = this;
    const name = `web${number}`;
    const server = this.servers.get(name) ?? farm.serve(number);
    this.servers.set(name, server);
    this.versions.set(name, this.versions.get(name) ?? []);
    const command = `/usr/bin/curl -sS --data-binary @- ${farm.front}:8003/$SERF_SELF_NAME`;
    const handler = { command, events: ["user:deploy"], drain: "0s", retained: true };
    return farm.agent(number, {
      checks: [server.check()],
      event_handlers: [handler],
      snapshot_path: `${farm.directory}/${name}`,
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#server.shutdown();
  }
}

const rollout = (agent: RunningAgent, ...args: string[]) =>
  runCommand(OURS!, ["rollout", `-rpc-addr=${agent.rpc}`, "-observe=0", ...args], {
    timeoutMs: 5 * PATIENCE_MS,
  });

/** Standard error without the lines about each host's progress. */
const notes = ({ stderr }: { stderr: string }) => stderr.replace(/^web\d[:>] .*\n/gm, "");

Deno.test({
  name:
    "e2e: a rollout loses no request and stops at a broken version, and new and returning hosts catch up once",
  ignore: OURS === undefined || HAPROXY === undefined,
  fn: () =>
    withWebFarm("127.0.182", async (farm) => {
      await using installer = new Installer(farm);
      const front = await farm.agent(1);
      const agents = await Promise.all([2, 3, 4, 5, 6].map((number) => installer.start(number)));
      const versions = () => [...installer.versions.values()].map((each) => each.join(" "));
      // On a busy machine, no fixed time is enough for HAProxy. It lets go of a host only if the rollout has drained it.
      installer.prepare = async (name) => {
        const { address } = installer.servers.get(name)!;
        await eventually(`HAProxy has let go of ${name}`, PATIENCE_MS, async () =>
          (await farm.usedSlots()).every((row) =>
            row["addr"] !== address
          ));
      };
      await farm.startHaproxy();
      await farm.untilBalanced(farm.servers);
      const failures = await farm.underLoad(async () => {
        const good = await rollout(front, "-batch=2", "deploy", "v1");
        match(good.stdout, /^(web\d {2}ok +\d+ s {2}installed v1\n){5}Done: 5 ok\n$/, good.stderr);
        const bad = await rollout(front, "-retain", "-check-timeout=1s", "deploy", "broken");
        match(
          bad.stdout,
          /^web2 {2}FAILED .* the check 'web' fails: HTTP status 500\n {4}installed broken\n/,
        );
        deepEqual([good.code, bad.code, bad.stdout.split("\n").at(-2)], [
          0,
          1,
          "Stopped: 0 ok, 1 failed, 4 not started. Not retained",
        ]);
        match(
          notes(bad),
          /^Not started: web3.*\. Nothing is undone\nA rollback goes to \S+\nTo go back, run: serf rollback deploy\n$/,
        );
        await commandAt(OURS!, agents[4]!, "drain");
        await installer.prepare("web6");
        await agents[4]!.kill();
        await eventually(
          "web6 has failed",
          PATIENCE_MS,
          async () => /web6/.test(await commandAt(OURS!, front, "members", "-status=failed")),
        );
        const last = await rollout(front, "-retain", "-batch=50%", "-format=json", "deploy", "v2");
        const { targets, down, isRetained } = JSON.parse(last.stdout);
        deepEqual([last.code, targets, down, isRetained], [
          2,
          ["web2", "web3", "web4", "web5"],
          ["web6"],
          true,
        ]);
        agents[4] = await installer.start(6);
        agents[5] = await installer.start(7);
        await commandAt(OURS!, agents[4], "drain", "-off");
        await eventually(
          "both have caught up",
          PATIENCE_MS,
          () => versions().every((each) => each.endsWith("v2")),
        );
        await farm.untilBalanced(farm.servers);
      });
      deepEqual(failures, []);
      for (const [index, agent] of agents.entries()) {
        await agent.signal(index % 2 === 0 ? "SIGTERM" : "SIGINT");
        agents[index] = await installer.start(index + 2);
      }
      // A value that runs again would come before this one.
      await commandAt(OURS!, front, "event", "-retain", "deploy", "v3");
      installer.prepare = () => Promise.resolve();
      await eventually("all have v3", PATIENCE_MS, () => versions().every((each) => each.endsWith("v3")));
      deepEqual(versions(), ["v1 broken v2 v3", ...Array(4).fill("v1 v2 v3"), "v2 v3"]);
    }),
});

testOurs(
  "e2e: after Ctrl-C, SIGTERM or SIGKILL, the current host finishes deploying and no other host starts",
  (ours) =>
    withWebFarm("127.0.183", async (farm) => {
      await using installer = new Installer(farm);
      const front = await farm.agent(1);
      const hosts = [await installer.start(2), await installer.start(3)];
      await eventually(
        "both pass",
        PATIENCE_MS,
        async () => await commandAt(ours, front, "services") === "web  2 of 2\n",
      );
      for (const [index, signal] of (["SIGINT", "SIGTERM", "SIGKILL"] as const).entries()) {
        const [began, mayEnd] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
        installer.prepare = () => (began.resolve(), mayEnd.promise);
        const command = new RunningChild(ours, [
          "rollout",
          `-rpc-addr=${front.rpc}`,
          "-retain",
          "-observe=0",
          "deploy",
          signal,
        ], farm.directory);
        await began.promise;
        command.signal(signal);
        if (signal !== "SIGINT") await command.ended();
        else {await eventually(
            "the command has stopped it",
            PATIENCE_MS,
            () => command.stderr.includes("No more hosts will start deploying"),
          );}
        mayEnd.resolve();
        ok(await command.ended() !== 0);
        await eventually(
          "the end",
          PATIENCE_MS,
          () => front.output.match(/has ended. Stopped: 1 ok, 1 not started/g)?.length === index + 1,
        );
      }
      deepEqual([...installer.versions.values()], [["SIGINT", "SIGTERM", "SIGKILL"], []]);
      deepEqual([await commandAt(ours, hosts[0]!, "services"), await commandAt(ours, front, "retained")], [
        "web  2 of 2\n",
        "",
      ]);
      const none = await rollout(front, "restart");
      deepEqual([none.code, (none.stdout + none.stderr).trim()], [
        1,
        "No selected member has a handler for 'user:restart'. Check the name. If you changed the handlers, reload the agents",
      ]);
    }),
);

testOurs(
  "e2e: the library's Client and Member set, read and delete retained values",
  (ours) =>
    withWebFarm("127.0.184", async (farm) => {
      const agent = await farm.agent(1);
      await using client = await Client.connect({ address: agent.rpc });
      await client.retain("motd", "hello");
      await using member = await Member.start({ name: "api", bind: `${farm.network}.2`, join: [farm.front] });
      const [value] = await eventually(
        "the member has it",
        PATIENCE_MS,
        async () => (await member.retained()).length > 0 && await member.retained(),
      );
      deepEqual([value!.name, value!.text, value!.from], ["motd", "hello", "web1"]);
      await member.retain("flag", Uint8Array.of(0, 255));
      match(
        await commandAt(ours, agent, "retained"),
        /^flag +\S+ +from api, \d+ s ago\nmotd +hello +from web1, \d+ s ago\n$/,
      );
      deepEqual([await client.deleteRetained("flag"), await member.deleteRetained("flag")], [true, false]);
      equal((await client.retained()).length, 1);
    }),
);

testOurs(
  "e2e: a rollout warns if it drains the last healthy host, or if another version is still retained",
  () =>
    withWebFarm("127.0.184", async (farm) => {
      await using installer = new Installer(farm);
      await farm.agent(1);
      const agent = await installer.start(2);
      equal((await rollout(agent, "-retain", "deploy", "v2")).code, 0);
      await eventually("it serves", PATIENCE_MS, async () =>
        await commandAt(OURS!, agent, "services") === "web  1 of 1\n");
      const outage =
        "Warning: no host may be left to serve web during a drain. To avoid downtime, run the service on a second host\n";
      equal(notes(await rollout(agent, "deploy", "v2")), outage);
      const back = await rollout(agent, "-retain=false", "deploy", "v1");
      equal(back.code, 0);
      match(back.stderr, /^Warning: 'v2' is still retained, so new hosts will get it/m);
      equal(notes(await rollout(agent, "-retain", "deploy", "v1")), outage);
      match(
        (await rollout(agent, "-retain=false", "-check-timeout=1s", "deploy", "broken")).stderr,
        /run: serf rollback deploy\nWarning: 'v1' is still retained, so new hosts will get it/,
      );
    }),
);
