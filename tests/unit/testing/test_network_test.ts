import assert from "node:assert/strict";
import { mock } from "node:test";
import type { Cluster } from "../../../lib/library/cluster.ts";
import { TestNetwork } from "../../../testing.ts";

/** A user's cache. All instances clear an entry together. */
class Cache {
  readonly entries = new Map<string, string>();
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#follow();
  }

  async clear(key: string): Promise<void> {
    await this.#cluster.emit("clear", key);
  }

  async #follow(): Promise<void> {
    for await (const event of this.#cluster.events()) {
      if (event.type === "user" && event.name === "clear") this.entries.delete(event.text);
    }
  }
}

async function statusOf(name: string, observer: Cluster): Promise<string | undefined> {
  return (await observer.members()).find((member) => member.name === name)?.status;
}

Deno.test("a message clears the caches of reachable members first, and the others once the partition heals", async () => {
  const network = new TestNetwork();
  const caches = (await network.start("a", "b", "c")).map((member) => new Cache(member));
  for (const cache of caches) cache.entries.set("user:42", "Ada").set("user:43", "Bob");
  const sizes = () => caches.map((cache) => cache.entries.size).join();

  await caches[0]!.clear("user:42");
  await network.run(1_000);
  assert.equal(sizes(), "1,1,1");

  network.cut(["a", "b"], ["c"]);
  await caches[0]!.clear("user:43");
  await network.run(10_000);
  assert.equal(sizes(), "0,0,1");

  network.heal();
  await network.until(() => sizes() === "0,0,0");
});

Deno.test("a crash is reported, and the restarted member comes back with its options", async () => {
  const network = new TestNetwork();
  const [a, b] = await network.start("a", { name: "b", tags: { role: "api" } }, "c");
  const seen: string[] = [];
  const follow = async (cluster: Cluster) => {
    for await (const event of cluster.events()) {
      if ("member" in event) seen.push(`${event.type} ${event.member.name}`);
    }
    seen.push("end");
  };
  follow(a);
  const loopOfB = follow(b);

  network.crash("b");
  await loopOfB;
  await assert.rejects(b.members(), /^Error: The member b is closed$/);
  await network.until(() => seen.includes("member-failed b"), 10_000);

  const again = await network.restart("b");
  assert.deepEqual((await a.members()).find(({ name }) => name === "b")?.tags, { role: "api" });
  assert.equal(await statusOf("a", again), "alive");
  assert.deepEqual(seen, ["end", "member-failed b", "member-join b"]);
});

Deno.test("a member that starts during a partition sees only its own side until the partition heals", async () => {
  const network = new TestNetwork();
  const [a] = await network.start("a", "b");
  network.cut(["a"]);
  const [c] = await network.start("c");
  assert.equal(await statusOf("b", c), "alive");
  assert.equal(await statusOf("c", a), undefined);
  // A call without groups ends the cut.
  network.cut();
  await network.until(async () => await statusOf("c", a) === "alive");
});

Deno.test("a program's timers can run in step with virtual time if the test mocks them", async () => {
  const network = new TestNetwork();
  const [a, b] = await network.start("a", "b");
  const heard: string[] = [];
  b.answer("tick", ({ text }) => void heard.push(text));
  mock.timers.enable({ apis: ["setInterval"] });
  try {
    let count = 0;
    setInterval(() => a.query("tick", `${++count}`), 1_000);
    for (let second = 0; second < 5; second++) {
      mock.timers.tick(1_000);
      await network.run(1_000);
    }
  } finally {
    mock.timers.reset();
  }
  assert.deepEqual(heard, ["1", "2", "3", "4", "5"]);
});

/** What three members notice in a network that loses packets. */
async function historyOf(seed: number): Promise<string[]> {
  const network = new TestNetwork({ seed });
  const members = await network.start("a", "b", "c");
  const history: string[] = [];
  for (const member of members) {
    (async () => {
      for await (const event of member.events()) {
        const subject = event.type === "members"
          ? ""
          : event.type === "user"
          ? event.text
          : event.member.name;
        history.push(`${member.name}: ${event.type} ${subject}`);
      }
    })();
  }
  network.lose(0.5);
  for (let second = 0; second < 60; second++) {
    await members[second % 3]!.emit("second", `${second}`);
    await network.run(1_000);
  }
  return history;
}

Deno.test("the same seed gives the same run", async () => {
  const history = await historyOf(1);
  assert.ok(history.length > 180);
  assert.deepEqual(await historyOf(1), history);
  assert.notDeepEqual(await historyOf(2), history);
});

Deno.test("code that loads packages at its first use takes no virtual time for that", async () => {
  // Keys of 24 bytes and regular expressions need packages.
  const encryptKey = btoa("a key of 24 bytes, today");
  const network = new TestNetwork();
  const [a, b] = await network.start({ name: "a", encryptKey }, {
    name: "b",
    encryptKey,
    tags: { role: "web" },
  });
  for (const member of [a, b]) member.answer("load", () => "7");
  const answer = await network.until(a.query("load", "", { tags: { role: "^w.b$" } }).next());
  assert.equal(answer.value?.from, "b");
});

Deno.test("misusing a test network fails with an error that says what is wrong", async () => {
  const network = new TestNetwork();
  await network.start("a", "b");
  assert.throws(() => network.crash("x"), /^Error: There is no member x: start it first$/);
  assert.throws(() => network.cut(["a", "b"], ["b"]), /^Error: cut\(\) names the member b twice$/);
  assert.throws(() => network.cut("a" as unknown as string[]), /^TypeError: cut\(\) takes lists of names/);
  assert.throws(
    () => new TestNetwork({ sed: 1 } as { seed?: number }),
    /There is no option "sed"\. The options are seed$/,
  );
  await assert.rejects(network.start({} as { name: string }), /^TypeError: Each member of a test network/);
  assert.throws(() => network.lose(2), /between 0 and 1/);
  await assert.rejects(network.start("a"), /^Error: There is a member a already: use restart\(\)$/);
  await assert.rejects(network.start({ name: "c", tags: { text: "x".repeat(600) } }), /tags/);
  network.lose(1);
  await assert.rejects(network.start("d"), /^Error: d and the other members do not know each other after /);
  await assert.rejects(network.until(() => 1 + 1 === 3, 500), /condition .* 500 ms of virtual time$/);
});

Deno.test("a member with an invalid option does not keep its name", async () => {
  const network = new TestNetwork();
  await assert.rejects(network.start({ name: "a", encryptKey: "x" }), /encryptKey is not a key/);
  const [a] = await network.start("a", "b");
  assert.equal((await a.members()).length, 2);
});
