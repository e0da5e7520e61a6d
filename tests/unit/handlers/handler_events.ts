/** Creates events for the tests of event handlers. */
import { parseIp } from "../../../lib/base/address.ts";
import type { QueryEvent, UserEvent } from "../../../lib/serf/events.ts";
import {
  type ListedMember,
  type MemberEvent,
  type MemberEventType,
  MemberStatus,
} from "../../../lib/serf/members/member.ts";
import { encodeText } from "../../../lib/wire/text.ts";

export function member(name: string, ip = "10.0.0.1", tags: Record<string, string> = {}): ListedMember {
  return {
    name,
    ip: parseIp(ip)!,
    port: 7946,
    tags: new Map(Object.entries(tags)),
    status: MemberStatus.alive,
    versions: { pMin: 1, pMax: 5, pCur: 2, dMin: 2, dMax: 5, dCur: 5 },
    revision: 1,
  };
}

export function memberEvent(type: MemberEventType, ...members: ListedMember[]): MemberEvent {
  return { type, members };
}

export function userEvent(name: string, payload = "", lTime = 1): UserEvent {
  return { type: "user", lTime: BigInt(lTime), name, payload: encodeText(payload), coalesce: true };
}

/** @param respond called with the response. It can throw to refuse the response. */
export function queryEvent(name: string, respond: (payload: Uint8Array) => void = () => {}): QueryEvent {
  const payload = encodeText("ask");
  const event = { type: "query", lTime: 5n, id: 6, name, payload, sourceNode: "n", deadlineMs: 1e9 } as const;
  return { ...event, claim() {}, release() {}, respond };
}
