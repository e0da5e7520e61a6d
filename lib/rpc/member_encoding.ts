/**
 * Encodes members for the RPC protocol. Each member's encoding is cached until its `revision` changes, because copying
 * bytes is ten times as fast as encoding.
 */
import { compareBytewise } from "../base/go_text.ts";
import { Slab } from "../base/slab.ts";
import { type ListedMember, MEMBER_STATUS_NAMES, type MemberEvent } from "../serf/members/member.ts";
import { MsgpackWriter } from "../wire/msgpack_writer.ts";

/**
 * The size of the shared buffers that hold encoded members. Keep this value low, because a single cached member
 * prevents the whole buffer from being freed.
 */
const CHUNK_BYTES = 1024;

interface KeptMember {
  revision: number;
  bytes: Uint8Array;
}

/** Encodes members and caches the results. The server uses one encoder for all clients. */
export class MemberEncoder {
  /** Cached encodings. Each entry is garbage-collected along with its member. */
  readonly #kept = new WeakMap<ListedMember, KeptMember>();
  readonly #scratch = new MsgpackWriter(256, "new");
  readonly #slab = new Slab(CHUNK_BYTES);

  /** Appends a reply body that lists the members: `{Members: [...]}`. */
  encodeList(writer: MsgpackWriter, members: readonly ListedMember[]): void {
    writer.mapHeader(1).string("Members").arrayHeader(members.length);
    for (let i = 0; i < members.length; i++) writer.raw(this.#encoded(members[i]!));
  }

  /** Encodes a member event for the `stream` command. @returns a new array. */
  encodeEvent(event: MemberEvent): Uint8Array {
    const writer = this.#scratch;
    writer.reset().mapHeader(2).string("Event").string(event.type).string("Members").arrayHeader(
      event.members.length,
    );
    // Bypass the cache: each event has its own copies of the members, so the entries would never be reused.
    for (const member of event.members) encodeMember(writer, member);
    return writer.copy();
  }

  #encoded(member: ListedMember): Uint8Array {
    const kept = this.#kept.get(member);
    if (kept !== undefined && kept.revision === member.revision) return kept.bytes;
    this.#scratch.reset();
    encodeMember(this.#scratch, member);
    const bytes = this.#slab.copy(this.#scratch.view());
    if (kept === undefined) this.#kept.set(member, { revision: member.revision, bytes });
    else {
      kept.revision = member.revision;
      kept.bytes = bytes;
    }
    return bytes;
  }
}

function encodeMember(writer: MsgpackWriter, member: ListedMember): void {
  const versions = member.versions;
  writer.mapHeader(11).string("Addr").bytes(member.ip);
  writer.string("DelegateCur").uint(versions.dCur);
  writer.string("DelegateMax").uint(versions.dMax);
  writer.string("DelegateMin").uint(versions.dMin);
  writer.string("Name").string(member.name);
  writer.string("Port").uint(member.port);
  writer.string("ProtocolCur").uint(versions.pCur);
  writer.string("ProtocolMax").uint(versions.pMax);
  writer.string("ProtocolMin").uint(versions.pMin);
  writer.string("Status").string(MEMBER_STATUS_NAMES[member.status]);
  const tags = member.tags;
  writer.string("Tags").mapHeader(tags.size);
  const keys = [...tags.keys()].sort(compareBytewise);
  for (const key of keys) writer.string(key).string(tags.get(key)!);
}
