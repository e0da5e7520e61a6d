/** Answers the two surveys for a library member, which deploys nothing and leads no rollout. */
import { objectOf } from "../base/schema.ts";
import type { PeerCalls } from "./peer_calls.ts";

/** Without an answer, `serf deployed` and `serf rollout -stop` would list the member as silent. */
export function serveEmptySurveys(calls: PeerCalls): void {
  for (const kind of ["deployed", "rollout-stop"]) {
    calls.serve({ kind, request: objectOf({}), reply: objectOf({}) }, () => ({}));
  }
}
