/** Sends many pings to an agent, to measure the cost of a ping and its ack. */
import { randomBytes } from "node:crypto";
import { NO_BYTES } from "../../../lib/base/bytes.ts";
import * as messages from "../../../lib/memberlist/messages/probe_messages.ts";
import { MsgpackWriter } from "../../../lib/wire/msgpack_writer.ts";
import { CIPHER_NONCE_BYTES, CIPHER_OVERHEAD_BYTES, sealInto } from "../../../lib/wire/packet_cipher.ts";

const WINDOW = 64;

export const KEY: Uint8Array = new Uint8Array(32).map((_, i) => i);
export const KEY_FLAG = `-encrypt=${btoa(String.fromCharCode(...KEY))}`;

const writer = new MsgpackWriter(64);

/**
 * Encodes a ping to the member `node`. The ping has no address for the ack, so the agent sends the ack to the sender of
 * the datagram. See protocol.md A.3.
 */
export function pingBytes(node: string, seqNo: number): Uint8Array {
  messages.encodePing(writer.reset(), { ...messages.createPing(), node, seqNo });
  return writer.copy();
}

/** Like {@linkcode pingBytes}, but encrypted. */
export function sealedPing(node: string, seqNo: number, key: Uint8Array): Uint8Array {
  const ping = pingBytes(node, seqNo);
  const sealed = new Uint8Array(ping.length + CIPHER_OVERHEAD_BYTES);
  sealInto(sealed, 0, key, randomBytes(CIPHER_NONCE_BYTES), ping, NO_BYTES);
  return sealed;
}

/**
 * Sends `count` pings to `host:7946`. At most {@linkcode WINDOW} of them are unanswered at any time.
 * @returns the number of acks. It is lower than `count` when packets were lost.
 */
export async function floodPings(
  host: string,
  name: string,
  count: number,
  key?: Uint8Array,
): Promise<number> {
  const pings = Array.from(
    { length: WINDOW },
    (_, i) => key === undefined ? pingBytes(name, i + 1) : sealedPing(name, i + 1, key),
  );
  return await floodPackets(host, pings, count);
}

/**
 * Sends `count` packets to `host:7946`. If the list `packets` is shorter, it is sent repeatedly.
 * @param packets each packet contains one ping, so that the agent sends one answer to it.
 * @returns the number of answers.
 */
export async function floodPackets(
  host: string,
  packets: readonly Uint8Array[],
  count: number,
): Promise<number> {
  const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  const to: Deno.NetAddr = { transport: "udp", hostname: host, port: 7946 };
  const buffer = new Uint8Array(65_536);
  let sent = 0;
  let received = 0;
  for (; sent < Math.min(WINDOW, count); sent++) await socket.send(packets[sent % packets.length]!, to);
  const watchdog = setTimeout(() => socket.close(), 60_000);
  try {
    while (received < count) {
      await socket.receive(buffer);
      received++;
      if (sent < count) void socket.send(packets[sent++ % packets.length]!, to);
    }
  } catch {
    // The watchdog closed the socket because packets were lost.
  }
  clearTimeout(watchdog);
  if (received === count) socket.close();
  return received;
}
