/**
 * The record of what really happened to each member, and the definition of a wrong report.
 *
 * A report says that a member is alive, has left, or has failed: a member event, or an entry of a member list. The
 * record compares it with the state of the member's process. A report is **wrong** if its statement is not true now, and
 * the time is over in which it may be outdated:
 *
 * ```
 * statement              is true while the member                              may be outdated for
 * event join or update   runs, with this address and these tags                QUIET_MS
 * event failed           does not run and has not left, or cannot be reached   GOSSIP_MS
 * event leave            leaves or has left, or was forced to leave            GOSSIP_MS
 * list entry             the same, with "leaving" for a member that leaves     see allowedMs()
 * ```
 * An event "failed" that names the former address of a member may be `RETURN_MS` late: the statement about that address
 * is true.
 *
 * If a process is killed while it leaves, "left" and "failed" are both true. While a cut or a pause separates the
 * observer from the member, or one of them announces an address that nobody has, the observer cannot know better: it
 * may report a failure, or a leave that has happened since the separation began. A join has no such excuse. A member
 * that left behind a cut can be reported as failed until the lists must be true again.
 */
import type { Address } from "../../../lib/base/address.ts";
import { type Disturbance, type DisturbanceKind, Disturbances } from "./disturbances.ts";
import type { Harm, Verdict } from "./harms.ts";

/** The state of a member's process. */
export type Fate =
  /** Runs, and can be reached at the address that it announces. */
  | "running"
  /** Runs, but announces an address that nobody has. */
  | "hidden"
  | "leaving"
  | "left"
  | "crashed"
  /** Ended while it was leaving, or left while it could not be reached. */
  | "unclear"
  /** Crashed, and an operator has then declared that it left. */
  | "forced";

export type Claim = "alive" | "leaving" | "left" | "failed" | "unknown";

/** What a report says about a member. */
export interface Statement {
  readonly claim: Claim;
  readonly address: Address | undefined;
  /** The value of the only tag that members have, or "". */
  readonly tag: string;
}

export const UNKNOWN: Statement = { claim: "unknown", address: undefined, tag: "" };

/** One state of a member, from `sinceMs` to the start of the next one. */
export interface Phase {
  readonly fate: Fate;
  readonly sinceMs: number;
  /** The address that the member announces or has last announced. */
  readonly address: Address;
  readonly tag: string;
}

/** Time in which gossip brings a message to all members. */
export const GOSSIP_MS = 1_000;
/** Time in which all members should have the true state of a member that returned, or left. */
export const RETURN_MS = 5_000;
/** Time in which they must have it, also after a cut. Among 100 members, SWIM detects half of all crashes in this time. */
export const QUIET_MS = 10_000;
/** Time in which all members have detected a crash. */
export const DETECTION_MS = 30_000;

/**
 * Time in which all members list a failed member as left after a forced leave. Until then, "failed" is true as well.
 * Gossip can miss a member, and two push/pulls per minute bring the message later.
 */
export const FORCED_MS = 60_000;

const TRUE_CLAIMS: Readonly<Record<Fate, readonly Claim[]>> = {
  running: ["alive"],
  hidden: ["alive", "failed"],
  leaving: ["alive", "leaving", "left"],
  left: ["left", "unknown"],
  crashed: ["failed", "unknown"],
  unclear: ["left", "failed", "unknown"],
  forced: ["left", "unknown"],
};

export class TruthRecord {
  readonly #nowMs: () => number;
  // Bounded: one entry for each name, with a phase for each action of the run.
  readonly #phases = new Map<string, Phase[]>();
  readonly #disturbances = new Disturbances();
  // A member that announces an address that nobody has is cut off.
  readonly #hidden = new Map<string, Disturbance>();
  /** The name of the member of each new phase, oldest first. */
  readonly changed: string[] = [];

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  get names(): Iterable<string> {
    return this.#phases.keys();
  }

  /** All states of a member, oldest first. */
  phasesOf(name: string): readonly Phase[] {
    return this.#phases.get(name) ?? [];
  }

  phaseOf(name: string): Phase | undefined {
    return this.#phases.get(name)?.at(-1);
  }

  fateOf(name: string): Fate | undefined {
    return this.phaseOf(name)?.fate;
  }

  /** True if the others must detect the end of the member, because it could not announce it. */
  hasCrashed(name: string): boolean {
    const fate = this.fateOf(name);
    return fate === "crashed" || fate === "unclear";
  }

  /** Records a new state of a member. */
  became(name: string, fate: Fate, address: Address, tag = this.phaseOf(name)?.tag ?? ""): void {
    const sinceMs = this.#nowMs();
    if (this.fateOf(name) === "hidden") this.#hidden.get(name)!.toMs = sinceMs;
    if (fate === "hidden") this.#hidden.set(name, this.#disturbances.begin("cut", [name], sinceMs));
    this.#phases.set(name, [...this.phasesOf(name), { fate, sinceMs, address, tag }]);
    this.changed.push(name);
  }

  /** Records a disturbance between these members and all others. @returns a function that records the end. */
  disturb(kind: DisturbanceKind, names: readonly string[]): () => void {
    const disturbance = this.#disturbances.begin(kind, names, this.#nowMs());
    return () => void (disturbance.toMs = this.#nowMs());
  }

  /**
   * The start of the quiet between an observer and a member: the last change of either of them, or the end of the last
   * disturbance between them. Infinity during a disturbance.
   */
  changedMs(observer: string, name: string): number {
    const lastMs = Math.max(this.phaseOf(observer)?.sinceMs ?? 0, this.phaseOf(name)?.sinceMs ?? 0);
    return Math.max(lastMs, this.#disturbances.endMs(observer, name));
  }

  /** The quiet after which all lists must have the true state of a member. */
  allowedMs(name: string): number {
    return this.hasCrashed(name) ? DETECTION_MS : this.fateOf(name) === "forced" ? FORCED_MS : QUIET_MS;
  }

  /** True if nothing has disturbed the two members for `QUIET_MS`. */
  isUndisturbed(observer: string, name: string): boolean {
    return this.#disturbances.endMs(observer, name) < this.#nowMs() - QUIET_MS;
  }

  /** True if the member was paused in the last `agoMs`. */
  wasPaused(name: string, agoMs: number): boolean {
    return this.#disturbances.pausedFromMs(name, this.#nowMs() - agoMs) !== Infinity;
  }

  /**
   * Judges the event that an observer reports.
   * @param heldMs the time for which the observer may have held the event back.
   * @returns undefined if the event is right, and otherwise the harm that it does to a handler.
   */
  eventFault(observer: string, name: string, said: Statement, heldMs = 0): Verdict | undefined {
    const nowMs = this.#nowMs();
    const phase = this.phaseOf(name)!;
    const { claim } = said;
    if (isTrue(said, phase) || claim === "failed" && phase.fate === "forced") return undefined;
    const isFormer = phase.fate === "running" && !said.address?.equals(phase.address);
    const lateMs = heldMs + (claim === "alive" ? QUIET_MS : isFormer ? RETURN_MS : GOSSIP_MS);
    // A pause of the observer holds its events back further.
    let fromMs = Math.min(nowMs, this.#disturbances.pausedFromMs(observer, nowMs - lateMs)) - lateMs;
    if (claim !== "alive") {
      const agoMs = runs(phase) && !isFormer ? lateMs : heldMs + QUIET_MS;
      const separatedMs = this.#disturbances.separatedFromMs(observer, name, nowMs - agoMs);
      if (separatedMs !== Infinity && claim === "failed") return undefined;
      fromMs = Math.min(fromMs, separatedMs);
    }
    const phases = this.phasesOf(name);
    const wasTrue = phases.some((each, index) =>
      (phases[index + 1]?.sinceMs ?? Infinity) >= fromMs && isTrue(said, each)
    );
    return wasTrue ? undefined : { harm: callHarm(claim, phase), text: this.describe(name, said) };
  }

  /** Judges an entry of a member list, however late it may be. @returns undefined if it is true. */
  entryHarm(name: string, said: Statement): Harm | undefined {
    const phase = this.phaseOf(name)!;
    if (isTrue(said, phase)) return undefined;
    if (this.hasCrashed(name)) return "entry-not-failed";
    if (!runs(phase)) return "entry-not-left";
    return said.claim === "alive"
      ? "entry-outdated"
      : said.claim === "failed"
      ? "entry-failed"
      : "entry-missing";
  }

  /** A statement and the truth, in words. */
  describe(name: string, said: Statement): string {
    const phase = this.phaseOf(name)!;
    const forMs = Math.round(this.#nowMs() - phase.sinceMs);
    return `${name} as ${said.claim}${whereOf(said)}, but it is ${phase.fate}${
      whereOf(phase)
    } for ${forMs} ms`;
  }
}

/** The address and the tag, as the end of a sentence. */
export function whereOf({ address, tag }: Omit<Statement, "claim">): string {
  return (address === undefined ? "" : ` at ${address}`) + (tag === "" ? "" : ` with tag ${tag}`);
}

function runs({ fate }: Phase): boolean {
  return fate === "running" || fate === "hidden";
}

function isTrue({ claim, address, tag }: Statement, phase: Phase): boolean {
  if (!TRUE_CLAIMS[phase.fate].includes(claim)) return false;
  return claim !== "alive" || phase.fate === "hidden" || tag === phase.tag && address!.equals(phase.address);
}

function callHarm(claim: Claim, phase: Phase): Harm {
  if (claim !== "alive") {
    return !runs(phase) ? "call-wrong-end" : claim === "failed" ? "call-failed" : "call-left";
  }
  if (runs(phase) || phase.fate === "leaving") return "call-outdated";
  return phase.fate === "left" ? "call-join-left" : "call-join-crashed";
}
