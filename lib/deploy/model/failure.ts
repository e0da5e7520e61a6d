/** Describes why a deployment failed on a host, with a human-readable message and a machine-readable cause. */
import { described, type Of, oneOf } from "../../base/schema.ts";

export const CAUSE = described(
  oneOf("ended", "killed", "replaced", "checks", "relapse", "away", "other"),
  "'ended': its agent has ended. 'killed': by -stop -kill. 'replaced': by a newer deployment. 'checks': the handlers " +
    "have succeeded, but the checks have not passed in time. 'relapse': they have passed at first. 'away': the host has " +
    "not returned from its restart.",
);
export type Cause = Of<typeof CAUSE>;

export interface Failure {
  readonly cause: Cause;
  readonly text: string;
  /** True if a command `prepare` has failed. It is no {@linkcode Cause}, because older members know no further ones. */
  readonly isRefusal?: boolean;
  /** True if the version has no signature that the host accepts. */
  readonly isSignatureRejected?: boolean;
}

const TEXT_LENGTH_MAX = 512;

/** Version 1.4.0 compares these texts in the records and results that it reads, so their wording must stay. */
export const LEGACY_TEXTS = {
  ended: "the agent has ended during the run",
  away: "it has not returned from its restart",
} as const;

/** How the texts of versions 1.3.0 and 1.4.0 begin. These versions store and send no cause. */
const LEGACY_PREFIXES: readonly (readonly [Cause, RegExp])[] = [
  ["ended", /^the agent has ended during the run$/],
  ["away", /^it has not returned from its restart/],
  ["killed", /^killed (by|from) /],
  ["checks", /^after \S+, the check /],
  ["replaced", /^it has had a newer event with this name$/],
  ["relapse", /^it has passed at first/],
];

export const AGENT_ENDED: Failure = { cause: "ended", text: LEGACY_TEXTS.ended };

export function failureOf(text: string, cause: Cause = "other"): Failure {
  return { cause, text: text.slice(0, TEXT_LENGTH_MAX) };
}

/** The failure of a host that had succeeded. */
export function relapseOf(text: string): Failure {
  return failureOf(`it has passed at first, but now ${text}`, "relapse");
}

/** For a service that had a check before a run. */
export function lostServiceText(service: string): string {
  return `the service '${service}' no longer has a check. If that is intended, leave it out of the handler's key 'services'`;
}

/** The cause of a stored or received failure, also if it comes from a version without causes. */
export function causeOf({ cause, failure }: { readonly cause?: Cause; readonly failure: string }): Cause {
  return cause ?? LEGACY_PREFIXES.find(([, prefix]) => prefix.test(failure))?.[0] ?? "other";
}
