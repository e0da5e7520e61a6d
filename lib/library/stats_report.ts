/** Builds the result of `stats()` for both members and clients. */
import type { Answers } from "./answers.ts";
import type { Calls } from "./calls.ts";
import type { MemberInfo } from "./cluster.ts";
import type { EventStreams } from "./event_streams.ts";
import type { Alone, Stats } from "./stats.ts";

/** The components that count what the application sends and receives. */
interface Traffic {
  readonly calls: Calls;
  readonly answers: Answers;
  readonly streams: EventStreams;
  readonly messagesSent: number;
}

/** Clues that may explain why a member has no live peers. */
export interface Hints {
  /** The error from the last join attempt, if it failed. */
  readonly joinFault?: string | undefined;
  /** True if incoming data could not be decrypted. */
  readonly hasMetOtherKey?: boolean;
  /** True if incoming data had the wrong cluster label. */
  readonly hasMetOtherLabel?: boolean;
}

/**
 * Builds the result of `stats()`.
 * @param serf the `serf` section of an agent's statistics.
 */
export function statsOf(
  name: string,
  serf: Readonly<Record<string, string>>,
  list: readonly Pick<MemberInfo, "name" | "status">[],
  hints: Hints,
  { calls, answers, streams, messagesSent }: Traffic,
): Stats {
  const members = { alive: 0, leaving: 0, left: 0, failed: 0 };
  for (const { status } of list) members[status]++;
  const numberOf = (key: string) => Number(serf[key]) || 0;
  return {
    name,
    members,
    ...isAlone(name, list) && { alone: whyAlone(list.filter((member) => member.name !== name), hints) },
    healthScore: numberOf("health_score"),
    encrypted: serf["encrypted"] === "true",
    gossipQueue: numberOf("event_queue") + numberOf("query_queue"),
    callsRunning: calls.queue.running,
    callsWaiting: calls.queue.waiting,
    counters: { messagesSent, ...streams.counts, ...calls.counts, ...answers.counts },
  };
}

export function isAlone(name: string, list: readonly Pick<MemberInfo, "name" | "status">[]): boolean {
  return !list.some((member) => member.name !== name && member.status === "alive");
}

/**
 * Explains why this member has no peers. If several explanations apply, the strongest evidence wins:
 * 1. A join was rejected.
 * 2. The peers failed or left.
 * 3. Packets arrived with the wrong key or label. This is weak evidence, because the packets may have arrived long ago.
 */
function whyAlone(others: readonly Pick<MemberInfo, "status">[], hints: Hints): Alone {
  const { joinFault = "", hasMetOtherKey, hasMetOtherLabel } = hints;
  const alone = (reason: Alone["reason"], text: string) => ({
    reason,
    text: joinFault === "" ? text : `${text}: ${joinFault}`,
  });
  // Look for an encryption error. The pattern skips the address, because a hostname could also contain "encrypt".
  if (/Failed to join \S+: [^;]*(?:en|de)crypt/i.test(joinFault)) {
    return alone("key", "The other side has another key, or only one side has one");
  }
  if (/: EOF\b/.test(joinFault)) return alone("rejected", "The other side rejected the join");
  if (others.some(({ status }) => status === "failed")) {
    return alone("failed", "No other member is responding");
  }
  if (others.length > 0) return alone("left", "The other members have left");
  if (hasMetOtherKey) {
    return alone("key", "A host sent data that none of this member's keys can decrypt");
  }
  if (hasMetOtherLabel) return alone("label", "A host sent data with a different label");
  if (joinFault !== "") return alone("unreachable", "None of the join addresses is responding");
  return alone("no-contact", "No other member is known yet");
}
