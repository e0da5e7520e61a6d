/**
 * Keeps the previous release from listing a member as too old. That release expects a `capability` field in certain
 * replies. This one only sends the field, and never reads it.
 */
import { NUMBER, objectOf } from "../base/schema.ts";
import type { PeerCalls } from "./peer_calls.ts";

export const CAPABILITY = 4;

/** Answers the two surveys for a library member, which deploys nothing and leads no rollout. */
export function serveEmptySurveys(calls: PeerCalls): void {
  for (const kind of ["deployed", "rollout-stop"]) {
    const call = { kind, request: objectOf({}), reply: objectOf({ capability: NUMBER }) };
    calls.serve(call, () => ({ capability: CAPABILITY }));
  }
}
