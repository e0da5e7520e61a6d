/** Reads what a sentence of the history claims, as an operator would: from its text alone. */

/** Each form captures the members about which it claims something. The first form that matches counts. */
const FORMS = [
  ["finding", /^`serf doctor` on .*? found: (.*)/],
  [
    "doubt",
    /^(?:Only .*? of \d+ members|A few of \d+ members at a time) reported that (.*) (?:failed|joined)/,
  ],
  ["lost", /^(\S+) lost contact with/],
  ["conflict", /(\S+) was used as a name by two hosts/],
  ["split", /^The cluster was split .*?: (.*)/],
  ["split", /^(\S+) was cut off/],
  ["unreachable", /^(\S+) was marked as failed/],
  ["paused", /^The agents? on (.*?) (?:did not run|was paused)/],
  ["crashed", /^The agents? on (.*?) (?:exited unexpectedly|started again after exiting)/],
  ["restarted", /^The agents? on (.*?) restarted/],
  ["started", /^The agents? on (.*?) started\./],
  ["stopped", /^The agents? on (.*?) stopped\./],
  ["handler", /^The event handler \S+ failed on (.*)/],
  ["reload", /^A reload of the configuration failed on (.*)/],
  ["event", /^The user event `\w+` arrived()/],
  ["moved", /(\S+) moved to/],
  ["joined", /^(.*) joined the cluster/],
  ["left", /^(?:.* reported that )?(.*) left the cluster/],
  ["failed", /^(.*?) failed/],
  ["returned", /^(.*?) returned/],
] as const;

export type ClaimKind = typeof FORMS[number][0];

export interface Claim {
  readonly kind: ClaimKind | "unknown";
  readonly atMs: number;
  readonly text: string;
  /** The members that the sentence is about. */
  readonly members: readonly string[];
  /** For a split: the members on each side that the sentence names. */
  readonly sides: readonly (readonly string[])[];
  /** The members that the sentence gives as its source. */
  readonly reporters: readonly string[];
  /** How often it happened, according to the sentence. */
  readonly times: number;
}

export function claimOf(atMs: number, text: string): Claim {
  const [kind, form] = FORMS.find(([, form]) => form.test(text)) ?? ["unknown", /()/] as const;
  const subject = form.exec(text)![1]!;
  return {
    kind,
    atMs,
    text,
    members: namesIn(subject),
    sides: subject.split(/ on (?:one side|another)/).map(namesIn),
    reporters: namesIn(/^Only (.*?) of/.exec(text)?.[1] ?? ""),
    times: Number(/(\d+) times/.exec(text)?.[1] ?? 1),
  };
}

function namesIn(text: string): string[] {
  return text.match(/\bn\d+\b/g) ?? [];
}
