/** The codecs of all Serf messages. */
import { runToEnd } from "../../lib/base/sliced_work.ts";
import { type PushPullState, readPushPull } from "../../lib/serf/gossip/push_pull_messages.ts";

export * from "../../lib/serf/gossip/message_type.ts";
export * from "../../lib/serf/intents/intent_messages.ts";
export * from "../../lib/serf/events/event_messages.ts";
export * from "../../lib/serf/queries/query_messages.ts";
export * from "../../lib/serf/queries/relay_message.ts";
export * from "../../lib/serf/keys/key_messages.ts";
export * from "../../lib/serf/members/conflict_message.ts";
export * from "../../lib/serf/gossip/push_pull_messages.ts";

/** Like {@linkcode readPushPull}, but decodes the whole message in one step. */
export function decodePushPull(bytes: Uint8Array, start: number, end: number): PushPullState {
  return runToEnd(readPushPull(bytes, start, end, () => true));
}
