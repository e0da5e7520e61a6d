/** Encodes and decodes responses to `_serf_conflict`, the query that looks up a member's address by name. */
import type { NodeVersions } from "../../memberlist/state/node_state.ts";
import { message } from "../../wire/message.ts";
import type { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { bytes, int, map, nullable, record, text, uint16, uint8 } from "../../wire/record.ts";
import { SerfMessageType } from "../gossip/message_type.ts";

/** The member details returned by a `_serf_conflict` query. */
export interface ConflictMember {
  readonly name: string;
  /** The IP address. May be any length if the response is malformed. */
  readonly ip: Uint8Array;
  readonly port: number;
  readonly tags: ReadonlyMap<string, string>;
  /** A MemberStatus. May be any integer if the response is malformed. */
  readonly status: number;
  readonly versions: Readonly<NodeVersions>;
}

/** The codec for a conflict response. The response is nil if the responder does not know the requested member. */
const RESPONSE = message(
  SerfMessageType.conflictResponse,
  nullable(record({
    name: ["Name", text],
    ip: ["Addr", bytes],
    port: ["Port", uint16],
    tags: ["Tags", map(text)],
    status: ["Status", int],
    pMin: ["ProtocolMin", uint8],
    pMax: ["ProtocolMax", uint8],
    pCur: ["ProtocolCur", uint8],
    dMin: ["DelegateMin", uint8],
    dMax: ["DelegateMax", uint8],
    dCur: ["DelegateCur", uint8],
  })),
);

/** @param member null if this node has no member with the requested name. */
export function encodeConflictResponse(writer: MsgpackWriter, member: ConflictMember | null): void {
  if (member === null) return RESPONSE.encode(writer, null);
  const { name, ip, port, tags, status, versions } = member;
  RESPONSE.encode(writer, { name, ip, port, tags, status, ...versions });
}

/** @returns null if the responder does not know the member. @throws {WireError} if the message is malformed. */
export function decodeConflictResponse(bytes: Uint8Array, start: number, end: number): ConflictMember | null {
  const member = RESPONSE.decode(bytes, start, end);
  if (member === null) return null;
  const { name, ip, port, tags, status, ...versions } = member;
  return { name, ip, port, tags, status, versions };
}
