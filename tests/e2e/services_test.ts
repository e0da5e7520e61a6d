/** Several copies of a service, weights and the fallback, behind Debian's HAProxy and with counted requests. */
import { commandAt, eventually, PATIENCE_MS, type RunningAgent } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { SECOND_NAME_SERVER } from "../support/discovery_examples.ts";
import { HAPROXY, type WebFarm, type WebServer, withWebFarm } from "../support/web_farm.ts";

function test(name: string, network: string, use: (farm: WebFarm) => Promise<void>): void {
  Deno.test({
    name,
    ignore: OURS === undefined || HAPROXY === undefined,
    fn: () => withWebFarm(network, use),
  });
}

async function shows(agent: RunningAgent, text: string, ...args: string[]): Promise<void> {
  await eventually(
    text,
    PATIENCE_MS,
    async () => await commandAt(OURS!, agent, "services", ...args) === text,
    300,
  );
}

test(
  "e2e: restarting a host's three copies one at a time loses no request, and its cache stays published",
  "127.0.176",
  async (farm) => {
    const front = await farm.agent(1);
    const copies = [5001, 5002, 5003].map((port) => farm.serve(2, port));
    const cache = { tags: { cache: "6379" }, command: "true", timeout: "1m" };
    const host = await farm.agent(2, { checks: [...copies.map((copy) => copy.check()), cache] });
    await farm.startHaproxy();
    await farm.untilBalanced(copies);
    const failures = await farm.underLoad(async () => {
      for (const copy of copies) {
        await commandAt(OURS!, host, "drain", `web=${copy.port}`);
        await farm.untilBalanced(copies.filter((other) => other !== copy));
        await shows(front, `cache  1 of 1\nweb    2 of 3  web2:${copy.port} is drained\n`);
        await copy.stop();
        await farm.untilServed(20);
        const { requests } = copy.start();
        await commandAt(OURS!, host, "drain", "-off", "web");
        await eventually("it gets requests again", PATIENCE_MS, () => copy.requests > requests);
      }
    });
    deepEqual(failures, []);
    copies[1]!.health = 503;
    const at = "web2  127.0.176.2:";
    await shows(
      front,
      `${at}5001  passing\n${at}5002  failing  HTTP status 503\n${at}5003  passing\n`,
      "web",
    );
    await commandAt(OURS!, host, "drain", "web");
    await farm.untilBalanced([]);
    match(await commandAt(OURS!, front, "members", "-name=web2"), / cache=6379\n$/);
  },
);

test("e2e: a canary gets its share of the requests, and a reload changes it", "127.0.177", async (farm) => {
  const [stable, canary] = [farm.serve(1), farm.serve(2)] as [WebServer, WebServer];
  await farm.agent(1, { checks: [stable.check({ weight: 95 })] });
  const agent = await farm.agent(2, { checks: [canary.check({ weight: 5 })] });
  await farm.startHaproxy();
  const shareAt = async (weights: string) => {
    await eventually(`the weights ${weights}`, PATIENCE_MS, async () => {
      return (await farm.usedSlots()).map((row) => row["weight"]).sort().join() === weights;
    });
    const answers = await Promise.all(Array.from({ length: 200 }, () => farm.request()));
    return answers.filter((answer) => answer === canary.address).length / 2;
  };
  const small = await shareAt("5,95");
  ok(small >= 4 && small <= 6, `${small} %`);
  await farm.configure(2, { checks: [canary.check({ weight: 95 })] });
  await commandAt(OURS!, agent, "reload");
  const half = await shareAt("95,95");
  ok(half >= 45 && half <= 55, `${half} %`);
});

test(
  "e2e: with dns_fallback, no request is lost when the health checks of all copies fail",
  "127.0.178",
  async (farm) => {
    const servers = [1, 2, 3].map((number) => farm.serve(number));
    const agents: RunningAgent[] = [];
    for (const [i, server] of servers.entries()) {
      agents.push(await farm.agent(i + 1, { checks: [server.check()], dns_fallback: true }));
    }
    await farm.startHaproxy();
    await farm.untilBalanced(servers);
    const failures = await farm.underLoad(async () => {
      await commandAt(OURS!, agents[2]!, "drain");
      servers[0]!.health = 503;
      await farm.untilBalanced([servers[1]!]);
      servers[1]!.health = servers[2]!.health = 503;
      await shows(agents[0]!, "web  0 of 3  web1 and web2 fail, web3 is drained\n");
      await farm.untilBalanced(servers.slice(0, 2));
      await farm.untilServed(50);
      servers[0]!.health = 200;
      await farm.untilBalanced([servers[0]!]);
    });
    deepEqual(failures, []);
  },
);

test(
  "e2e: HAProxy gets 60 copies from the agent of another host, and keeps them",
  "127.0.179",
  async (farm) => {
    await farm.agent(1, { dns_addr: "" });
    for (const number of [2, 3]) {
      const checks = Array.from(
        { length: 30 },
        (_, i) => farm.serve(number, 5001 + i).check({ interval: "5s" }),
      );
      await farm.agent(number, { checks });
    }
    // Over UDP, a client on another host would get 1232 bytes. HAProxy asks only the second agent, and only over TCP.
    match(SECOND_NAME_SERVER, /nameserver \w+ tcp@10\.0\.0\.2:8600/);
    await farm.startHaproxy();
    await farm.untilBalanced(farm.servers);
    deepEqual(await farm.underLoad(() => farm.untilServed(300)), []);
    equal(farm.servers.filter(({ requests }) => requests === 0).length, 0);
    const { stdout, stderr } = farm.programs[0]!;
    equal((stdout + stderr).match(/going DOWN.*/)?.[0], undefined);
  },
);
