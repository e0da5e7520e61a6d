/** Answers requests from other members that want to fetch missing user events or compare logs. */
import { TimeShare } from "../../base/time_share.ts";
import type { SerfEngine } from "../engine.ts";
import { headOf } from "./spreader.ts";
import {
  BATCH_BYTES_MAX,
  type BatchedEvent,
  EVENT_FRAME_BYTES,
  EVENTS_MAX,
  HEAD_BYTES,
  HEADS_MAX,
  type LogMessage,
  WANTS_MAX,
} from "./log_messages.ts";
import type { LogStore } from "./log_store.ts";
import type { LoggedEvent, SenderLog } from "./sender_log.ts";

/**
 * The maximum fraction of time spent answering fetch requests. Over this limit, the node sends empty replies, and
 * requesters try another member.
 */
const TIME_SHARE = 0.25;
const BURST_MS = 50;

/** The part of a log that remains to be sent. */
interface Cursor {
  readonly events: readonly LoggedEvent[];
  index: number;
  readonly end: number;
}

export class FetchServer {
  readonly #engine: SerfEngine;
  readonly #store: LogStore;
  readonly #time: TimeShare;

  constructor(engine: SerfEngine, store: LogStore) {
    this.#engine = engine;
    this.#store = store;
    this.#time = new TimeShare(engine.clock, TIME_SHARE, BURST_MS);
  }

  /**
   * Builds a reply with the requested events. The reply also lists the highest event number in each requested log, and
   * in any other log that may be out of sync.
   */
  answer(request: LogMessage): Partial<LogMessage> {
    return this.#time.waitMs > 0 ? {} : this.#time.spend(() => this.#answer(request));
  }

  #answer({ wants, buckets, joinedAgeMs, joinedTime }: LogMessage): Partial<LogMessage> {
    const nowMs = this.#engine.clock.nowMs();
    const joined = { atMs: nowMs - joinedAgeMs, lTime: joinedTime };
    const logs = new Set(this.#store.differing(buckets, HEADS_MAX - WANTS_MAX));
    const starts = new Map<SenderLog, number>();
    const cursors: Cursor[] = [];
    for (const { log: id, from, to } of wants) {
      const log = this.#store.get(id);
      if (log === undefined) continue;
      logs.add(log);
      // A member that requests event 1 is reading this log for the first time. Leave out any events that were sent
      // before the member joined or before a cluster merge.
      if (from === 1) starts.set(log, Math.max(log.mergePoint, log.lastBefore(joined)));
      const index = log.indexOf(Math.max(from, (starts.get(log) ?? 0) + 1));
      const end = log.indexOf(to + 1);
      if (index < end) cursors.push({ events: log.events, index, end });
    }
    const heads = [...logs].map((log) => headOf(log, nowMs, log.lastBefore(joined)));
    return { heads, events: batchOf(cursors, BATCH_BYTES_MAX - HEAD_BYTES * heads.length, nowMs) };
  }
}

/** Fills a batch in Lamport time order, so that a member gets events in roughly the order they were sent. */
function batchOf(cursors: Cursor[], room: number, nowMs: number): BatchedEvent[] {
  const batch: BatchedEvent[] = [];
  const timeOf = ({ events, index }: Cursor) => events[index]!.lTime;
  while (cursors.length > 0 && batch.length < EVENTS_MAX) {
    const first = cursors.reduce((first, other) => timeOf(other) < timeOf(first) ? other : first);
    const { atMs, message } = first.events[first.index++]!;
    room -= EVENT_FRAME_BYTES + message.length;
    if (room < 0) break;
    batch.push({ ageMs: nowMs - atMs, message });
    if (first.index === first.end) cursors.splice(cursors.indexOf(first), 1);
  }
  return batch;
}
