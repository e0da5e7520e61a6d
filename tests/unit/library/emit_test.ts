/** When `emit` resolves, and what becomes of its message if the member ends. */
import { deepEqual, equal } from "../../support/assert.ts";
import { startMember } from "../../../lib/library/member.ts";
import { FakePlatform, inTime } from "../agent/fake_platform.ts";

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
  return { platform, a, heard: (count: number) => inTime(platform, read(count)) };
}

Deno.test("Member: a message arrives if the member closes when emit() has resolved", async () => {
  const { platform, a, heard } = await pair();
  await inTime(
    platform,
    a.emit("clear", "first").then(() => a.emit("clear", "second")).then(() => a.close()),
  );
  deepEqual(await heard(2), ["first", "second"]);
});

Deno.test("Member: close() first passes on the messages of calls of emit() that wait", async () => {
  const { platform, a, heard } = await pair();
  const texts = Array.from({ length: 500 }, (_, i) => `${i}`.padEnd(200));
  const calls = texts.map((text) => a.emit("clear", text));
  a.close();
  equal(await inTime(platform, Promise.all(calls).then(() => a.closed)), undefined);
  deepEqual(await heard(500), texts);
});
