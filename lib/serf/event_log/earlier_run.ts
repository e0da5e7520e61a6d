/**
 * Restores the event log after a restart. The state comes from the snapshot and from the position file, which records
 * the events already delivered. The node either resumes where it left off or starts over as a new member:
 *
 * ```
 * snapshot                   position file                  result
 * shows that the node left   in any state                   start over (1)
 * shows no leave             intact                         resume
 * contains events            missing or outdated            resume (2)
 * contains no events         missing or from another node   start over
 * copied from a disk image   from another node              start over
 * ```
 * The files also determine the cutoff for old events, which is tracked in both real time and Lamport time (see
 * floor.ts). In case (1), the cutoff is no earlier than the saved Lamport time. In case (2), an event counts as old if
 * it was sent before startup and its Lamport time is no later than the snapshot's.
 */
import { setNewest } from "../../base/newest_entries.ts";
import { LogLevel, type Storage } from "../../base/ports.ts";
import { decodeText } from "../../wire/text.ts";
import type { SerfEngine } from "../engine.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import type { SnapshotEnd } from "../snapshot/recovery.ts";
import { COPIES_MAX } from "./delivery.ts";
import type { LogParts } from "./log_parts.ts";
import { parsePositions, type PositionLine } from "./position_lines.ts";

export interface EarlierRun {
  /** The records that the agent saved in the position file. If the file was rejected, see `discarded` instead. */
  readonly records: readonly unknown[];
  readonly discarded: readonly unknown[];
  /** Add this offset to a monotonic clock reading to convert it to a timestamp for the position file. */
  readonly offsetMs: number;
}

export function continueEarlierRun(
  engine: SerfEngine,
  parts: LogParts,
  snapshot: SnapshotEnd,
  storage: Storage | undefined,
): EarlierRun {
  const { clock } = engine;
  const { floor } = parts;
  const bytes = storage?.read();
  const all = bytes ? parsePositions(decodeText(bytes, 0, bytes.length)) : [];
  const lines = belongsTo(all, snapshot, engine.localName) ? all : [];
  if (lines.length === 0 && snapshot.ending !== "none" && bytes?.length) {
    const text = `${
      storage!.path
    } is damaged or older than the snapshot. Resuming user events from the snapshot`;
    engine.logger.log(LogLevel.info, `serf: ${text}`);
  }
  const savedMs = lines.at(-1)?.atMs ?? 0;
  const offsetMs = Math.max(clock.wallMs(), savedMs) - clock.nowMs();
  floor.start(lines.length > 0 ? timeOf(lines) : snapshot.eventTime);
  restoreNewest(parts, lines);
  const { joined, joinedByMs = savedMs } = lines[0] ?? {};
  const nowMs = clock.nowMs();
  if (snapshot.ending !== "left" && joined !== undefined) {
    const atMs = nowMs - Math.max(0, savedMs - joinedByMs);
    const hasGoneBack = Math.round(clock.wallMs()) < savedMs;
    const earliestMs = hasGoneBack ? -Infinity : Math.min(atMs, joined[1] - offsetMs);
    floor.resume(joined[0], { atMs, earliestMs, lTime: BigInt(joined[2]) });
    restoreLogs(parts, lines, offsetMs, nowMs);
  } else if (snapshot.ending === "stopped" && lines.length === 0 && snapshot.eventTime > 0n) floor.resume();
  const recordsOf = (lines: PositionLine[]) => lines.flatMap(({ records = [] }) => records);
  return { records: recordsOf(lines), discarded: lines === all ? [] : recordsOf(all), offsetMs };
}

/**
 * True if the position file matches the snapshot. If the snapshot shows no previous run on this host, the position file
 * may have been copied from another host as part of a disk image. In that case, the node name must match too.
 */
function belongsTo(
  lines: readonly PositionLine[],
  { ending, eventTime }: SnapshotEnd,
  name: string,
): boolean {
  if (lines.length === 0 || BigInt(lines.at(-1)!.clock) < eventTime) return false;
  return ending !== "none" || (lines[0]!.node ?? name) === name;
}

/**
 * Returns the highest Lamport time in the position file, which is normally in the `clock` field. In old files, which
 * have no `node` field, the `joined` field may hold a higher time.
 */
function timeOf(lines: readonly PositionLine[]): LamportTime {
  const { node, joined } = lines[0]!;
  const clock = BigInt(lines.at(-1)!.clock);
  const floor = BigInt(joined?.[2] ?? 0);
  return node === undefined && floor > clock ? floor : clock;
}

function restoreNewest({ newest }: LogParts, lines: readonly PositionLine[]): void {
  for (const { floor, names = [] } of lines) {
    if (floor !== undefined) newest.onSkipped(floor);
    for (const [key, log, number, stamp] of names) {
      newest.onHeard(key, stamp);
      newest.onDelivered(key, { log, number, stamp });
    }
  }
}

function restoreLogs(
  { store, delivery }: LogParts,
  lines: PositionLine[],
  offsetMs: number,
  nowMs: number,
): void {
  for (const { logs = [], reported = [], firsts = [], copies = [] } of lines) {
    const reportedOf = new Map(reported);
    const firstOf = new Map(firsts);
    for (const [id, atMs, lTime, mergePoint, done] of logs) {
      const last = { atMs: Math.min(nowMs, atMs - offsetMs), lTime: BigInt(lTime) };
      const log = Object.assign(store.open(id, last), { last, mergePoint });
      log.restore(done, reportedOf.get(id) ?? 0, nowMs);
      // Restore the sequence number at which this node started accepting events. Earlier events may have been sent
      // before this node joined, so they must still be checked against the join time.
      log.first = Math.min(log.first, (firstOf.get(id) ?? done[0]) || Infinity);
      store.update(log, nowMs);
    }
    for (const [key, waits] of copies) {
      if (waits) setNewest(delivery.copies, key, true, COPIES_MAX);
      else delivery.copies.delete(key);
    }
  }
}
