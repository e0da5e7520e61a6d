/**
 * Lets a layer above Serf exchange requests with other members, and compare a state with them by a digest in acks. Serf
 * does not know what either means. See protocol.md D.15.
 */
import { concatBytes, readU32, writeU32 } from "../base/bytes.ts";
import type { SerfEngine } from "./engine.ts";
import { SerfMessageType } from "./gossip/message_type.ts";
import type { MemberRecord } from "./members/member_table.ts";
import type { AckTrailer } from "./members/ping_coordinates.ts";
import { ExtensionLevel, extensionLevelOf } from "./members/tags.ts";

const TYPE = Uint8Array.of(SerfMessageType.extension);
const DIGEST_BYTES = 4;

/** True if the member accepts these requests. Others would log an error. */
export function hasExtension({ meta }: Pick<MemberRecord, "meta">): boolean {
  return extensionLevelOf(meta) >= ExtensionLevel.services;
}

export class Extension implements AckTrailer {
  /** An unsigned integer of 32 bits. Acks leave out 0. */
  digest = 0;
  /** Called for each ack of a member that has the extension. */
  onDigest: (member: string, digest: number) => void = () => {};
  /** @param request hostile, and valid only during the call. @returns the reply; null for none. */
  onRequest: (request: Uint8Array) => Uint8Array | null = () => null;
  readonly #engine: SerfEngine;
  readonly #before: AckTrailer;
  readonly #beforeBytes: number;

  /** @param before what precedes the digest in an ack, and `beforeBytes` its length. */
  constructor(engine: SerfEngine, before: AckTrailer, beforeBytes: number) {
    this.#engine = engine;
    this.#before = before;
    this.#beforeBytes = beforeBytes;
  }

  /**
   * Sends a request of at most 60 KiB over TCP.
   * @param done gets the reply, which is valid only during the call, or undefined. Not called after a shutdown.
   */
  ask({ address }: MemberRecord, request: Uint8Array, done: (reply?: Uint8Array) => void): void {
    this.#engine.memberlist.askUser(address, concatBytes([TYPE, request]), (reply) => {
      done(reply?.[0] === SerfMessageType.extension ? reply.subarray(1) : undefined);
    });
  }

  /** @param message with Serf's type byte, like the result. */
  answer(message: Uint8Array): Uint8Array | null {
    const reply = this.onRequest(message.subarray(1));
    return reply && concatBytes([TYPE, reply]);
  }

  summary(): Uint8Array {
    const before = this.#before.summary();
    if (this.digest === 0 || before.length === 0) return before;
    const bytes = new Uint8Array(before.length + DIGEST_BYTES);
    bytes.set(before);
    writeU32(bytes, before.length, this.digest);
    return bytes;
  }

  onSummary(node: string, bytes: Uint8Array): void {
    const at = this.#beforeBytes;
    const member = this.#engine.table.get(node);
    this.#before.onSummary(node, bytes.length > at ? bytes.subarray(0, at) : bytes);
    if (member === undefined || bytes.length < at || !hasExtension(member)) return;
    this.onDigest(node, bytes.length < at + DIGEST_BYTES ? 0 : readU32(bytes, at));
  }
}
