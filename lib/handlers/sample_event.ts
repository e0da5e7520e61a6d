/** Creates sample events, so that `serf handlers test` can run a handler without a cluster. */
import { encodeText } from "../base/byte_text.ts";
import type { SerfEvent } from "../serf/events.ts";
import { MemberStatus } from "../serf/members/member.ts";
import { parseEventFilter } from "./event_filter.ts";
import type { TaggedNode } from "./script_input.ts";

/**
 * Creates an event for a test of handlers.
 * @param text `user:NAME`, `query:NAME` or a member event, such as `member-join`. A member event is about the local
 *   node.
 * @returns undefined if `text` does not name an event.
 */
export function sampleEvent(text: string, payload: string, self: TaggedNode): SerfEvent | undefined {
  const { kind, name } = parseEventFilter(text) ?? { kind: "*", name: "" };
  if (kind === "*") return undefined;
  if (kind !== "user" && kind !== "query") {
    const { name, tags } = self;
    const address = { ip: Uint8Array.of(127, 0, 0, 1), port: 7946 };
    const versions = { pMin: 1, pMax: 5, pCur: 2, dMin: 2, dMax: 5, dCur: 5 };
    const member = { name, tags, ...address, versions, status: MemberStatus.alive, revision: 0 };
    return { type: kind, members: [member] };
  }
  if (name === "") return undefined;
  const common = { lTime: 1n, name, payload: encodeText(payload) };
  if (kind === "user") return { ...common, type: kind, coalesce: false };
  return {
    ...common,
    type: kind,
    id: 1,
    sourceNode: self.name,
    deadlineMs: Infinity,
    respond() {},
    claim() {},
    release() {},
  };
}
