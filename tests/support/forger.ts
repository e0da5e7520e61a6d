/** Sends gossip about members that do not exist, from a host that is not a member. */
import { encodeAccusation, encodeAlive } from "../../lib/memberlist/messages/state_messages.ts";
import { MessageType } from "../../lib/memberlist/messages/message_type.ts";
import { encodeUserEvent } from "../../lib/serf/events/event_messages.ts";
import { encodeTags } from "../../lib/serf/members/tags.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";
import { sleep } from "../lab/agents.ts";

/** Number of packets between two pauses. The kernel drops packets that the agent does not read in time. */
const BURST = 20;
const PAUSE_MS = 5;

/** Sends forged messages to one agent. Forged members need loopback addresses, because the agent connects to them. */
export class Forger {
  readonly #socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  readonly #writer = new MsgpackWriter(2_048);
  readonly #host: string;
  #count = 0;

  /** @param host the agent's address without the port, which is 7946. */
  constructor(host: string) {
    this.#host = host;
  }

  /** Tells the agent that the member `node` is alive. @param ip the member's address in 127.0.0.0/8, as 4 bytes. */
  alive(node: string, tags: ReadonlyMap<string, string>, ip: Uint8Array, incarnation = 1): Promise<void> {
    const vsn = Uint8Array.of(1, 5, 2, 2, 5, 5);
    const alive = { incarnation, node, addr: ip, port: 7946, meta: encodeTags(tags, 5), vsn };
    return this.#send((writer) => encodeAlive(writer, alive));
  }

  dead(node: string, from: string, incarnation = 1): Promise<void> {
    const accusation = { incarnation, node, from, refused: false };
    return this.#send((writer) => encodeAccusation(writer, MessageType.dead, accusation));
  }

  event(lTime: number, name: string, payload: Uint8Array): Promise<void> {
    return this.#send((writer) => {
      encodeUserEvent(writer.byte(MessageType.user), {
        lTime: BigInt(lTime),
        name,
        payload,
        coalesce: false,
      });
    });
  }

  close(): void {
    this.#socket.close();
  }

  async #send(encode: (writer: MsgpackWriter) => void): Promise<void> {
    this.#writer.reset();
    encode(this.#writer);
    await this.#socket.send(this.#writer.view(), { transport: "udp", hostname: this.#host, port: 7946 });
    if (++this.#count % BURST === 0) await sleep(PAUSE_MS);
  }
}
