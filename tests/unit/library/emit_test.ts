/** When `emit` resolves, and what becomes of its message if the member ends. */
import { deepEqual, equal } from "../../support/assert.ts";
import { startMember } from "../../../lib/library/member.ts";
import { FakePlatform, inTime, pass, settle } from "../../support/fakes/platform.ts";

async function pair() {
  const platform = new FakePlatform();
  platform.isTimeVirtual = false;
  const a = await inTime(platform, startMember({ name: "a", bind: "10.0.0.1" }, platform));
  const b = await inTime(
    platform,
    startMember({ name: "b", bind: "10.0.0.2", join: ["10.0.0.1"] }, platform),
  );
  const events = b.events();
  const read = async (count: number) => {
    const texts: string[] = [];
    for await (const event of events) if (event.type === "user" && texts.push(event.text) === count) break;
    return texts;
  };
  return { platform, a, b, heard: (count: number) => inTime(platform, read(count)) };
}

Deno.test("Member: a message is delivered even if the member closes as soon as emit() resolves", async () => {
  const { platform, a, heard } = await pair();
  await inTime(
    platform,
    a.emit("clear", "first").then(() => a.emit("clear", "second")).then(() => a.close()),
  );
  deepEqual(await heard(2), ["first", "second"]);
});

Deno.test("Member: close() first sends the messages of pending emit() calls", async () => {
  const { platform, a, heard } = await pair();
  const texts = Array.from({ length: 500 }, (_, i) => `${i}`.padEnd(200));
  const calls = texts.map((text) => a.emit("clear", text));
  a.close();
  equal(await inTime(platform, Promise.all(calls).then(() => a.closed)), undefined);
  deepEqual(await heard(500), texts);
});

Deno.test("Member: a burst sent just before close() is delivered, even if its first receiver has just crashed", async () => {
  const { platform, a, b } = await pair();
  // The only other member gets the first message, and stays the first receiver.
  await inTime(platform, a.emit("first"));
  const c = await inTime(
    platform,
    startMember({ name: "c", bind: "10.0.0.3", join: ["10.0.0.1"] }, platform),
  );
  await pass(platform, 1_000);
  const events = Array.fromAsync(c.events());
  b.close();
  const calls = Array.from({ length: 600 }, () => a.emit("clear", new Uint8Array(400)));
  let isClosing = false;
  void Promise.all(calls).then(() => {
    a.close();
    isClosing = true;
  });
  // In longer steps, the next member would have the burst before the program continues.
  while (!isClosing) {
    platform.simClock.runFor(0.1);
    await settle();
  }
  await pass(platform, 3_000);
  c.close();
  equal((await events).filter(({ type }) => type === "user").length, 600);
});
