/** Implements the gossip transport's UDP socket using `node:dgram`. */
import { createSocket, type Socket } from "node:dgram";
import process from "node:process";
import { attempt } from "../../base/attempt.ts";
import type { FaultHook } from "../faults.ts";
import type { DatagramSocket } from "../net/sockets.ts";
import { socketAddress } from "./node_connection.ts";
import { systemError } from "./system_error.ts";

/** The desired receive buffer size, as in lib/platform/net/loss_watch.ts. Node.js does not report dropped packets. */
const BUFFER_BYTES = 2 * 1024 * 1024;

/** Binds a UDP socket. Rejects with the system's error. */
export function bindDatagrams(host: string, port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = createSocket({
      type: host.includes(":") ? "udp6" : "udp4",
      // All addresses are IP literals. The default function would delay each packet.
      lookup: (address, family, callback) => callback(null, address, Number(family)),
    });
    let isBound = false;
    // After the start, an error means that one packet could not be received.
    socket.on("error", (error) => {
      if (!isBound) socket.close();
      reject(systemError(error));
    });
    // Without `exclusive`, node:cluster workers would share one socket.
    socket.bind({ address: host, port, exclusive: true }, () => {
      isBound = true;
      // Skip this on Deno, which would allocate a buffer of this size for every packet, at 0.6 ms each.
      if (!("deno" in process.versions)) attempt(() => socket.setRecvBufferSize(BUFFER_BYTES));
      resolve(socket);
    });
  });
}

/** @param faults receives the errors that the handler of a packet throws. */
export function datagramSocket(socket: Socket, faults: FaultHook): DatagramSocket {
  return {
    receive(onPacket, onFailed) {
      socket.on("error", onFailed).on("message", ({ buffer, byteOffset, length }, { address, port }) => {
        // The core copies bytes with slice(), but on a Buffer, slice() returns a view instead of a copy.
        const bytes = new Uint8Array(buffer, byteOffset, length);
        try {
          onPacket(bytes, socketAddress(address, port));
        } catch (error) {
          faults.report(error);
        }
      });
    },
    send: (bytes, { hostname, port }) =>
      new Promise<void>((resolve, reject) => {
        socket.send(
          bytes,
          port,
          hostname,
          (error) => error === null ? resolve() : reject(systemError(error)),
        );
      }),
    close: () => socket.close(),
  };
}
