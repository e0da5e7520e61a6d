/** Fakes for the tests of Serf's parts. */
import { Address } from "../../../lib/base/address.ts";
import type { BroadcastSink } from "../../../lib/memberlist/state/broadcast_queue.ts";
import { type LocalNode, NodeState, NodeStatus } from "../../../lib/memberlist/state/node_state.ts";
import type { MemberEvent } from "../../../lib/serf/members/member.ts";
import type { MemberRecord, MemberTable } from "../../../lib/serf/members/member_table.ts";

export { RecordingLogger } from "../recording_logger.ts";

/** A node as memberlist reports it. Tests can change the record. */
export function makeNode(
  name: string,
  host = "127.0.0.1",
  port = 7946,
  meta: Uint8Array = new Uint8Array(0),
): LocalNode {
  const versions = { pMin: 1, pMax: 5, pCur: 2, dMin: 2, dMax: 5, dCur: 5 };
  return new NodeState(name, Address.fromHost(host, port), NodeStatus.alive, 0, { meta, versions });
}

/** A node as memberlist reports it after its end. */
export function goneNode(name: string, status: typeof NodeStatus.dead | typeof NodeStatus.left): NodeState {
  const reason = status === NodeStatus.left ? { kind: "farewell" } : { kind: "unanswered", by: "me" };
  return Object.assign(makeNode(name), { status, reason });
}

/** A member whose fields always show its newest record. */
export function liveMember(table: MemberTable, name: string): MemberRecord {
  let record = table.get(name)!;
  return new Proxy(record, { get: (_, field) => Reflect.get(record = table.get(name) ?? record, field) });
}

/** Returns a text such as `"member-join a,b"` for each event. */
export function eventTexts(events: readonly MemberEvent[]): string[] {
  return events.map((event) => `${event.type} ${event.members.map((member) => member.name).join()}`);
}

/** A packet with room for `bytes`. */
export class FakeSink implements BroadcastSink {
  readonly messages: Uint8Array[] = [];
  #room: number;

  constructor(bytes = 1395) {
    this.#room = bytes;
  }

  reserve(messageBytes: number): boolean {
    if (messageBytes > this.#room) return false;
    this.#room -= messageBytes;
    return true;
  }

  add(message: Uint8Array): void {
    this.messages.push(message.slice());
  }
}

/** The bytes of ASCII text. */
export function ascii(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
