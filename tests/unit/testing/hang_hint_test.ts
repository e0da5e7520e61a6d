import { TestNetwork } from "../../../testing.ts";
import type { Member } from "../../../mod.ts";
import { deepEqual, equal, rejects } from "../../support/assert.ts";
import { nextTurn } from "../../lab/waiting.ts";

type Case = (member: Member, network: TestNetwork) => unknown;

const collect = async (stream: AsyncIterable<unknown>) => {
  for await (const _ of stream) { /* only waits */ }
};

/** By the name of the member, which the hint has. */
const HANGING: Readonly<Record<string, [method: string, Case]>> = {
  leave: ["leave", async (member) => await member.leave()],
  caught: ["setTags", async (member) => await member.setTags({ a: "b" }).catch(() => {})],
  query: ["query", (member) => collect(member.query("x"))],
  next: ["events", async (member) => {
    const events = member.events();
    await events.next();
    await events.next();
  }],
  tooShort: ["leave", async (member, network) => {
    const left = member.leave().then(() => {});
    await network.run(1);
    await left;
  }],
};

const QUIET: Readonly<Record<string, Case>> = {
  driven: (member, network) => network.until(member.leave()),
  drivenLater: async (member, network) => {
    const left = member.leave().then(() => {});
    await nextTurn();
    await network.until(left);
  },
  givenUp: (member, network) => rejects(network.until(member.leave(), 1), /not settled/),
  background: (member) => void member.leave().catch(() => {}),
  loop: (member) => void collect(member.events()),
  immediate: async (member) => await Promise.all([member.emit("x"), member.members()]),
  failed: (member) => rejects(member.emit("x", "y".repeat(1000))),
};

Deno.test("a test network prints a hint only for calls that hang because virtual time is not advancing", async () => {
  const start = async ([name, test]: [string, Case]) => {
    const network = new TestNetwork();
    const [member] = await network.start(name, "other");
    return () => test(member, network);
  };
  const quiet = await Promise.all(Object.entries(QUIET).map(start));
  const hanging = await Promise.all(Object.entries(HANGING).map(([name, [, test]]) => start([name, test])));
  const { error } = console;
  const lines: string[] = [];
  const printed = Promise.withResolvers<void>();
  console.error = (line) => lines.push(line) === hanging.length && printed.resolve();
  try {
    // Their hints would come first.
    await Promise.all(quiet.map((test) => test()));
    for (const test of hanging) test();
    await printed.promise;
  } finally {
    console.error = error;
  }
  const advice = "but virtual time stands still. Give the promise to network.until(), and await that";
  const expected = Object.entries(HANGING).map(([name, [method]]) =>
    `TestNetwork: ${method}() of the member ${name} waits, ${advice}`
  );
  deepEqual(lines.sort(), expected.sort());
});

Deno.test("watching a member for hanging calls does not change its properties or results", async () => {
  const [member] = await new TestNetwork().start("a");
  equal(Object.keys(member).includes("leave"), false);
  equal(member.members() instanceof Promise, true);
  equal((await member.members())[0]!.name, "a");
});
