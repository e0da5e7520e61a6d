/** Relays a message to a node through other members, in case the direct path is down. See protocol.md D.6. */
import type { Address } from "../../base/address.ts";
import { sampleInto } from "../../base/sampling.ts";
import { MessageType } from "../../memberlist/messages/message_type.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { SerfEngine } from "../engine.ts";
import { MemberStatus } from "../members/member.ts";
import type { MemberRecord } from "../members/member_table.ts";
import { encodeRelay } from "./relay_message.ts";

/**
 * Only members that support this memberlist protocol version or later are used as relays. HashiCorp's agents follow the
 * same rule.
 */
const RELAY_PROTOCOL_MIN = 5;

const writer = new MsgpackWriter(1024);

/**
 * Wraps a message for relaying to node `destName` at the given address. Both the input and the output start with
 * memberlist's type byte.
 * @returns the wrapped message, which is valid only until the next call.
 */
export function wrapForRelay({ ip, port }: Address, destName: string, message: Uint8Array): Uint8Array {
  encodeRelay(writer.reset().byte(MessageType.user), { ip, port, destName, inner: message.subarray(1) });
  return writer.view();
}

/** Sends a message from {@linkcode wrapForRelay} to `count` random members. @param except a member to exclude. */
export function sendToRelays(engine: SerfEngine, wrapped: Uint8Array, count: number, except?: string): void {
  const { table, random, memberlist, localName } = engine;
  const canRelay = ({ name, status, versions }: MemberRecord) =>
    status === MemberStatus.alive && versions.pMax >= RELAY_PROTOCOL_MIN && name !== localName &&
    name !== except;
  const relays: MemberRecord[] = [];
  sampleInto([...table.all], count, random, canRelay, relays);
  for (const { address } of relays) memberlist.sendUser(address, wrapped);
}
