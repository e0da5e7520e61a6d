/** A simulated machine: its files, its clock and its version, and what these mean for its membership at a start. */
import { NO_BYTES } from "../../../lib/base/bytes.ts";
import type { Random } from "../../../lib/base/ports.ts";
import { parsePositions, type PositionLine } from "../../../lib/serf/event_log/position_lines.ts";
import { replaySnapshot } from "../../../lib/serf/snapshot/snapshot_lines.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import type { Ledger } from "./ledger.ts";
import { Life, Membership } from "./membership.ts";

export const DAMAGES = [
  "rebuild",
  "no snapshot",
  "short snapshot",
  "no positions",
  "short positions",
] as const;
export type Damage = typeof DAMAGES[number];

/** The age of an event is known only this exactly, unless its sender tells it. */
const RELAYED_MS = 60_000;

export class Host {
  readonly snapshot = new SimDisk();
  readonly positions = new SimDisk();
  /** How far its wall clock is ahead. */
  skewMs = 0;
  wasSkewed = false;
  /** True if its next process follows the rules of HashiCorp's agents. */
  isStandard = false;
  wasRolledBack = false;
  rejoinsAfterLeave = false;
  /** The last number of a cluster that it has had. */
  cluster = 0;
  /** Its running process, or the last one. */
  life: Life;
  /** False if the last process has ended without writing its files, or if they were damaged since. */
  isSaved = true;
  readonly #ledger: Ledger;
  /** The Lamport time of its files at the last start. */
  #earlierTime = 0n;
  #isRebuilt = false;
  #isPositionsCut = false;

  constructor(readonly name: string, ledger: Ledger) {
    this.#ledger = ledger;
    this.life = new Life(new Membership(name), false);
  }

  /** Call this method while no process runs. */
  damage(damage: Damage, random: Random): void {
    const cut = (disk: SimDisk) => disk.replace(disk.content.slice(0, random.below(disk.content.length + 1)));
    if (damage === "rebuild" || damage === "no snapshot") this.snapshot.replace(NO_BYTES);
    if (damage === "rebuild" || damage === "no positions") this.positions.replace(NO_BYTES);
    if (damage === "short snapshot") cut(this.snapshot);
    if (damage === "short positions") cut(this.positions);
    this.#isRebuilt ||= damage === "rebuild";
    this.#isPositionsCut ||= damage === "short positions";
    this.isSaved &&= !damage.includes("snapshot");
  }

  /** Begins the next process. */
  begin(nowMs: number): Life {
    this.#earlierTime = 0n;
    this.life = new Life(
      this.#isRebuilt ? new Membership(this.name) : this.#continue(nowMs),
      this.isStandard,
    );
    this.life.member.isUnsure ||= this.wasSkewed;
    this.life.hasTrueDates = !this.wasSkewed;
    this.#isRebuilt = this.#isPositionsCut = false;
    this.isSaved = true;
    return this.life;
  }

  /** Begins the membership. Only an exact age tells an event of this moment from one that has run before. */
  onJoined(nowMs: number): void {
    this.life.member.joinedMs = nowMs;
    this.life.member.undated.push({ atMs: nowMs + RELAYED_MS, lTime: this.#earlierTime });
  }

  #continue(nowMs: number): Membership {
    const { member } = this.life;
    const ledger = this.#ledger;
    const options = { rejoinAfterLeave: this.rejoinsAfterLeave, warn: () => {}, onLeave: () => {} };
    const { state: { eventClock }, hasLeft } = replaySnapshot(this.snapshot.content, options);
    const lines = this.isStandard ? [] : parsePositions(new TextDecoder().decode(this.positions.content));
    const hasPositions = lines.length > 0 && BigInt(lines.at(-1)!.clock) >= eventClock;
    // A file that lacks whole lines at its end is like one from an older image.
    const isStale = this.#isPositionsCut || this.life.isStandard;
    if (hasPositions && isStale) {
      ledger.onUnsaved(this.life, () => true);
      member.old.clear();
    }
    this.#earlierTime = hasPositions ? BigInt(lines.at(-1)!.clock) : eventClock;
    if (hasPositions) this.#findUndated(lines, nowMs);
    else this.#losePositions(eventClock, nowMs);
    const isMember = hasPositions ? lines.some(({ joined }) => joined !== undefined) : eventClock > 0n;
    return isMember && !hasLeft ? member : new Membership(this.name, member.runs);
  }

  /** A member knows how long it has run since its join, but not how long it was down. */
  #findUndated(lines: readonly PositionLine[], nowMs: number): void {
    const { joined, joinedByMs = 0 } = lines[0]!;
    const ranMs = (lines.at(-1)!.atMs ?? 0) - joinedByMs;
    this.life.member.undated.push({ atMs: nowMs - ranMs + RELAYED_MS, lTime: BigInt(joined?.[2] ?? 0) });
  }

  /** Only the Lamport time of the snapshot tells what has run. A leave resets it. */
  #losePositions(eventClock: bigint, nowMs: number): void {
    const { member } = this.life;
    if (!this.isSaved || eventClock === 0n) {
      this.#ledger.onUnsaved(this.life, ({ lTime }) => lTime > eventClock);
    }
    for (const sent of this.#ledger.sent) {
      if (sent.lTime <= eventClock) member.excused.add(sent);
      else if (!this.isSaved || member.joinedMs === Infinity) member.old.delete(sent);
    }
    member.undated.push({ atMs: nowMs + RELAYED_MS, lTime: eventClock });
    member.isUnsure ||= this.#ledger.sent.length > 0;
    for (const lost of [member.known, member.missed, member.runs.handled]) lost.clear();
  }
}
