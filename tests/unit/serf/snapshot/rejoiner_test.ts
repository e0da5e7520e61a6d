import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { type Logger, LogLevel } from "../../../../lib/base/ports.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { Rejoiner } from "../../../../lib/serf/snapshot/rejoiner.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { MemberStatus } from "../../../../lib/serf/members/member.ts";
import { makeNode } from "../../../support/fakes/serf.ts";
import { makeEngine } from "../../../support/fakes/serf_parts.ts";

function setUp(names: readonly string[], seed = 1, addressOf = (i: number) => `10.0.0.${i + 1}:7946`) {
  const lines: string[] = [];
  const logger: Logger = {
    enabled: () => true,
    log: (level, text) => void lines.push(`${level === LogLevel.warn ? "WARN" : "INFO"} ${text}`),
  };
  const tried: string[] = [];
  let answer: (isJoined: boolean) => void = () => {};
  const previous = names.map((name, i): [string, Address] => {
    const [host, port] = addressOf(i).split(":");
    return [name, Address.fromHost(host!, Number(port))];
  });
  const clock = new SimClock();
  const engine = makeEngine({ ports: { clock, logger, random: new SeededRandom(seed) } });
  /** Adds members to the member table, as after a successful join. */
  const learn = (...members: string[]) => {
    for (const name of members) engine.table.add(makeNode(name), MemberStatus.alive, 0n);
  };
  const rejoiner = new Rejoiner(
    engine,
    new Map(previous),
    ({ address }, done) => {
      tried.push(address.toString());
      answer = done;
    },
  );
  return { clock, rejoiner, lines, tried, learn, answer: (isJoined: boolean) => answer(isJoined) };
}

Deno.test("Rejoiner contacts one previous member after another until one answers", () => {
  const { rejoiner, lines, tried, learn, answer } = setUp(["a", "b", "c"]);
  rejoiner.start();
  equal(tried.length, 1);
  answer(false);
  equal(tried.length, 2);
  learn("a", "b", "c");
  answer(true);
  equal(tried.length, 2);
  equal(new Set(tried).size, 2);
  equal(lines[0]!.startsWith("INFO serf: Attempting re-join to previously known node: "), true);
  equal(lines[2]!.startsWith("INFO serf: Re-joined to previously known node: "), true);
  equal(lines[2]!.endsWith(`: ${tried[1]}`), true);
});

Deno.test("Rejoiner, after its first join, also contacts up to three previous members that are still unknown", () => {
  const { rejoiner, lines, tried, learn, answer } = setUp(["a", "b", "c", "d", "e", "f", "g", "h"]);
  rejoiner.start();
  learn("a", "b", "c");
  for (const isJoined of [true, false, false, true]) answer(isJoined);
  equal(tried.length, 4);
  const known = ["10.0.0.1:7946", "10.0.0.2:7946", "10.0.0.3:7946"];
  deepEqual(tried.slice(1).filter((address) => known.includes(address)), []);
  equal(lines.some((line) => line.startsWith("WARN")), false);
});

Deno.test("Rejoiner tries each member once before it gives up", () => {
  const { rejoiner, lines, tried, answer } = setUp(
    Array.from({ length: 20 }, (_, i) => i === 7 ? "me" : `n${i}`),
  );
  rejoiner.start();
  for (let i = 0; i < 19; i++) answer(false);
  equal(tried.length, 19);
  equal(new Set(tried).size, 19);
  equal(lines.at(-1), "WARN serf: Failed to re-join any previously known node");
});

Deno.test("Rejoiner skips the local node, and logs when no member is left", () => {
  const { rejoiner, lines, tried, learn, answer } = setUp(["me", "a"]);
  learn("me");
  rejoiner.start();
  answer(false);
  deepEqual(tried, ["10.0.0.2:7946"]);
  deepEqual(lines, [
    "INFO serf: Attempting re-join to previously known node: a: 10.0.0.2:7946",
    "WARN serf: Failed to re-join any previously known node",
  ]);
});

Deno.test("Rejoiner logs no failure if another member has joined the local node in the meantime", () => {
  const { rejoiner, lines, tried, learn, answer } = setUp(["me", "a", "b"]);
  learn("me");
  rejoiner.start();
  learn("a", "b");
  answer(false);
  equal(tried.length, 1);
  equal(lines.length, 1, lines.join());
});

Deno.test("Rejoiner skips members at the address of the local node, for example under its previous name", () => {
  const { ip, port } = makeNode("me");
  const own = Address.fromBytes(ip, port)!;
  const addresses = [`${own}`, `${own.host}:1`, `10.9.9.9:${port}`];
  const { clock, rejoiner, tried, learn } = setUp(["old-name", "a", "b"], 1, (i) => addresses[i]!);
  learn("me");
  rejoiner.start();
  clock.runFor(5_000);
  deepEqual(tried.sort(), addresses.slice(1).sort());
  deepEqual(rejoiner.remembered.map(({ name, address }) => `${name} ${address}`).sort(), [
    `a ${addresses[1]}`,
    `b ${addresses[2]}`,
  ]);
});

Deno.test("Rejoiner logs nothing if the snapshot has no members", () => {
  const { rejoiner, lines } = setUp([]);
  rejoiner.start();
  deepEqual(lines, []);
});

Deno.test("Rejoiner calls back at once if the snapshot has no other member", () => {
  for (const names of [[], ["me"], ["me", "a"]]) {
    const { rejoiner } = setUp(names);
    let settled = 0;
    deepEqual(rejoiner.remembered, []);
    deepEqual([rejoiner.start(() => settled++), settled], names.includes("a") ? [true, 0] : [false, 1]);
  }
});

Deno.test("Rejoiner calls back after its first successful join, or when its last attempt has failed", () => {
  for (const isJoined of [true, false]) {
    const { clock, rejoiner, answer } = setUp(["a", "b"]);
    let settled = 0;
    rejoiner.start(() => settled++);
    clock.runFor(5_000);
    answer(isJoined);
    equal(settled, isJoined ? 1 : 0);
    answer(false);
    ok(settled > 0);
  }
});

Deno.test("Rejoiner.stop() cancels the rejoin, even during an attempt", () => {
  const { clock, rejoiner, lines, tried, answer } = setUp(["a", "b"]);
  rejoiner.start();
  rejoiner.stop();
  equal(clock.armedCount, 0);
  answer(true);
  equal(tried.length, 1);
  equal(lines.length, 1);
});

Deno.test("Rejoiner finds a member in two seconds, even if the snapshot has hundreds of members at a host that never answers", () => {
  const names = Array.from({ length: 300 }, (_, i) => `n${i}`);
  for (let seed = 0; seed < 20; seed++) {
    const addressOf = (i: number) => i === 150 ? "10.0.0.1:7946" : `10.0.0.2:${i % 200 + 1}`;
    const { clock, rejoiner, tried } = setUp(names, seed, addressOf);
    rejoiner.start();
    clock.runFor(1_500);
    deepEqual(tried.map((address) => address.split(":")[0]).sort(), ["10.0.0.1", "10.0.0.2"]);
  }
});

Deno.test("Rejoiner tries each address once, and at most ten at the same time", () => {
  const names = Array.from({ length: 300 }, (_, i) => `n${i}`);
  const { clock, rejoiner, lines, tried, answer } = setUp(names, 1, (i) => `10.0.0.2:${i % 20 + 1}`);
  rejoiner.start();
  clock.runFor(60_000);
  equal(tried.length, 10);
  for (let i = 0; i < 20; i++) answer(false);
  clock.runFor(60_000);
  equal(new Set(tried).size, 20);
  equal(tried.length, 20);
  deepEqual(lines.filter((line) => line.startsWith("WARN")), [
    "WARN serf: Failed to re-join any previously known node",
  ]);
});

Deno.test("Rejoiner tries the members in random order", () => {
  const firsts = new Set(Array.from({ length: 40 }, (_, seed) => {
    const { rejoiner, tried } = setUp(["a", "b", "c"], seed);
    rejoiner.start();
    return tried[0];
  }));
  equal(firsts.size, 3);
});
