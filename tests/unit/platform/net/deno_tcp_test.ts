import { tcpListener } from "../../../../lib/platform/net/deno_tcp.ts";
import { deepEqual, equal } from "../../../support/assert.ts";

Deno.test("During a flood, the listener lets the event loop run before every 32nd connection, and drops none", async () => {
  let accepted = 0;
  const listener = tcpListener({ accept: () => Promise.resolve(++accepted) });
  const delayed: number[] = [];
  for (let number = 1; number <= 100; number++) {
    // This timer can fire only if `accept` waits for the event loop.
    const timer = setTimeout(() => delayed.push(number), 0);
    equal(await listener.accept(), number);
    clearTimeout(timer);
  }
  deepEqual(delayed, [32, 64, 96]);
});

Deno.test("A closed listener accepts nothing, even if it was closed during a pause", async () => {
  let isClosed = false;
  const listener = tcpListener({
    accept: () => isClosed ? Promise.reject(new Deno.errors.BadResource()) : Promise.resolve("connection"),
    close: () => isClosed = true,
  });
  for (let number = 1; number < 32; number++) await listener.accept();
  const paused = listener.accept();
  listener.close();
  equal(await paused, null);
});
