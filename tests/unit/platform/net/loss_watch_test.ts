import { equal, ok } from "../../../support/assert.ts";
import { IPV6, needing, PROC } from "../../../support/capabilities.ts";
import { ReceiveBuffer } from "../../../../lib/platform/process/c_sockets.ts";
import { SystemClock } from "../../../../lib/platform/system_clock.ts";
import { DenoTransport } from "../../../../lib/platform/net/deno_transport.ts";
import { FaultHook } from "../../../../lib/platform/faults.ts";
import { LossWatch } from "../../../../lib/platform/net/loss_watch.ts";
import type { PacketLoss } from "../../../../lib/platform/platform.ts";
import { EchoSink, until } from "../fakes.ts";

const isLinux = Deno.build.os === "linux";

/** Sends `count` packets of `bytes` bytes, one directly after the other. */
async function burst(to: Deno.NetAddr, count: number, bytes: number): Promise<void> {
  const hostname = to.hostname.includes(":") ? "::1" : to.hostname;
  const sender = Deno.listenDatagram({ transport: "udp", hostname, port: 0 });
  const packet = new Uint8Array(bytes);
  for (let i = 0; i < count; i++) await sender.send(packet, { ...to, hostname });
  sender.close();
}

for (const host of ["127.0.0.1", "::1", "0.0.0.0"]) {
  Deno.test({
    ...needing(
      host === "::1" ? [PROC, IPV6] : [PROC],
      `DenoTransport: a thousand packets at once to ${host} all arrive, if net.core.rmem_max allows it`,
    ),
    fn: async () => {
      const settingBytes = Number(await Deno.readTextFile("/proc/sys/net/core/rmem_max"));
      // Linux's usual setting of 212 992 bytes has room for 512 packets, the usual buffer for 256.
      const count = settingBytes >= 2 << 20 ? 1000 : 500;
      const faults = new FaultHook();
      const sink = new EchoSink();
      const transport = new DenoTransport(host, 0, { tcpTimeoutMs: 1000 }, new SystemClock(faults), faults);
      const hostname = host === "0.0.0.0" ? "127.0.0.1" : host;
      // The transport reads nothing yet, as during a pause of the process.
      await burst({ transport: "udp", hostname, port: transport.bound.port }, count, 100);
      transport.start(sink);
      await until(() => sink.packets.length === count, `${count} packets`)
        .finally(() => transport.close());
    },
  });
}

Deno.test({
  name: "LossWatch reports once how many packets were lost, if the system keeps the buffer small",
  ignore: !isLinux,
  fn: async () => {
    const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
    const losses: PacketLoss[] = [];
    // No system allows a buffer of a gigabyte.
    const watch = new LossWatch(socket, (loss) => losses.push(loss), 1 << 30);
    const packets = (count: number) => {
      for (let i = 0; i < count; i++) watch.onPacket();
    };
    packets(256);
    equal(losses.length, 0);
    const buffer = ReceiveBuffer.of(socket)!;
    while (buffer.lostPackets === 0) await burst(socket.addr as Deno.NetAddr, 10, 60_000);
    const { lostPackets } = buffer;
    buffer.release();
    packets(255);
    equal(losses.length, 0);
    packets(1000);
    equal(losses.length, 1);
    equal(losses[0]!.lostPackets, lostPackets);
    ok(losses[0]!.bufferBytes < losses[0]!.wantedBytes);
    watch.stop();
    socket.close();
  },
});
