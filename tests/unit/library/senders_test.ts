/** The sender and the size of messages. */
import { SerfError } from "../../../mod.ts";
import { deepEqual, match, ok, rejects } from "../../support/assert.ts";
import { testBoth, World } from "./world.ts";

testBoth("messages and queries name their sender, including a member's own messages", async (world) => {
  const a = await world.start("a");
  const b = await world.start("b or c");
  b.answer("who", ({ from }) => from);
  const events = await world.follow(b);
  await world.wait(a.emit("x").then(() => world.pass(500)).then(() => b.emit("y")));
  await world.pass(500);
  deepEqual(events.flatMap((event) => event.type === "user" ? [event.from] : []), ["a", "b or c"]);
  const answers = await world.wait(Array.fromAsync(a.query("who")));
  deepEqual(answers.map(({ text }) => text), ["a"]);
});

testBoth(
  "the message size limit can be raised to 9 KB, and the error for an oversized message names the option",
  async (world) => {
    const a = await world.start("a", { messageBytesMax: 9216 });
    const b = await world.start("b");
    const events = await world.follow(b);
    const text = "x".repeat(9170 - "big".length);
    await world.wait(a.emit("big", text));
    await world.pass(500);
    deepEqual(events.flatMap((event) => event.type === "user" ? [event.text] : []), [text]);
    for (const [sender, bytes] of [[b, 500], [b, 600], [a, 9216]] as const) {
      const error = await world.wait(sender.emit("big", new Uint8Array(bytes)).catch((error) => error));
      ok(error instanceof SerfError && error.code === "SERF_TOO_LARGE");
      match(error.message, world.kind === "Member" ? /"messageBytesMax"/ : /"user_event_size_limit"/);
      ok(world.kind === "Client" || error instanceof RangeError);
    }
  },
);

Deno.test("Member: messageBytesMax is rejected if it is out of range or not a whole number", async () => {
  for (const messageBytesMax of [0, -1, 9217, 600.5, NaN]) {
    await rejects(
      new World("Member").start("a", { messageBytesMax }),
      /messageBytesMax must be a whole number/,
    );
  }
});
