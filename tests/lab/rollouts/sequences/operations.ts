/**
 * The operations of which sequences are made. Each is a pattern in the notation, in which `NEW` is a new payload, `SAME`
 * that of the last rollout, and `BEFORE` the one before that. `#` is a new number, and `LAST` the host that joined last.
 */

const ROLLOUTS = [
  "NEW",
  "NEW fail=LAST",
  "NEW nobuild",
  "NEW @a",
  "NEW stop=1",
  "NEW A fail=a",
  "NEW A fail=LAST",
  "down b; NEW; nobuild b; up b; fix b",
  "down b; NEW; up b",
  "SAME S",
  "SAME S A fail=LAST",
  "SAME @a",
  "BEFORE",
];
const OTHERS = [
  "join",
  "lose b",
  "rb",
  "rb @b",
  "rb fail=a",
  "break BEFORE; rb",
  "down b; rb; up b",
  "rb SAME",
  "rb BEFORE",
];
/** These differ from the others only in long sequences. */
const RARE = ["rb v1", "break BEFORE; rb BEFORE"];

/** These are added to finished sequences, so that a seed has the same operations with and without them. */
export const RESTARTS = ["restart", "restart @a", "restart @b"];

/** Each rollout with new code, with a new secret, and with neither. */
const ALL_WITH_FILES = ["K app=#", "K env=e#", "K"].flatMap((files) =>
  ROLLOUTS.map((pattern) => pattern.replace(/NEW|SAME|BEFORE/, `$& ${files}`))
);
/** Enumerating all of those would take about ten times as long, so only random sequences have all. */
const MAIN_WITH_FILES = [
  "NEW K app=#",
  "NEW K app=# fail=LAST",
  "NEW K app=# nobuild",
  "NEW K app=# @a",
  "NEW K app=# stop=1",
  "NEW K app=# A fail=a",
  "down b; NEW K env=e#; up b",
  "SAME K app=# fail=LAST",
  "SAME K env=e#",
  "SAME K env=e# fail=LAST",
  "SAME K env=e# @a",
  "SAME K S",
  "BEFORE K env=e#",
];

/** Staging (`b`) and production (`a`) get the same payloads, but each has its own secret. */
const FIRST_IN_GROUPS = "NEW @b app=# env=stage#; NEW @a app=# env=prod#";
const IN_GROUPS = [
  "NEW K app=# @b; NEW K app=# @a",
  "NEW K app=# @a",
  "NEW K app=# @a fail=a",
  "NEW app=# env=stage# @b",
  "SAME K env=prod# @a",
  "lose a",
  "rb",
  "rb @a",
  "rb SAME @a",
  "rb BEFORE",
  "rb BEFORE @a",
];

/** A sequence has `R` on all its rollouts or on none, and files in all or in none. */
export interface Family {
  readonly name: string;
  readonly retains: boolean;
  /** The pattern that brings `v1` to the hosts. */
  readonly first: string;
  /** The patterns of the enumeration, and those of random sequences. */
  readonly main: readonly string[];
  readonly all: readonly string[];
}

const WITHOUT_FILES = {
  first: "NEW",
  main: [...ROLLOUTS, ...OTHERS],
  all: [...ROLLOUTS, ...OTHERS, ...RARE],
};
const WITH_FILES = {
  first: "NEW app=# env=e#",
  main: [...MAIN_WITH_FILES, ...OTHERS],
  all: [...ALL_WITH_FILES, ...OTHERS, ...RARE],
};

export const FAMILIES: readonly Family[] = [
  { name: "plain", retains: false, ...WITHOUT_FILES },
  { name: "retained", retains: true, ...WITHOUT_FILES },
  { name: "files", retains: false, ...WITH_FILES },
  { name: "retained-files", retains: true, ...WITH_FILES },
  { name: "groups", retains: false, first: FIRST_IN_GROUPS, main: IN_GROUPS, all: [...IN_GROUPS, ...RARE] },
];

/** The beginning of a sequence: `v1` on the hosts `a` and `b`, and some operations. */
export class Prefix {
  private constructor(
    readonly family: Family,
    readonly operations: readonly string[],
    /** The payloads of the rollouts, without direct repeats. */
    readonly payloads: readonly string[],
    readonly lastHost: string,
  ) {}

  static first(family: Family): Prefix {
    return new Prefix(family, [], [], "b").followedBy(family.first)!;
  }

  /** @returns undefined if the pattern needs a version before the first one. */
  followedBy(pattern: string): Prefix | undefined {
    const { family, operations, payloads, lastHost } = this;
    if (pattern === "join") {
      const host = String.fromCharCode(lastHost.charCodeAt(0) + 1);
      return new Prefix(family, [...operations, `join ${host}`], payloads, host);
    }
    const word = /NEW|SAME|BEFORE/.exec(pattern)?.[0] ?? "";
    const payload =
      { NEW: `v${new Set(payloads).size + 1}`, SAME: payloads.at(-1), BEFORE: payloads.at(-2) }[word];
    if (word === "BEFORE" && payload === undefined) return undefined;
    const isRollout = word !== "" && !/\brb\b/.test(pattern);
    // A rollout to selected hosts cannot retain a new version.
    const flag = family.retains && isRollout && !pattern.includes("@") ? " R" : "";
    const text = pattern.replace(/NEW|SAME|BEFORE/g, `${payload}${flag}`).replace("LAST", lastHost)
      .replaceAll("#", `${operations.length + 1}`);
    const isOther = isRollout && word !== "SAME";
    return new Prefix(family, [...operations, text], isOther ? [...payloads, payload!] : payloads, lastHost);
  }
}
