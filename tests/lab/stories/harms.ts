/**
 * The kinds of wrong reports, by the harm that they do. There are three groups, and they must not be added up: one
 * mistake of a member can show in its list, then reach its handlers, and then last.
 *
 * - `call`: what a handler is told about one member, after coalescing.
 * - `event`: a change of a member list, however short.
 * - `entry`: an entry of a member list that is wrong when the truth has been the same for long enough.
 */
export const HARMS = {
  "call-left": "a handler is told that a running member left",
  "call-failed": "a handler is told that a running member failed",
  "call-join-crashed": "`member-join` for a member that crashed over 13 s ago",
  "call-join-left": "`member-join` for a member that left over 13 s ago",
  "call-wrong-end": "a handler is told of a leave as a failure, or the reverse",
  "call-outdated": "a handler gets an address or tags of over 13 s ago",
  "call-missed": "a member was down for over 10 s, and no handler is told",
  "call-differs": "the last call of a handler differs from the list",
  "event-left": "a list changes a running member to left",
  "event-failed": "a list changes a running member to failed",
  "event-other": "another wrong change of a list",
  "entry-missing": "after 10 s, a running member is missing, or listed as left",
  "entry-failed": "after 10 s, a running member is listed as failed",
  "entry-outdated": "after 10 s, a running member has an old address or old tags",
  "entry-not-left": "after 10 s, a member that left is listed otherwise",
  "entry-not-failed": "after 30 s, a member that crashed is listed otherwise",
  "entry-late": "an entry is wrong after 5 s, but not after 10 s",
  "quit": "a member ends itself, although its name is its own",
} as const;
export type Harm = keyof typeof HARMS;
export const HARM_NAMES = Object.keys(HARMS) as readonly Harm[];

/** What is wrong with a report. */
export interface Verdict {
  readonly harm: Harm;
  readonly text: string;
}

/** A wrong report of `observer` about `subject`. */
export interface Fault extends Verdict {
  readonly atMs: number;
  readonly observer: string;
  readonly subject: string;
}
