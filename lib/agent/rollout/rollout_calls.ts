/** The requests of the agent that leads a roll-out to the other members. See protocol.md D.15. */
import { FLAG, listOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../../base/schema.ts";
import { STEPS } from "../../health/deployments.ts";
import { EVENT_FIELDS, PLACE } from "../retained/entry.ts";

/**
 * Asks whether a member is a target. `stamp` is the one that the roll-out would get, and `lastStamp` that of the last event
 * with this name that the member has run. `process` changes at each restart of its agent. `drained` has the
 * tags that it has now, and would give up for the run.
 */
export const PLAN = {
  kind: "rollout-plan",
  request: objectOf({ name: TEXT, stamp: NUMBER }),
  reply: objectOf({
    isTarget: FLAG,
    hasOnce: FLAG,
    isFailing: FLAG,
    drained: listOf(TEXT),
    lastStamp: NUMBER,
    process: NUMBER,
  }, [
    "lastStamp",
  ]),
};

/** `unknown`: the member has restarted, or has never got the request to start. */
const STATE = objectOf({
  step: oneOf(...STEPS, "ok", "failed", "unknown"),
  failure: TEXT,
  output: listOf(TEXT),
});
export type RunState = Of<typeof STATE>;

/** Starts the run, unless it has started before. Only the process that has answered {@linkcode PLAN} does so. */
export const START = {
  kind: "rollout-start",
  request: objectOf({ ...EVENT_FIELDS, process: NUMBER, checkMs: NUMBER, from: TEXT }),
  reply: STATE,
};

export const STATUS = { kind: "rollout-status", request: PLACE, reply: STATE };
