/** The sockets of a service under a flood. */
import { FaultHook } from "../../../../lib/platform/faults.ts";
import { bindService } from "../../../../lib/platform/net/deno_service.ts";
import { pause } from "../../../../lib/platform/waiting.ts";
import { ok } from "../../../support/assert.ts";

const PACKETS = 60;
const WORK_MS = 2;

Deno.test("bindService(): timers still fire while a backlog of datagrams is handled, and no datagram is lost", async () => {
  const { bound, listener, datagrams } = bindService("127.0.0.1", 0, new FaultHook());
  const client = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  for (let i = 0; i < PACKETS; i++) {
    await client.send(Uint8Array.of(i), { transport: "udp", hostname: bound.host, port: bound.port });
  }
  const all = Promise.withResolvers<void>();
  let handled = 0;
  let handledAtTimer: Promise<number> | undefined;
  datagrams.start({
    onPacket() {
      handledAtTimer ??= pause(1).then(() => handled);
      for (const endMs = performance.now() + WORK_MS; performance.now() < endMs;);
      if (++handled === PACKETS) all.resolve();
    },
  });
  await all.promise;
  for (const socket of [client, listener, datagrams]) socket.close();
  // The last timer of the service ends.
  await pause(50);
  // A slower machine handles even fewer datagrams in the same time.
  ok(await handledAtTimer! < PACKETS / 2, `${await handledAtTimer}`);
});
