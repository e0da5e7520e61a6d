/** Decides which incidents a history has told, and which of its sentences are false. */
import type { Claim } from "./claims.ts";
import type { ExpectedClaims } from "./expected.ts";

/** An incident that has happened. */
export interface Truth extends ExpectedClaims {
  readonly name: string;
  readonly members: readonly string[];
  /** When it began, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  /** How often it happened, if the sentence must say so. */
  readonly times?: number | undefined;
}

export interface Verdict {
  /** The incidents that are told, with the number of sentences about their members. */
  readonly told: readonly { readonly name: string; readonly lines: number }[];
  /** Incidents that need not leave a trace are neither here nor in `told`. */
  readonly missed: readonly string[];
  readonly falseClaims: readonly Claim[];
}

/** A sentence can be dated this much too early, because the differences of clocks are measured over the network. */
const EARLY_MS = 2_000;

/** @param events the number of user events that were sent. */
export function judge(claims: readonly Claim[], truths: readonly Truth[], events: number): Verdict {
  const falseClaims = claims.filter((claim) => !isTrue(claim, truths, events));
  const tellable = truths.filter(({ right }) => right.length > 0);
  const isTold = ({ right, members, times }: Truth) => {
    const telling = claims.filter((claim) =>
      right.some((kind) => kind === claim.kind) && !falseClaims.includes(claim) &&
      (times === undefined || times === claim.times)
    );
    return members.every((name) => telling.some((claim) => isAbout(claim, name)));
  };
  const linesOf = ({ members }: Truth) =>
    claims.filter((claim) => members.some((name) => isAbout(claim, name) || claim.reporters.includes(name)));
  return {
    told: tellable.filter(isTold).map((truth) => ({ name: truth.name, lines: linesOf(truth).length })),
    missed: tellable.filter((truth) => !isTold(truth)).map(({ name }) => name),
    falseClaims,
  };
}

/** A long list of members ends with "and 7 others", and is taken to include every name. */
function isAbout({ kind, members, text }: Claim, name: string): boolean {
  return members.includes(name) || kind !== "split" && /and \d+ others (?:joined|failed)/.test(text);
}

function isTrue(claim: Claim, truths: readonly Truth[], events: number): boolean {
  const { kind, members, sides, reporters, times, atMs } = claim;
  // The doctor's own campaign judges its findings. The history only quotes them.
  if (kind === "finding") return true;
  if (kind === "event") return times <= events;
  const causes = truths.filter((truth) => [...truth.right, ...truth.alsoTrue].some((each) => each === kind));
  // A rolling restart has the time of its first member. Any other sentence must not be older than any of its causes.
  const begun = causes.filter((truth) => atMs >= truth.atMs - EARLY_MS);
  const isIn = (name: string) => (truth: Truth) => truth.members.includes(name);
  const isTooOften = (truth: Truth) => times > (truth.times ?? Infinity);
  if (kind !== "doubt" && members.some((name) => causes.filter(isIn(name)).some(isTooOften))) return false;
  if (kind === "restarted" && !members.some((name) => begun.some(isIn(name)))) return false;
  const hasCause = (name: string) => (kind === "restarted" ? causes : begun).some(isIn(name));
  // The report of a few witnesses is told as such. It is true if they had a fault themselves, of whatever kind.
  const hasFault = (name: string) => truths.some(isIn(name));
  if (kind === "doubt") return members.every(hasFault) || reporters.length > 0 && reporters.every(hasFault);
  if (kind !== "split") return members.length > 0 && members.every(hasCause);
  // Members without a fault always reach each other, so they are all on one side.
  const healthySides = sides.filter((side) => !side.every(hasCause)).length;
  return healthySides <= (sides.length === 1 ? 0 : 1) && causes.every((truth) => isOnOneSide(truth, sides));
}

/** True if no side mixes the members of a partition with members from beyond it. */
function isOnOneSide({ name, members }: Truth, sides: Claim["sides"]): boolean {
  const isInside = (member: string) => members.includes(member);
  const isItsSplit = name === "healed-partition" &&
    sides.some((side) => side.length > 1 && side.every(isInside));
  return !isItsSplit || sides.every((side) => side.every(isInside) || !side.some(isInside));
}
