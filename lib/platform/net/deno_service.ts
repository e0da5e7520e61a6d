/** Binds the sockets for a service, such as DNS, that uses the same port for UDP and TCP. */
import { Address } from "../../base/address.ts";
import { TransportCounters } from "../../base/transport_counters.ts";
import type { FaultHook } from "../faults.ts";
import { pause } from "../waiting.ts";
import { bindSockets } from "./bind_sockets.ts";
import { datagramSocket, type DenoDatagrams } from "./deno_datagrams.ts";
import { acceptStreams } from "./deno_stream.ts";
import { LossWatch } from "./loss_watch.ts";
import { QueuedConnection } from "./queued_connection.ts";
import type { ServiceSockets } from "./service_sockets.ts";
import { UdpSocket } from "./udp_socket.ts";

/**
 * How long a flood of requests can delay the timers and the other sockets. Streams yield sooner, so that their long
 * replies leave time for datagrams.
 */
const DATAGRAM_YIELD_MS = 30;
const STREAM_YIELD_MS = 10;

/** @throws {TransportError} `listen udp 127.0.0.1:8600: bind: address already in use`. No socket stays open. */
export function bindService(host: string, wantedPort: number, faults: FaultHook): ServiceSockets {
  const { listener, datagrams, reach, port } = bindSockets(host, wantedPort);
  const overdueYield = watchYields(DATAGRAM_YIELD_MS);
  const paced: DenoDatagrams = {
    receive: (buffer) => overdueYield()?.then(() => datagrams.receive(buffer)) ?? datagrams.receive(buffer),
    send: (bytes, to) => datagrams.send(bytes, to),
    close: () => datagrams.close(),
  };
  // `LossWatch` enlarges the receive buffer.
  const socket = datagramSocket(paced, faults, new LossWatch(datagrams));
  return {
    bound: Address.fromHost(host, port),
    listener: acceptStreams(listener, port, QueuedConnection.overTcp),
    datagrams: new UdpSocket(socket, reach, new TransportCounters()),
    overdueYield: watchYields(STREAM_YIELD_MS),
  };
}

/**
 * While a socket stays ready, Deno rarely checks timers and other sockets (every 2000 operations in Deno 2.4). A timer
 * of our own detects when they are being starved. It is armed only after a request.
 */
function watchYields(yieldMs: number): ServiceSockets["overdueYield"] {
  let yielded: Promise<void> | undefined;
  let dueMs = 0;
  return () => {
    if (yielded === undefined) {
      dueMs = performance.now() + yieldMs;
      yielded = pause(yieldMs).then(() => {
        yielded = undefined;
      });
    }
    return performance.now() > dueMs ? yielded : undefined;
  };
}
