/**
 * The operations of which sequences are made. Each is a pattern in the notation, in which `NEW` is a new payload, `SAME`
 * that of the last roll-out, and `BEFORE` the one before that. `#` is a new number, and `LAST` the host that joined last.
 */

const ROLLOUTS = [
  "NEW",
  "NEW fail=LAST",
  "NEW nobuild",
  "NEW @a",
  "NEW A fail=a",
  "NEW A fail=LAST",
  "down b; NEW; up b",
  "SAME S",
  "SAME S A fail=LAST",
  "SAME @a",
  "BEFORE",
];
const OTHERS = ["join", "rb", "rb fail=a", "down b; rb; up b", "rb SAME", "rb BEFORE"];

/** Each roll-out with new code, with a new secret, and with neither. */
const ALL_WITH_FILES = ["K app=#", "K env=e#", "K"].flatMap((files) =>
  ROLLOUTS.map((pattern) => pattern.replace(/NEW|SAME|BEFORE/, `$& ${files}`))
);
/** Those 33 would make 12 times as many sequences of three operations as these, so only random sequences have all. */
const MAIN_WITH_FILES = [
  "NEW K app=#",
  "NEW K app=# fail=LAST",
  "NEW K app=# nobuild",
  "NEW K app=# @a",
  "NEW K app=# A fail=a",
  "down b; NEW K env=e#; up b",
  "SAME K env=e#",
  "SAME K env=e# fail=LAST",
  "SAME K env=e# @a",
  "SAME K S",
  "BEFORE K env=e#",
];

/** A sequence has `R` on all its roll-outs or on none, and files in all or in none. */
export interface Family {
  readonly name: string;
  readonly retains: boolean;
  readonly hasFiles: boolean;
}

export const FAMILIES: readonly Family[] = [
  { name: "plain", retains: false, hasFiles: false },
  { name: "retained", retains: true, hasFiles: false },
  { name: "files", retains: false, hasFiles: true },
  { name: "retained-files", retains: true, hasFiles: true },
];

export function patternsOf({ hasFiles }: Family, breadth: "main" | "all"): readonly string[] {
  return [...!hasFiles ? ROLLOUTS : breadth === "main" ? MAIN_WITH_FILES : ALL_WITH_FILES, ...OTHERS];
}

/** The beginning of a sequence: `v1` on the hosts `a` and `b`, and some operations. */
export class Prefix {
  private constructor(
    readonly family: Family,
    readonly operations: readonly string[],
    /** The payloads of the roll-outs, without direct repeats. */
    readonly payloads: readonly string[],
    readonly lastHost: string,
  ) {}

  static first(family: Family): Prefix {
    return new Prefix(family, [], [], "b").followedBy(family.hasFiles ? "NEW app=# env=e#" : "NEW")!;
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
    const isRollout = !/\brb\b/.test(pattern);
    // A roll-out to selected hosts cannot retain a new version.
    const flag = family.retains && isRollout && !pattern.includes("@") ? " R" : "";
    const text = pattern.replace(/NEW|SAME|BEFORE/, `${payload}${flag}`).replace("LAST", lastHost)
      .replaceAll("#", `${operations.length + 1}`);
    const isOther = isRollout && word !== "SAME";
    return new Prefix(family, [...operations, text], isOther ? [...payloads, payload!] : payloads, lastHost);
  }
}
