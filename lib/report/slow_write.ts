/** The section of an agent's report that covers slow and failed disk writes. */
import { described, FLAG, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";

/** A write that takes at least this long counts as slow. A sync on a busy disk can take a second. */
export const SLOW_WRITE_MS = 3_000;
/** The `path` of the agent's log. The agent does not know where its output goes. */
export const STANDARD_OUTPUT = "standard output";

export const SLOW_WRITE = objectOf({
  path: described(TEXT, `The file, or '${STANDARD_OUTPUT}' for the log.`),
  lengthMs: described(NUMBER, "How long the write has taken, in milliseconds."),
  endedAtMs: described(NUMBER, "Milliseconds since the Unix epoch. 0 while the write is pending."),
});
export type SlowWrite = Of<typeof SLOW_WRITE>;

export const FAILED_WRITE = objectOf({
  path: TEXT,
  error: described(TEXT, "Such as 'no space left on device'."),
  atMs: described(NUMBER, "Milliseconds since the Unix epoch."),
  isUnused: described(FLAG, "True if the file could not be opened, so the agent is running without it."),
});
export type FailedWrite = Of<typeof FAILED_WRITE>;
