/** Converts an agent's RPC event records to library events. Fields of the wrong type are treated as missing. */
import { NO_BYTES } from "../base/bytes.ts";
import type { EventRecord } from "../rpc/rpc_client.ts";
import type { RpcValue } from "../rpc/rpc_value.ts";
import type { MemberChange, MemberInfo, Question, UserMessage } from "./cluster.ts";
import { memberInfo, question } from "./member_events.ts";

const CHANGES: readonly string[] = [
  "member-join",
  "member-update",
  "member-leave",
  "member-failed",
  "member-reap",
];
/** The filter for the `stream` RPC command. It selects the events that `events()` yields. */
export const EVENT_FILTER = [...CHANGES, "user"].join(",");

/** Converts an RPC event record to library events. A record that lists several members yields one event per member. */
export function eventsOf(record: EventRecord): (MemberChange | UserMessage)[] {
  const type = textOf(record.get("Event"));
  if (type === "user") return [{ type, ...questionOf(record) }];
  const members = record.get("Members");
  if (!CHANGES.includes(type) || !Array.isArray(members)) return [];
  return members.filter((member) => member instanceof Map)
    .map((member) => ({ type: type as MemberChange["type"], member: memberOf(member) }));
}

export function questionOf(record: EventRecord): Question {
  const name = textOf(record.get("Name"));
  const payload = record.get("Payload");
  return question(
    { name, payload: payload instanceof Uint8Array ? payload : null },
    textOf(record.get("From")),
  );
}

export function textOf(value: RpcValue | undefined): string {
  return typeof value === "string" ? value : "";
}

function memberOf(member: EventRecord): MemberInfo {
  const ip = member.get("Addr");
  const port = member.get("Port");
  const tags = member.get("Tags");
  const facts = {
    name: textOf(member.get("Name")),
    ip: ip instanceof Uint8Array ? ip : NO_BYTES,
    port: typeof port === "number" ? port : 0,
    tags: tags instanceof Map ? Array.from(tags, ([key, value]) => [key, textOf(value)] as const) : [],
  };
  return memberInfo(facts, textOf(member.get("Status")));
}
