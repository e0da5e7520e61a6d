import { deepEqual, equal, rejects } from "../../../support/assert.ts";
import { needing } from "../../../support/capabilities.ts";
import { LOOPBACK_INTERFACE, LOOPBACK_MULTICAST } from "../../../support/loopback.ts";
import { openMulticast } from "../../../../lib/platform/net/deno_multicast.ts";
import { FaultHook } from "../../../../lib/platform/faults.ts";

/** The loopback interface, so that no packet leaves this machine. */
const HERE = { interfaceName: LOOPBACK_INTERFACE, groups: ["224.0.0.251"] };

const listenerOf = (onPacket) => ({ onPacket, onSkipped: () => {} });

/** A port that is free at the moment. */
function freePort(): number {
  const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  const { port } = socket.addr as Deno.NetAddr;
  socket.close();
  return port;
}

Deno.test(
  needing([LOOPBACK_MULTICAST], "openMulticast() sends a query to all listeners, and receives their answers"),
  async () => {
    const options = { ...HERE, port: freePort() };
    const heard: number[] = [];
    const open = (own: number) =>
      openMulticast(
        options,
        listenerOf((packet, reply) => {
          heard.push(packet[0]!);
          reply(new Uint8Array([packet[0]! + own]));
        }),
        new FaultHook(),
      );
    const links = [await open(10), await open(20)];
    try {
      const answers: number[] = [];
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      const end = links[0]!.query(new Uint8Array([1]), (packet) => {
        answers.push(packet[0]!);
        if (answers.length === 2) resolve();
      }, reject);
      await promise;
      end();
      deepEqual([heard, answers.sort()], [[1, 1], [11, 21]]);
    } finally {
      for (const link of links) link.close();
    }
  },
);

Deno.test(
  needing([LOOPBACK_MULTICAST], "openMulticast() reports an error of a listener, and continues"),
  async () => {
    const options = { ...HERE, port: freePort() };
    const faults = new FaultHook();
    const faulty: unknown[] = [];
    faults.listen((error) => faulty.push(error));
    const link = await openMulticast(
      options,
      listenerOf((packet, reply) => {
        if (packet[0] === 1) throw new Error("a bug");
        reply(packet);
      }),
      faults,
    );
    try {
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      const ends = [1, 2].map((number) => link.query(new Uint8Array([number]), () => resolve(), reject));
      await promise;
      for (const end of ends) end();
      equal(faulty.length, 1);
    } finally {
      link.close();
      link.close();
    }
  },
);

Deno.test("openMulticast() throws when no group can be joined", async () => {
  const open = (interfaceName: string, groups: string[]) =>
    openMulticast({ interfaceName, port: freePort(), groups }, listenerOf(() => {}), new FaultHook());
  const message = "No multicast listeners could be started";
  await rejects(open("no-such-interface", ["224.0.0.251", "ff02::fb"]), { message });
  await rejects(open(LOOPBACK_INTERFACE, []), { message });
});
