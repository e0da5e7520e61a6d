/** Receives datagrams from Deno's UDP sockets. */
import type { FaultHook } from "../faults.ts";
import { timeoutAlarm } from "../alarms.ts";
import { pause } from "../waiting.ts";
import type { LossWatch } from "./loss_watch.ts";
import type { DatagramSocket } from "./sockets.ts";

/** The size of the receive buffer, which is larger than any datagram. One buffer receives all datagrams. */
const RECEIVE_BYTES = 64 * 1024;
/**
 * The number of failed receives in a row before a pause of {@linkcode RETRY_PAUSE_MS}. Without the pause, a broken
 * socket would cause a busy loop.
 */
const FAILURES_BEFORE_PAUSE = 8;
const RETRY_PAUSE_MS = 100;
/**
 * While packets are waiting, Deno delivers more than a hundred of them before it fires a timer or reads a TCP stream. On
 * an overloaded host, that takes seconds. So after every so many packets, the loop yields if this much time has passed.
 */
const TURN_PACKETS = 8;
const TURN_MS = 20;

export type DenoDatagrams = Pick<Deno.DatagramConn, "receive" | "send" | "close">;

/**
 * The UDP socket of the gossip transport or of a service.
 * @param faults receives the errors that the handler of a packet throws.
 * @param lossWatch is notified of each packet.
 */
export function datagramSocket(
  socket: DenoDatagrams,
  faults: FaultHook,
  lossWatch?: LossWatch,
): DatagramSocket {
  return {
    receive(onPacket, onFailed) {
      const onReceived: typeof onPacket = (bytes, from) => {
        lossWatch?.onPacket();
        onPacket(bytes, from);
      };
      void receivePackets(socket, RECEIVE_BYTES, onReceived, faults, onFailed);
    },
    send: (bytes, to) => socket.send(bytes, to),
    close() {
      lossWatch?.stop();
      socket.close();
    },
  };
}

/**
 * Receives packets until the socket is closed.
 * @param bytesMax the size of the receive buffer. `onPacket` gets a part of it, which is valid only during the call.
 * @param faults receives the errors that `onPacket` throws. They do not end the loop.
 */
export async function receivePackets(
  socket: DenoDatagrams,
  bytesMax: number,
  onPacket: (bytes: Uint8Array, from: Deno.NetAddr) => void,
  faults: FaultHook,
  onFailed: () => void = () => {},
): Promise<void> {
  const buffer = new Uint8Array(bytesMax);
  let turn = { packets: 0, startMs: performance.now() };
  for (let failures = 0;;) {
    if (++turn.packets % TURN_PACKETS === 0 && performance.now() - turn.startMs >= TURN_MS) {
      await new Promise<void>((resolve) => timeoutAlarm(resolve, 0));
      turn = { packets: 0, startMs: performance.now() };
    }
    let bytes: Uint8Array;
    let from: Deno.Addr;
    try {
      [bytes, from] = await socket.receive(buffer);
    } catch (error) {
      if (error instanceof Deno.errors.BadResource || error instanceof Deno.errors.Interrupted) return;
      onFailed();
      if (++failures % FAILURES_BEFORE_PAUSE === 0) await pause(RETRY_PAUSE_MS);
      continue;
    }
    failures = 0;
    try {
      onPacket(bytes, from as Deno.NetAddr);
    } catch (error) {
      faults.report(error);
    }
  }
}
