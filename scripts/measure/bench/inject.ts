/** Adds many fake members to an agent's list, with one push/pull over TCP. See protocol.md B. */
import { NO_BYTES } from "../../../lib/base/bytes.ts";
import type { Alive } from "../../../lib/memberlist/messages/messages.ts";
import {
  encodePushPullHeader,
  encodePushPullNode,
} from "../../../lib/memberlist/messages/push_pull_messages.ts";
import { encodeTags } from "../../../lib/serf/members/tags.ts";
import { MsgpackWriter } from "../../../lib/wire/msgpack_writer.ts";

/** The protocol versions of the fake members. HashiCorp's agents send the same versions. */
const VERSIONS = Uint8Array.of(1, 5, 2, 2, 5, 5);
const TAGS = encodeTags(new Map([["dc", "east"], ["role", "web"]]), 5);

/** A fake live member. Its address is 127.9.0.0 for index 0, 127.9.0.1 for index 1, and so on. */
export function memberAt(index: number, port: number, meta: Uint8Array = NO_BYTES): Alive {
  return {
    node: `member-${String(index).padStart(5, "0")}`,
    addr: Uint8Array.of(127, 9, index >> 8, index & 255),
    port,
    meta,
    incarnation: 1,
    vsn: VERSIONS,
  };
}

/** What differs from a new live member with two tags. */
export type MemberChanges = (
  index: number,
) => Partial<Pick<Alive, "meta" | "incarnation"> & { state: number }>;

/** Encodes a push/pull message with `count` fake live members. @param port the members' gossip port. */
export function encodeMembers(count: number, port: number, changesOf?: MemberChanges): Uint8Array {
  const writer = new MsgpackWriter(100 * count);
  encodePushPullHeader(writer, { join: false, nodes: count, userStateLen: 0 });
  for (let i = 0; i < count; i++) {
    const member = memberAt(i, port, TAGS);
    encodePushPullNode(writer, { ...member, name: member.node, state: 0, ...changesOf?.(i) });
  }
  return writer.view();
}

/**
 * Adds `count` fake members to the list of the agent at `host`, with one push/pull.
 *
 * @param port the gossip port of the fake members.
 * @returns the size of the agent's reply in bytes.
 */
export async function injectMembers(
  host: string,
  count: number,
  port: number,
  changesOf?: MemberChanges,
): Promise<number> {
  const message = encodeMembers(count, port, changesOf);
  const conn = await Deno.connect({ hostname: host, port: 7946 });
  const reading = readToEnd(conn);
  for (let offset = 0; offset < message.length;) offset += await conn.write(message.subarray(offset));
  const bytes = await reading;
  conn.close();
  return bytes;
}

async function readToEnd(conn: Deno.Conn): Promise<number> {
  const sink = new Uint8Array(65_536);
  let bytes = 0;
  for (let n = await conn.read(sink); n !== null; n = await conn.read(sink)) bytes += n;
  return bytes;
}
