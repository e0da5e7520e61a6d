/**
 * Sends every packet of `tests/golden/acceptance.json` to the compiled agent. The agent replies as HashiCorp's agents
 * did: with an ack that has the right sequence number, or not at all.
 */
import { deepEqual } from "../support/assert.ts";
import { MessageType } from "../../lib/memberlist/messages/message_type.ts";
import { withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { createPing, encodePing } from "../../lib/memberlist/messages/probe_messages.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";

interface AcceptanceCase {
  readonly name: string;
  readonly hex: string;
  readonly result: Record<string, string>;
}

const FILE = new URL("../golden/acceptance.json", import.meta.url);
/** No case has a sequence number near this one. */
const LATER_SEQUENCE = 1_234_000;

/** Decodes hex. A final `...(N bytes)` repeats the last byte until there are N bytes. */
function fromHex(hex: string): Uint8Array {
  const [digits, total] = hex.split("...");
  const bytes = digits!.match(/../g)!.map((byte) => parseInt(byte, 16));
  const length = Number(total?.match(/[0-9]+/)?.[0] ?? bytes.length);
  const packet = new Uint8Array(length).fill(bytes.at(-1)!);
  packet.set(bytes);
  return packet;
}

/** The sequence number of the ack in a plain packet: the value after `a5 "SeqNo"`. */
function ackSequence(packet: Uint8Array): number | undefined {
  for (let i = 1; i + 6 < packet.length; i++) {
    if (packet[i] !== 0xa5 || new TextDecoder().decode(packet.subarray(i + 1, i + 6)) !== "SeqNo") continue;
    const view = new DataView(packet.buffer, packet.byteOffset + i + 6);
    const head = view.getUint8(0);
    if (head < 0x80) return head;
    return head === 0xcc ? view.getUint8(1) : head === 0xcd ? view.getUint16(1) : view.getUint32(1);
  }
  return undefined;
}

/**
 * Sends a packet, and then a ping with the sequence number `later`. The agent handles packets in their order.
 * @returns the sequence numbers of the replies before the ack of that ping.
 */
async function acksOf(
  socket: Deno.DatagramConn,
  packet: Uint8Array,
  later: number,
): Promise<(number | undefined)[]> {
  const writer = new MsgpackWriter(64);
  const acks: (number | undefined)[] = [];
  encodePing(writer, { ...createPing(), seqNo: later, node: "peerA" });
  for (const each of [packet, writer.view()]) {
    await socket.send(each, { transport: "udp", hostname: "127.0.0.71", port: 21700 });
  }
  for (;;) {
    const [reply] = await socket.receive();
    // The agent also pings the unknown sender of a ping, which is no answer.
    if (reply[0] === MessageType.ping) continue;
    if (ackSequence(reply) === later) return acks;
    acks.push(ackSequence(reply));
  }
}

testOurs(
  "e2e: the agent answers every case of acceptance.json like HashiCorp's agents",
  (ours) =>
    withAgents(async (start) => {
      const { cases } = JSON.parse(await Deno.readTextFile(FILE)) as { cases: AcceptanceCase[] };
      await start({
        binary: ours,
        name: "peerA",
        host: "127.0.0.71",
        args: ["-bind=127.0.0.71:21700", "-disable-compression"],
      });
      const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.72", port: 21710 });
      const wrong: string[] = [];
      try {
        for (const [index, { name, hex, result }] of cases.entries()) {
          const expected = result["0.9.4"]!;
          const acks = await acksOf(socket, fromHex(hex), LATER_SEQUENCE + index);
          const got = acks.map((sequence) => `ACK seq=${sequence}`).at(-1) ?? "NO REPLY";
          if (got !== expected) wrong.push(`${name}: expected ${expected}, got ${got}`);
        }
      } finally {
        socket.close();
      }
      deepEqual(wrong, []);
    }),
);
