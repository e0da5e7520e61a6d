/** Selects the members to exchange user events with, and sends event log messages to them. */
import { WireError } from "../../base/errors.ts";
import { isGone } from "../../memberlist/state/node_state.ts";
import { MessageType } from "../../memberlist/messages/message_type.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { SerfEngine } from "../engine.ts";
import { SerfMessageType } from "../gossip/message_type.ts";
import { MemberStatus } from "../members/member.ts";
import type { MemberRecord } from "../members/member_table.ts";
import { isWrittenBy } from "./log_id.ts";
import { createLogMessage, decodeLogMessage, encodeLogMessage, type LogMessage } from "./log_messages.ts";
import type { SenderLog } from "./sender_log.ts";
import type { Floor } from "./floor.ts";

// Only one message is encoded at a time, so all instances can share the writer.
const writer = new MsgpackWriter(2048);

export class Peers {
  /** The number of malformed replies received. */
  malformed = 0;
  readonly #engine: SerfEngine;
  readonly #floor: Floor;

  constructor(engine: SerfEngine, floor: Floor) {
    this.#engine = engine;
    this.#floor = floor;
  }

  /** Returns the named member, provided that it is alive, supports the event log and is not the local node. */
  get(name: string | undefined): MemberRecord | undefined {
    const { table, memberlist, localName } = this.#engine;
    if (name === undefined || name === localName || memberlist.liveNode(name) === undefined) return undefined;
    const member = table.get(name);
    return member?.isExtended ? member : undefined;
  }

  /**
   * Picks up to `count` live peers at random.
   * @param accept a filter. By default, only members that support the event log are picked.
   */
  sample(count: number, accept = (member: MemberRecord) => member.isExtended): MemberRecord[] {
    const { table, memberlist: { nodes }, localName, random } = this.#engine;
    const chosen: MemberRecord[] = [];
    // The node list is already shuffled regularly, so it is enough to start at a random index.
    const first = nodes.length > 0 ? random.below(nodes.length) : 0;
    for (let i = 0; i < nodes.length && chosen.length < count; i++) {
      const node = nodes[(first + i) % nodes.length]!;
      const member = isGone(node) || node.name === localName ? undefined : table.get(node.name);
      if (member?.status === MemberStatus.alive && accept(member)) chosen.push(member);
    }
    return chosen;
  }

  /** The name of the log's sender, or an empty string if the sender is not in the member list. */
  senderOf(log: SenderLog): string {
    if (log.sender !== undefined) return log.sender;
    const names = this.#engine.table.all.map(({ name }) => name).filter((name) => isWrittenBy(log.id, name));
    if (names.length === 0) return "";
    log.sender = names.slice(0, 3).join(" or ");
    return log.sender;
  }

  /**
   * Encodes a message for the member named `to`.
   * @returns the encoded message, starting with Serf's type byte. The bytes are valid until the next call.
   */
  encode(to: string, fields: Partial<LogMessage>): Uint8Array {
    encodeLogMessage(writer.reset(), this.#complete(to, fields));
    return writer.view();
  }

  sendDatagram(members: readonly MemberRecord[], fields: Partial<LogMessage>): void {
    const message = this.#complete("", fields);
    for (const { name, address } of members) {
      message.to = name;
      encodeLogMessage(writer.reset().byte(MessageType.user), message);
      this.#engine.memberlist.sendUser(address, writer.view(), false);
    }
  }

  /** Sends a request over TCP. @param done receives the reply, or undefined on failure. Not called after shutdown. */
  request(
    { name, address }: MemberRecord,
    fields: Partial<LogMessage>,
    done: (reply?: LogMessage) => void,
  ): void {
    this.#engine.memberlist.askUser(address, this.encode(name, fields), (reply) => {
      if (this.#engine.state !== "shutdown") done(reply === undefined ? undefined : this.#decode(reply));
    });
  }

  #complete(to: string, fields: Partial<LogMessage>): LogMessage & { to: string } {
    const { table: { size: members }, localName: from, eventClock } = this.#engine;
    const time = eventClock.time > 0n ? eventClock.time - 1n : 0n;
    return Object.assign(
      createLogMessage(),
      { from, to, cluster: this.#floor.cluster, members, time },
      fields,
    );
  }

  #decode(reply: Uint8Array): LogMessage | undefined {
    try {
      if (reply[0] === SerfMessageType.eventLog) return decodeLogMessage(reply, 1, reply.length);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
    }
    this.malformed++;
    return undefined;
  }
}
