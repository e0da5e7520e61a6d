/** The sockets of a service that uses UDP and TCP on one port. */
import { Address } from "../../base/address.ts";
import { TransportCounters } from "../../base/transport_counters.ts";
import type { FaultHook } from "../faults.ts";
import { bindSockets } from "./bind_sockets.ts";
import { datagramSocket } from "./deno_datagrams.ts";
import { acceptStreams } from "./deno_stream.ts";
import { LossWatch } from "./loss_watch.ts";
import { QueuedConnection } from "./queued_connection.ts";
import type { ServiceSockets } from "./service_sockets.ts";
import { UdpSocket } from "./udp_socket.ts";

/** @throws {TransportError} `listen udp 127.0.0.1:8600: bind: address already in use`. No socket stays open. */
export function bindService(host: string, wantedPort: number, faults: FaultHook): ServiceSockets {
  const { listener, datagrams, reach, port } = bindSockets(host, wantedPort);
  // The watch enlarges the receive buffer.
  const socket = datagramSocket(datagrams, faults, new LossWatch(datagrams));
  return {
    bound: Address.fromHost(host, port),
    listener: acceptStreams(listener, port, QueuedConnection.overTcp),
    datagrams: new UdpSocket(socket, reach, new TransportCounters()),
  };
}
