/** A host gets only the files that were meant for it. See file-rules.md. */
import { isRefused } from "../../lab/rollouts/sequences/act.ts";
import { parseStep } from "../../lab/rollouts/sequences/notation.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { paste, play } from "./sequence_play.ts";

const FIRST = "v1 R app=1 env=e1";
/** `a` is in staging, and `b` in production. */
const GROUPS = "v1 app=1 env=prod @b; v1 app=1 env=stage @a";
const OWN = `${FIRST}; v1 K env=own @b`;
const ROTATED = `${FIRST}; v2 R K app=2; v2 K env=own @a`;
/** A rollback of staging's versions, which production must not get. */
const SPARED = "v1 app=1 env=stage @a; v2 K app=2 @a; p1 app=p1 env=prod @b; p2 K app=p2 @b; rb v1";
const ZONES = `${FIRST}; down b; v2 K app=2 @a; v2 K app=2 @b,c; v3 K app=3 @a; v3 R K app=3 @b,c; up b`;

/** The situation, its sequence, and its end on the hosts `a`, `b` and, if the sequence names it, `c`. */
// deno-fmt-ignore
const ENDS = [
  ["a rollout without -file keeps a host's set", `${GROUPS}; v1 @b`, "v1(1,stage) v1(1,prod), exit 0"],
  ["a rollout without -file keeps each host's set", `${GROUPS}; v1`, "v1(1,stage) v1(1,prod), exit 0"],
  ["an event keeps each host's set", `${GROUPS}; ev v1`, "v1(1,stage) v1(1,prod), exit 0"],
  ["a retained event keeps each host's set", `${GROUPS}; down b; ev v1 R; up b`, "v1(1,stage) v1(1,prod), exit 0"],
  ["each host finds its set of an earlier payload", `${GROUPS}; v2 K app=2 @a; v2 K app=2 @b; v1`, "v1(1,stage) v1(1,prod), exit 0"],
  ["such a rollout can be rolled back", `${GROUPS}; v2 K app=2 @a; v2 K app=2 @b; v1; rb`, "v2(2,stage) v2(2,prod), exit 0"],
  ["such an event can be rolled back", `${GROUPS}; v2 K app=2 @a; v2 K app=2 @b; ev v1; rb`, "v2(2,stage) v2(2,prod), exit 0"],
  ["a new secret under the same payload is not promoted", `${FIRST}; v1 K env=e2 @a; v1`, "v1(1,e2) v1(1,e1), exit 0"],
  ["a rebuilt host gets its group's set", `v1 app=1 env=prod @b,c; v1 app=1 env=stage @a; lose b; v1 @b`, "v1(1,stage) v1(1,prod) v1(1,prod), exit 0"],
  ["a rebuilt host gets no other group's set", `${GROUPS}; lose b; v1 @b`, "v1(1,stage) none, exit 1"],
  ["a rebuilt host keeps no other group's secret", `${GROUPS}; lose b; v2 K app=2`, "v1(1,stage) none, exit 1"],
  ["nor does one that was down during the last release for all hosts", `v1 app=1 env=e1; down b; v2 K env=e2; up b; lose b; v2 K env=own @a; v3 K app=3`, "v2(1,own) none, exit 1"],
  ["a failed rollback of an update doesn't block the next rollback", `${FIRST}; v2 K @a; v2 K env=e2 @a; rb fail=a; rb v1`, "v1(1,e1) v1(1,e1), exit 0"],
  ["a rollback doesn't retain a host's own secret while another host is down", `${ROTATED}; down b; rb v1 K @a; join c`, "v1(1,own) v2(2,e1), exit 1"],
  ["its advice leaves out the host that is down", `${ROTATED}; down b; rb v1; paste; up b`, "v1(1,own) v2(2,e1), exit 1"],
  ["a second rollback doesn't spread the kept secret", `${ROTATED}; rb v1 K @a; rb v1`, "v1(1,own) v2(2,e1), exit 1"],
  ["its advice rolls back the other host, but cannot replace the value", `${ROTATED}; rb v1 K @a; rb v1; paste`, "v1(1,own) v1(1,e1), exit 1"],
  ["nor does it reach a host that is down, or a new one", `${ROTATED}; rb v1 K @a; down b; rb v1; up b; join c`, "v1(1,own) v2(2,e1) v2(2,e1), exit 1"],
  ["a host that is down follows a rollback after a rotation zone by zone", `${FIRST}; v2 R K app=2; v2 K env=e2 @a; v2 K env=e2 @b; down b; rb v1 K; up b`, "v1(1,e2) v1(1,e2), exit 0"],
  ["a rollback retains a secret that was retained before", `${FIRST}; v2 R K app=2; v2 R K env=e2; down b; rb v1 K; up b`, "v1(1,e2) v1(1,e2), exit 0"],
  ["a rebuilt archive is code, even after a failed promotion", `${FIRST}; v2 K app=2 @a; v2 R K app=2b S A fail=b; v2 R K app=2c S; rb v1`, "v1(1,e1) v1(1,e1), exit 0"],
  ["an event gives a rebuilt host no other group's set", `${GROUPS}; lose b; ev v1`, "v1(1,stage) none, exit 0"],
  ["a rebuilt host gets neither of two other groups' sets", "v1 app=1 env=prod @c; v1 app=1 env=qa @b; v1 app=1 env=stage @a; lose c; v1", "v1(1,stage) v1(1,qa) none, exit 1"],
  ["it finds its own among them", "v1 app=1 env=prod @b,c; v1 app=1 env=stage @a; lose c; v1", "v1(1,stage) v1(1,prod) v1(1,prod), exit 0"],
  ["a retained event gives a rebuilt host no other group's set", `${GROUPS}; down b; ev v1 R; lose b`, "v1(1,stage) none, exit 0"],

  ["a canary is promoted", `${FIRST}; v2 K app=2 @a; v2 S R`, "v2(2,e1) v2(2,e1), exit 0"],
  ["a canary is promoted with -file", `${FIRST}; v2 K app=2 @a; v2 S R K app=2`, "v2(2,e1) v2(2,e1), exit 0"],
  ["a canary with two new files is promoted", `${FIRST}; v2 app=2 env=e2 @a; v2 S R`, "v2(2,e2) v2(2,e2), exit 0"],
  ["a canary is promoted zone by zone", `${FIRST}; v2 K app=2 @a; v2 @b; v2 S R; lose c`, "v2(2,e1) v2(2,e1) v2(2,e1), exit 0"],
  ["a canary is promoted after a failed one", `${FIRST}; v2 app=2 env=e2 @a fail=a; v3 app=3 env=e2 @a; v3 S R`, "v3(3,e2) v3(3,e2), exit 0"],
  ["a canary is promoted after one failed elsewhere", `${FIRST}; v2 K app=2 @b fail=b; v3 K app=3 @a; v3 S R`, "v3(3,e1) v3(3,e1), exit 0"],
  ["a canary with two new files is promoted after one was rolled back elsewhere", `${FIRST}; v2 A app=2 env=e2 @a fail=a; v2 app=2b env=e2 @b; v2 S R`, "v2(2b,e2) v2(2b,e2), exit 0"],
  ["it is also promoted after its failed job was rerun", `${FIRST}; v2 app=2 env=e2 @a fail=a; v2 app=2b env=e2 @a; v2 S R`, "v2(2b,e2) v2(2b,e2), exit 0"],
  ["a second canary is promoted", `${FIRST}; v2 K app=2 @a; v3 K app=3 @a; v3 S R`, "v3(3,e1) v3(3,e1), exit 0"],
  ["a rebuilt canary is promoted", `${FIRST}; v2 K app=2 @a; v2 K app=2b @a; v2 S R`, "v2(2b,e1) v2(2b,e1), exit 0"],
  ["a canary that dropped a file is promoted", `${FIRST}; v2 app=2 drop=env @a; v2 S R`, "v2(2,) v2(2,), exit 0"],
  ["a failed rollout is repeated without -file", `${FIRST}; v2 R K app=2 fail=a; v2 R`, "v2(2,e1) v2(2,e1), exit 0"],
  ["an earlier canary catches up to a promotion", `${FIRST}; v2 K app=2 @b; down b; v3 K app=3 @a; v3 S R; up b`, "v3(3,e1) v3(3,e1), exit 0"],
  ["a host catches up to two promotions", `${FIRST}; down b; v2 K app=2 @a; v2 S R; v3 K app=3 @a; v3 S R; up b`, "v3(3,e1) v3(3,e1), exit 0"],

  ["a canary's own secret is not promoted", `${FIRST}; v1 K env=own @a; v2 K app=2 @a; v2 S R`, "v2(2,own) v1(1,e1), exit 1"],
  ["a canary's later secret is not promoted", `${FIRST}; v2 K app=2 @a; v2 K env=own @a; v2 S R`, "v2(2,own) v1(1,e1), exit 1"],
  ["nor is one that repaired the canary", `${FIRST}; v2 app=2 env=e2 @a fail=a; v2 K env=own @a; v2 S R`, "v2(2,own) v1(1,e1), exit 1"],
  ["the successor of a canary's secret is not promoted", `${FIRST}; v1 K env=own @a; v2 app=2 env=own2 @a; v2 S R`, "v2(2,own2) v1(1,e1), exit 1"],
  ["a canary that always gets its own secret is not promoted", `${FIRST}; v2 app=2 env=own @a; v3 app=3 env=own2 @a; v3 S R`, "v3(3,own2) v1(1,e1), exit 1"],
  ["a secret that replaces one of the payload's two files is not promoted", `${FIRST}; v2 app=2 env=e2 @a; v2 K env=own @a; v2 S R`, "v2(2,own) v1(1,e1), exit 1"],
  ["a secret that came with an earlier payload is not promoted", `${FIRST}; v2 K env=own @a; v3 K app=3 @a; v3 S R`, "v3(3,own) v1(1,e1), exit 1"],
  ["a build that the canary has replaced is not promoted", `${FIRST}; v2 app=2 env=e2 @a; v2 K app=2b @a; v2 @b`, "v2(2b,e2) v1(1,e1), exit 1"],
  ["nor does an event promote it", `${FIRST}; v2 app=2 env=typo @a; v2 K env=e2 @a; ev v2`, "v2(2,e2) v1(1,e1), exit 0"],
  ["nor does a new host get it", `${FIRST}; v2 K app=2 @a; v2 app=2b env=own @a; join c; ev v2`, "v2(2b,own) v1(1,e1) v1(1,e1), exit 0"],
  ["a second group's secret is not promoted", `${FIRST}; v2 K app=2 @a; v2 app=2 env=own @b; v2 S @a,b,c`, "v2(2,e1) v2(2,own) v2(2,e1), exit 0"],
  ["nor is it promoted while the canary is down", `${FIRST}; v2 K app=2 @a; down a; v2 app=2 env=own @b; v2 @c`, "v2(2,own) v1(1,e1), exit 1"],
  ["a new host takes no canary's secret from a retained event", `${FIRST}; v1 K env=own @a; v2 K app=2 @a; ev v2 R; join c`, "v2(2,own) v1(1,e1) none, exit 0"],
  ["nor from a later event", `${FIRST}; v1 K env=own @a; v2 K app=2 @a; ev v2 R; join c; ev v2`, "v2(2,own) v1(1,e1) none, exit 0"],
  ["a new host takes a canary's code from a retained event", `${FIRST}; v2 K app=2 @a; ev v2 R; join c`, "v2(2,e1) v2(2,e1) v2(2,e1), exit 0"],
  ["a new host takes two files that a retained event has promoted", `${FIRST}; v2 app=2 env=e2 @a; ev v2 R; join c`, "v2(2,e2) v2(2,e2) v2(2,e2), exit 0"],
  ["it takes files that went zone by zone before such an event", "v1 app=1 env=e1 @a; v1 app=1 env=e1 @b; ev v1 R; join c", "v1(1,e1) v1(1,e1) v1(1,e1), exit 0"],
  ["it takes none while another group is down", `${GROUPS}; down b; ev v1 R; join c; up b`, "v1(1,stage) v1(1,prod) none, exit 0"],
  ["a new host that is selected alone takes no canary's secret", "v1 app=1 env=prod; v1 K env=own @a; v2 K app=2 @a; join c; v2 @c", "v2(2,own) v1(1,prod) none, exit 1"],
  ["a canary's secret is not retained while the others are down", `${FIRST}; v1 K env=own @a; v2 K app=2 @a; down b; v2 S R; up b`, "v2(2,own) v1(1,e1), exit 1"],
  ["nor is one that replaced one of the payload's two files", `${FIRST}; v2 app=2 env=e2 @a; v2 K env=own @a; down b; v2 S R; up b`, "v2(2,own) v1(1,e1), exit 1"],
  ["a returning host refuses the successor of a canary's secret", `${FIRST}; v1 K env=own @a; v2 app=2 env=own2 @a; down b; v2 S R; up b`, "v2(2,own2) v1(1,e1), exit 0"],
  ["an event doesn't let -keep-files carry over a canary's secret", `${GROUPS}; v2 app=2 env=own @a; ev v2; v2 K app=2b`, "v2(2,own) v1(1,prod), exit 1"],
  ["a new secret finishes a promotion that failed", `${FIRST}; v2 K app=2 @a; v2 fail=a; v2 K env=e2`, "v2(2,e2) v2(2,e2), exit 0"],
  ["old code doesn't get a canary's label", `${FIRST}; v2 K app=2 @a; v2 K @b`, "v2(2,e1) v1(1,e1), exit 1"],
  ["nor does it with a new secret", `${GROUPS}; v2 K app=2 @a; v2 K env=own @b`, "v2(2,stage) v1(1,prod), exit 1"],
  ["nor if the canary's secret was sent again", `${GROUPS}; v2 app=2 env=stage @a; v2 K env=own @b`, "v2(2,stage) v1(1,prod), exit 1"],
  ["nor after two canaries", `${GROUPS}; v2 K app=2 @a; v3 K app=3 @a; v3 K @b`, "v3(3,stage) v1(1,prod), exit 1"],
  ["nor while the canary is down", `${FIRST}; v2 K app=2 @b; down b; v2 R K env=e2; up b`, "v1(1,e1) v2(2,e1), exit 1"],
  ["nor if that canary got two files", `${FIRST}; v2 app=2 env=e2 @b; down b; v2 R K env=e3; up b`, "v1(1,e1) v2(2,e2), exit 1"],
  ["nor if it is not selected", `${FIRST}; v2 K app=2 @b; down b; v2 K env=e2 @a; up b`, "v1(1,e1) v2(2,e1), exit 1"],
  ["the code is promoted with -file while the canary is down", `${FIRST}; v2 K app=2 @b; down b; v2 R K app=2; up b`, "v2(2,e1) v2(2,e1), exit 0"],
  ["a group keeps its secret while the other is down", `${GROUPS}; v2 app=2 env=own @b; down b; v2 K app=2 @a; up b`, "v2(2,stage) v2(2,own), exit 0"],
  ["a group that gets the code keeps its secret", `${FIRST}; v2 app=2 env=own @a; v2 K app=2 @b`, "v2(2,own) v2(2,e1), exit 0"],
  ["a group keeps its files if the payload changed none", `${GROUPS}; v2 app=1 env=stage @a; v2 K @b`, "v2(1,stage) v2(1,prod), exit 0"],
  ["or if it changed only the other group's secret", `${GROUPS}; v2 K env=own @a; v2 K @b`, "v2(1,own) v2(1,prod), exit 0"],
  ["a failed rollout to all hosts grants nothing", `${GROUPS}; v2 app=2 env=e2 fail=a; v2 @a; v2 S`, "v2(2,e2) v1(1,prod), exit 1"],

  ["-retain is refused while production is down", `${GROUPS}; down b; v2 R app=2 env=stage @a; up b`, "v1(1,stage) v1(1,prod), exit 1"],
  ["a forgotten production host refuses staging's version", `${GROUPS}; down b; prune b; v2 R app=2 env=stage @a; up b`, "v2(2,stage) v1(1,prod), exit 0"],
  ["so does one that only ever caught up", `${FIRST}; join c; down c; v2 R app=2 env=stage @a,b; up c`, "v2(2,stage) v2(2,stage) v1(1,e1), exit 0"],
  ["so does one that was rebuilt meanwhile", `${FIRST}; join c; down c; v2 R app=2 env=stage @a,b; lose c`, "v2(2,stage) v2(2,stage) none, exit 0"],
  ["it refuses a later event too", `${FIRST}; join c; down c; v2 R app=2 env=stage @a,b; lose c; ev v2`, "v2(2,stage) v2(2,stage) none, exit 0"],
  ["it refuses a later version that keeps the secret", `${FIRST}; join c; down c; v2 R app=2 env=stage @a,b; lose c; v3 K app=3`, "v2(2,stage) v2(2,stage) none, exit 1"],
  ["it takes files that are sent to it", `${FIRST}; join c; down c; v2 R app=2 env=stage @a,b; lose c; v2 app=2 env=e1 @c`, "v2(2,stage) v2(2,stage) v2(2,e1), exit 0"],
  ["it keeps code that only other hosts have", `${FIRST}; join c; down c; v1 R K env=e2 @a,b; lose c; v1 K env=e3 @c`, "v1(1,e2) v1(1,e2) v1(1,e3), exit 0"],
  ["the last zone retains while a host of the first is down", `${FIRST}; down b; v2 K app=2 @a,b; v2 R K app=2 @c; up b`, "v2(2,e1) v2(2,e1) v2(2,e1), exit 0"],

  ["a rollback spares production that joined later", "v1 app=1 env=stage @a; v2 K app=2 @a; p2 app=p2 env=prod @b; rb v1", "v1(1,stage) p2(p2,prod), exit 1"],
  ["production can then keep its files", `${SPARED}; p3 K app=p3 @b`, "v1(1,stage) p3(p3,prod), exit 0"],
  ["it can still roll back", `${SPARED}; rb @b`, "v1(1,stage) p1(p1,prod), exit 0"],
  ["it keeps its earlier sets", `${SPARED}; p3 app=p3 env=prod @b; rb p1 @b`, "v1(1,stage) p1(p1,prod), exit 0"],
  ["a payload that the others leave is marked bad for production too", `${GROUPS}; v2 app=2 env=own @a; v3 K app=3 @a; v3 K app=3 @b; rb v2; v4 K app=4 @b; rb @b`, "v2(2,own) v4(4,prod), exit 1"],
  ["repeating the rollback spares it again", `${SPARED}; rb v1`, "v1(1,stage) p2(p2,prod), exit 1"],
  ["it does so even if the version was for all hosts", "v1 app=1 env=e1; join c; p2 app=p2 env=prod @c; v2 K app=2 @a,b; rb v1", "v1(1,e1) v1(1,e1) p2(p2,prod), exit 1"],
  ["a rollback spares production after a failed rollout to all hosts", "p0 app=p0 env=prod @b; v1 app=1 env=stage fail=a; v1 @a; v2 K app=2 @a; p2 K app=p2 @b; rb v1", "v1(1,stage) p2(p2,prod), exit 1"],
  ["a host that is down doesn't follow such a rollback", "v1 app=1 env=stage @a; v2 R app=2 env=e2; down b; rb; up b", "v1(1,stage) v2(2,e2), exit 0"],
  ["a rollback spares a host that the version left out", "v1 app=1 env=e1; v2 K @a; v3 K app=3; rb v2", "v2(1,e1) v3(3,e1), exit 1"],
  ["a host that caught up rolls back to a version that it skipped", `${ZONES}; rb v2`, "v2(2,e1) v2(2,e1) v2(2,e1), exit 0"],
  ["a new host follows a rollback to a secret that went zone by zone", `${FIRST}; v1 K env=e2 @a; v1 K env=e2 @b; v2 R K app=2; join c; rb`, "v1(1,e2) v1(1,e2) v1(1,e2), exit 0"],
  ["it also does so while it is down", `${FIRST}; v1 K env=e2 @a; v1 K env=e2 @b; v2 R K app=2; join c; down c; rb; up c`, "v1(1,e2) v1(1,e2) v1(1,e2), exit 0"],
  ["a new host follows a rollback while it is down", `${FIRST}; v2 R K app=2; join c; down c; rb; up c`, "v1(1,e1) v1(1,e1) v1(1,e1), exit 0"],
  ["a canary that is down follows its rollback", `${FIRST}; v2 K app=2 @b; down b; rb; up b`, "v1(1,e1) v1(1,e1), exit 0"],
  ["a host that is down follows the rollback of a secret", `${FIRST}; v1 R K env=bad; down b; rb; up b`, "v1(1,e1) v1(1,e1), exit 0"],
  ["it also does so after a later release", `${FIRST}; v1 R K env=bad; down b; rb; v2 R K app=2; up b`, "v2(2,e1) v2(2,e1), exit 0"],
  ["it also does so if a filter selected it", `${FIRST}; v1 K env=bad @a,b; down b; rb @a,b; v2 R K app=2; up b`, "v2(2,e1) v2(2,e1), exit 0"],
  ["it keeps the secret if the rollback did not select it", `${FIRST}; v1 K env=e2; down b; rb @a; v2 R K app=2; up b`, "v2(2,e1) v1(1,e2), exit 0"],
  ["a later host returns to an earlier payload with the others", `${FIRST}; v2 R K app=2; join c; v1 R`, "v1(1,e1) v1(1,e1) v1(1,e1), exit 0"],
  ["it also does so after a version that went zone by zone", `${FIRST}; v2 K app=2 @a; v2 R K app=2 @b; join c; v1 R`, "v1(1,e1) v1(1,e1) v1(1,e1), exit 0"],
  ["a later host keeps its own secret from an earlier payload", `${FIRST}; v2 R K app=2; join c; v3 app=3 env=own @c; v1`, "v2(2,e1) v2(2,e1) v3(3,own), exit 1"],

  ["a forgotten host keeps its secret", `${OWN}; down b; prune b; v2 R K app=2; up b`, "v2(2,e1) v1(1,own), exit 0"],
  ["a host that is down keeps its secret", `${OWN}; down b; v2 R K app=2; up b`, "v2(2,e1) v1(1,own), exit 0"],
  ["it keeps its secret after a rollback too", `${OWN}; down b; v2 R K app=2; rb; up b`, "v1(1,e1) v1(1,own), exit 0"],
  ["it keeps a file that only it has", "v1 R app=1; v1 K env=own @b; down b; v2 R K app=2; up b", "v2(2,) v1(1,own), exit 0"],
  ["a host that only caught up gets no canary's secret", `${FIRST}; join c; down c; v1 K env=own @a,b; v2 R K app=2; up c`, "v2(2,own) v2(2,own) v1(1,e1), exit 0"],
  ["a forgotten host catches up to what was for all hosts", `${FIRST}; down b; prune b; v1 R K env=e2; v2 R K app=2; v3 R K app=3; up b`, "v3(3,e2) v3(3,e2), exit 0"],
  ["a forgotten host follows a drop", `${FIRST}; down b; prune b; v2 R K app=2 drop=env; v3 R app=3; up b`, "v3(3,) v3(3,), exit 0"],

  ["a host catches up to its group's secret", `${FIRST}; down b; v1 K env=e2 @a,b; v2 R K app=2; up b`, "v2(2,e2) v2(2,e2), exit 0"],
  ["a host gets its group's secret with the next version", `${FIRST}; down b; v1 K env=e2 @a,b; up b; v2 K app=2`, "v2(2,e2) v2(2,e2), exit 0"],
  ["a host gets its group's secret without -file", `${FIRST}; down b; v1 K env=e2 @a,b; up b; v1`, "v1(1,e2) v1(1,e2), exit 0"],
  ["a new host takes the retained set", `${FIRST}; v2 R K app=2 @a,b; join c`, "v2(2,e1) v2(2,e1) v2(2,e1), exit 0"],
  ["a new host keeps a secret that went zone by zone", "v1 app=1 env=e1; v1 K env=e2 @a; v1 K env=e2 @b; join c; v2 K app=2", "v2(2,e2) v2(2,e2) v2(2,e2), exit 0"],
  ["a new host takes a promotion", "v1 app=1 env=e1; v2 K app=2 @a; join c; v2 S", "v2(2,e1) v2(2,e1) v2(2,e1), exit 0"],
  ["it takes both if it is selected alone", "v1 app=1 env=e1; v1 K env=e2 @a; v1 K env=e2 @b; v2 K app=2 @a; join c; v2 @c", "v2(2,e2) v1(1,e2) v2(2,e2), exit 0"],
  ["a new host takes a rollout that selects it", "v1 app=1 env=e1 @a; v1 @b", "v1(1,e1) v1(1,e1), exit 0"],

  ["-drop removes a file", `${FIRST}; v2 R app=2 drop=env`, "v2(2,) v2(2,), exit 0"],
  ["-drop removes a kept file", `${FIRST}; v1 R K drop=env`, "v1(1,) v1(1,), exit 0"],
  ["-drop can be repeated", `${FIRST}; v2 R app=2 drop=env x2`, "v2(2,) v2(2,), exit 0"],
  ["a rollback removes a file", "v1 R app=1; v2 R app=2 env=e1; rb", "v1(1,) v1(1,), exit 0"],
  ["an earlier payload doesn't remove a file", "v1 R app=1; v2 R app=2 env=e1; v1", "v2(2,e1) v2(2,e1), exit 1"],

  ["an earlier payload doesn't revive a secret", `${FIRST}; v2 R K app=2; v2 R K env=e2; v1`, "v2(2,e2) v2(2,e2), exit 1"],
  ["the first group's rollback succeeds although the value stays", `${ROTATED}; rb v1 @b`, "v2(2,own) v1(1,e1), exit 0"],
  ["a rotation can be rolled back", `${FIRST}; v2 R K app=2; v2 R K env=e2; rb`, "v2(2,e1) v2(2,e1), exit 0"],
  ["a rebuilt archive doesn't block a rollback", `${FIRST}; v2 R K app=2; v2 R K app=2b; rb v1`, "v1(1,e1) v1(1,e1), exit 0"],
  ["-keep-files never keeps code", `${FIRST}; v2 R K app=2; v2 R app=2b env=e2; rb v1 K`, "v1(1,e2) v1(1,e2), exit 0"],
  ["a secret that was sent again unchanged is not code", `${FIRST}; v2 R app=2 env=e1; v2 R K env=e2; rb v1 K`, "v1(1,e2) v1(1,e2), exit 0"],
  ["a file that a later payload changed is code", `${FIRST}; v2 R app=2 env=e2; v2 R K env=e3; rb v1`, "v1(1,e1) v1(1,e1), exit 0"],
  ["-auto-rollback is not refused", `${FIRST}; v2 K app=2 @a fail=a; v2 K env=e2 @a; v2 A app=2 env=e2 fail=b`, "v1(1,e1) v1(1,e1), exit 1"],
  ["new and returning hosts get the kept files", `${FIRST}; v2 R K app=2; v2 R K env=e2; down b; rb v1 K; up b; join c`, "v1(1,e2) v1(1,e2) v1(1,e2), exit 0"],
  ["a rollback with -keep-files can be finished", `${FIRST}; v2 R K app=2; v2 R K env=e2; rb v1 K fail=b; rb v1 K`, "v1(1,e2) v1(1,e2), exit 0"],
  ["it can be finished if it failed on the only host", `${FIRST}; v2 K app=2 @a; v2 K env=e2 @a; rb v1 K @a fail=a; rb v1 K @a`, "v1(1,e2) v1(1,e1), exit 0"],
  ["a plain rollback doesn't finish it with the old secret", `${FIRST}; v2 K app=2 @a fail=a; v2 K env=e2 @a; rb v1 K fail=a; rb`, "v1(1,e2) v1(1,e1), exit 1"],
  ["it keeps the update that a failed rollback has restored", `${FIRST}; v2 K app=2; v2 K env=e2; v2 K env=e3; rb fail=a; rb v1 K @a`, "v1(1,e2) v2(2,e3), exit 0"],
  ["it finds the earlier files if only other hosts have them", `${FIRST}; v2 R K app=2; v2 R K env=e2; join c; rb v1 K @c`, "v2(2,e2) v2(2,e2) v1(1,e2), exit 0"],
  ["it can be repeated", `${FIRST}; v2 R K app=2; v2 R K env=e2; rb v1 K x2`, "v1(1,e2) v1(1,e2), exit 0"],
  ["it can be repeated if no host began it", `${FIRST}; v2 R K app=2; v2 R K env=e2; rb v1 K nobuild; rb v1 K`, "v1(1,e2) v1(1,e2), exit 0"],
  ["later commands build on the kept files", `${FIRST}; v2 R K app=2; v2 R K env=e2; rb v1 K; v3 R K app=3; rb v1`, "v1(1,e2) v1(1,e2), exit 0"],
  ["a host that is down doesn't get another host's kept update", `${FIRST}; v2 R K app=2; down b; prune b; v2 K env=own @a; rb v1 K; v3 K app=3 @a; rb; v4 R K app=4; up b`, "v4(4,own) v2(2,e1), exit 0"],
  ["a host that is down keeps its update", `${FIRST}; v2 R K app=2; v2 K env=own @b; down b; rb v1; up b`, "v1(1,e1) v2(2,own), exit 0"],
  ["a host that missed a rotation doesn't go back to the old secret", `${FIRST}; down b; v1 K env=e2; v2 R K app=2; up b; rb @b`, "v2(2,e2) v2(2,e2), exit 1"],
  ["a host keeps the set that last worked, even if a rollback has marked it", "v1 app=1 env=e1; v2 K app=2; rb fail=a; v2 K app=4 S A fail=b", "v1(1,e1) v2(2,e1), exit 1"],
  ["a rollback doesn't retain a canary for a failing host that was left out", `${FIRST}; v2 R K fail=b; break v1; rb v1; v3 K @a; down b; v4 R K env=e5; nobuild b; up b; fix b; rb v3`, "v3(1,e1) v1(1,e1), exit 1"],
  ["a file is code if a later payload changed it on the last host only", `${FIRST}; v2 R K; v3 K app=3 @b; v2 R K app=4; rb v1 K`, "v1(1,e1) v1(1,e1), exit 0"],
  ["a host that joined after a payload went zone by zone gets its code with a new secret", `${FIRST}; v2 K app=2 @a; v2 K app=2 @b; v2 K env=e3 stop=1; join c; v2 R K env=e6`, "v2(2,e6) v2(2,e6) v2(2,e6), exit 0"],
];

for (const [situation, sequence, expected] of ENDS) {
  Deno.test(`Files: ${situation}`, async () => {
    const hosts = /[@, ]c\b/.test(sequence) && !sequence.includes("join c") ? ["a", "b", "c"] : ["a", "b"];
    const { act, end, story } = await play(sequence, hosts);
    equal(`${end.split(", ")[0]}, exit ${act.exitCode}`, expected, story);
  });
}

const lastCommand = (text) => /run: (serf .*)$/m.exec(text)[1];
const quotedCommand = (text) => /`(serf .*?)`/.exec(text)[1];
const lastQuotedCommand = (text) => /`(serf [^`]*)`$/.exec(text)[1];

/** The refused sequence, its message, which of its commands is pasted, and the end. */
// deno-fmt-ignore
const REFUSALS = [
  [`${FIRST}; v2 R app=2`, /lacks the file env, which a and b would lose\. To keep it, .*\. To remove it, add -drop=env$/, quotedCommand, "v2(2,e1) v2(2,e1), retained v2"],
  [`${GROUPS}; v2 app=2`, /lacks the file env, which a and b would lose/, quotedCommand, "v2(2,stage) v2(2,prod), nothing retained"],
  [`${GROUPS}; join c; v2 app=2`, /, and then send all files to c with -node\./, quotedCommand, "v2(2,stage) v2(2,prod) none, nothing retained"],
  [`${OWN}; v2 K app=2 @b; v2 S R`, /would change the file env on a, but were not sent there/, lastCommand, "v2(2,e1) v2(2,own), retained v1"],
  [`${OWN}; v2 K app=2 @b; v2 S R`, /Only files that all hosts have can be retained/, quotedCommand, "v2(2,new) v2(2,new), retained v2"],
  [`${FIRST}; v3 app=3 env=e2 @a; v2 app=2 env=e3 @a; v2 S R`, /To send your copies of the files app and env to b, run/, lastCommand, "v2(2,e3) v2(2,new), retained v1"],
  [`${FIRST}; v3 K app=2 @a; v2 app=2 env=e2 @a; v2 S`, /To send your copy of the file app to b, run/, quotedCommand, "v2(2,e2) v2(2,new), retained v1"],
  [`${FIRST}; v2 app=2 env=e2 @a; v2 K env=own @a; v2 S R`, /Only files that all hosts have can be retained/, quotedCommand, "v2(2,new) v2(2,new), retained v2"],
  [`${GROUPS}; v2 app=2 env=own @a; v2 S`, /To leave the file env unchanged there/, lastQuotedCommand, "v2(2,own) v2(2,prod), nothing retained"],
  [`${FIRST}; v3 K app=2 @a; v2 K env=e2 @a; v2 S`, /To send your copy of the file app to b/, quotedCommand, "v2(2,e2) v2(2,new), retained v1"],
  [`${GROUPS}; lose b; v1 @b`, /To send your copies of the files app and env to b, run: serf rollout -node=b -file/, lastCommand, "v1(1,stage) v1(2,new), nothing retained"],
  [`${FIRST}; v2 R K app=2; v2 R K env=e2; v1`, /To send your copy of the file env to a and b/, lastCommand, "v1(2,new) v1(2,new), retained v2"],
  ["v1 R app=1; v2 R app=1 env=e1; v1 R", /lacks the file env/, quotedCommand, "v1(2,e1) v1(2,e1), retained v1"],
  [`${OWN}; v1 R`, /only one set can be retained: 'v1@\w+' on a; 'v1@\w+' on b/, lastCommand, "v1(1,new) v1(1,new), retained v1"],
  [`${FIRST}; v2 R K app=2; v2 R K env=e2; rb v1`, /would undo a separate update of the file env on a and b/, lastCommand, "v1(1,e2) v1(1,e2), retained v1"],
  [`${FIRST}; v2 R K app=2; v2 R K env=e2; rb v1`, /To restore all the old files/, quotedCommand, "v1(1,e1) v1(1,e1), retained v1"],
  [`${FIRST}; v2 R K app=2; v2 R K env=e2; rb K`, /The last release changed only the file env/, lastCommand, "v1(1,e2) v1(1,e2), retained v1"],
  [`${FIRST}; v2 K app=2 @a fail=a; v2 K env=e2 @a; rb v1 K fail=a; rb`, /would undo a separate update of the file env on a/, lastCommand, "v1(1,e2) v1(1,e1), retained v1"],
  [`${FIRST}; v2 R K app=2 fail=b; v2 K env=own @a; rb`, /To go to v1, run: serf rollback -keep-files -node=a/, lastCommand, "v1(1,own) v1(1,e1), retained v1"],
  ["v1 app=1 env=e1; v2 K app=2; rb; v1 K env=e2; rb v2", /No live member has the files of v2/, lastCommand, "v1(1,e1) v1(1,e1), nothing retained"],
  ["v1 app=1 env=e1; v2 K app=2; v2 K env=own @b; rb v1", /separate update of the file env on b\./, lastCommand, "v1(1,e1) v1(1,own), nothing retained"],
  [`${FIRST}; v2 R K app=2; v2 K env=own @b; rb v1 K`, /separate update of the file env on b\./, quotedCommand, "v1(1,e1) v1(1,e1), retained v1"],
];

for (const [sequence, pattern, commandIn, expected] of REFUSALS) {
  Deno.test(`'${sequence}' is refused with ${pattern}, and its command works`, async () => {
    const { player, act, story } = await play(sequence);
    ok(isRefused(act), story);
    match(act.output.at(-1), pattern);
    equal(await paste(player, commandIn(act.output.at(-1)), { app: "2", env: "new" }), expected, story);
  });
}

Deno.test("A host that refuses its catch-up stays in service, and says which command sends the file", async () => {
  const { player } = await play(`${OWN}; down b; v2 R K app=2; up b`);
  const { world } = player;
  const { output } = await world.run(world.hosts[0], "deployed deploy");
  match(output, /v2@?\w* would change the file env, but that was not meant for this host/);
  match((await world.run(world.hosts[0], "members -tag web=.+")).output, /^b /m);
  const command = quotedCommand(output);
  equal(
    await paste(player, command.replace(" -file=env", ""), { app: "2" }),
    "v2(2,e1) v2(2,own), retained v2",
  );
  equal(await paste(player, command, { env: "e1" }), "v2(2,e1) v2(2,e1), retained v2");
});

Deno.test("A host that a rollback spares doesn't count as a failure, and its message has a command", async () => {
  const { player, act, story } = await play(
    "v1 app=1 env=stage @a,c; v2 K app=2 @a,c; p2 app=p2 env=prod @b; rb v1",
    ["a", "b", "c"],
  );
  deepEqual(act.runs.map(({ host }) => host), ["a", "c"], story);
  const line = act.output.find((each) => each.startsWith("b "));
  match(line, /FAILED .* it must not get the files app and env of 'v1@\w+'/);
  match(await paste(player, quotedCommand(line), { app: "1", env: "prod" }), /^v1\(1,stage\) v1\(1,prod\) /);
});

Deno.test("A new host takes no canary's secret after a release with too many targets to list", async () => {
  const hosts = ["a", ...Array.from({ length: 8 }, (_, index) => `${"long".repeat(14)}${index}`)];
  const { act, story } = await play(
    "v1 app=1 env=prod; v1 K env=own @a; v2 K app=2 @a; join c; v2 @c",
    hosts,
  );
  ok(isRefused(act), story);
});

Deno.test("A message about a missing .env doesn't suggest -drop for 'serf app'", async () => {
  const { player } = await play("v1 app=1");
  await paste(player, "rollout -file=app -file=.env deploy v2", { app: "2", ".env": "A=1" });
  const { output } = await player.world.run(player.world.hosts[0], "rollout -file=app deploy v3");
  match(output, /To keep it, run .* For 'serf app', send an empty \.env instead$/m);
});

Deno.test("A -tag filter selects a host that the cluster has forgotten, if the host has the tag", async () => {
  for (const [role, expected] of [["web", "v2(2,e2)"], ["db", "v1(1,e1)"], ["preweb", "v1(1,e1)"]]) {
    const { player } = await play(`${FIRST}; down b; prune b`, ["a", "b"], ({ world }) => {
      world.host("a").reconfigure({ tags: { role: "web" } });
      world.host("b").reconfigure({ tags: { role } });
    });
    await paste(player, "rollout -retain -tag role=web -file=app -file=env deploy v2", {
      app: "2",
      env: "e2",
    });
    equal((await player.play(parseStep("up b"))).after.get("b").version.text, expected);
  }
});

Deno.test("A rollout that was queued behind one that adds a file is refused at its turn", async () => {
  const { player } = await play("v1 R app=1; v2 R app=2 env=e1 upto=1; v3 R app=3 upto=0");
  await player.world.pass(700_000);
  const [, , queued] = player.acts;
  match(queued.output.at(-1), /lacks the file env/);
  ok(!player.world.runs.some(({ payload }) => payload === "v3"));
});

Deno.test("An archive may be renamed, but not replaced by an unrelated one", async () => {
  const { player } = await play("v0 app=0");
  const { world } = player;
  const files = {
    "app-1.2.tgz": "1",
    "app-1.3.tgz": "2",
    "app-3fa9c1d.tgz": "3",
    "keys.tgz": "4",
    "serf.sig": "5",
  };
  await paste(player, "rollout -retain -drop=app -file=app-1.2.tgz -file=serf.sig deploy v1", files);
  await player.play(parseStep("down b"));
  await paste(
    player,
    "rollout -retain -file=app-1.3.tgz deploy v2 && rollout -retain -file=app-3fa9c1d.tgz deploy v3",
  );
  await player.play(parseStep("up b"));
  await player.rest(10_000);
  deepEqual([...world.host("b").runs.at(-1).files.keys()], ["app-3fa9c1d.tgz"]);
  match(
    (await world.run(world.hosts[0], "rollout -file=keys.tgz deploy v4")).output,
    /lacks the file app-3fa9c1d\.tgz/,
  );
  await paste(player, "rollout -file=app-1.2.tgz deploy v3 && rollback deploy v2");
  deepEqual([...world.host("a").runs.at(-1).files.keys()], ["app-1.3.tgz"]);
});

Deno.test("The last group's rollback fails if the undone version stays retained, and says how to delete it", async () => {
  const { player, act } = await play(`${FIRST}; v2 R K app=2; v2 K env=own @b; rb v1`);
  const end = await paste(player, lastCommand(act.output.at(-1)), {}, 1);
  equal(end, "v1(1,e1) v1(1,own), retained v2");
  const { output } = player.world.commands.at(-1);
  equal(await paste(player, quotedCommand(output)), "v1(1,e1) v1(1,own), nothing retained");
});

Deno.test("A refusal about a payload that only an unreachable host has names that host", async () => {
  const canary = `${GROUPS}; v2 app=2 env=own @b; down b`;
  match((await play(`${canary}; v2 K app=2`)).act.output.at(-1), /Add -file=env\. If .* leave out b /);
  match(
    (await play(`${canary}; v2 K @a`)).act.output.at(-1),
    /Add -file=app -file=env\. If .* agent on b first$/,
  );
});

Deno.test("The advice for a forgotten file doesn't keep a renamed archive", async () => {
  const { player } = await play("v0 app=0 env=e1");
  const { world } = player;
  const files = { "app-1.2.tgz": "1", "app-1.3.tgz": "2" };
  await paste(player, "rollout -retain -keep-files -drop=app -file=app-1.2.tgz deploy v1", files);
  const { output } = await world.run(world.hosts[0], "rollout -retain -file=app-1.3.tgz deploy v2");
  await paste(player, quotedCommand(output));
  deepEqual([...world.host("b").runs.at(-1).files.keys()].sort(), ["app-1.3.tgz", "env"]);
});

Deno.test("The advice of a plain rollback selects only the hosts that it would move", async () => {
  const { story } = await play("v1 app=1 env=e1; v2 K app=3 fail=b; v2 K env=e4 @a; break v1; rb; paste; rb");
  match(lastCommand(story.slice(story.lastIndexOf("$ rb"))), /^serf rollback -keep-files -node=a deploy /);
});

Deno.test("A signed version is only restored whole", async () => {
  const { player } = await play("v0 app=0");
  const { world } = player;
  const sign = (file, payload, text) =>
    paste(player, `rollout -keep-files -file=${file} -file=serf.sig deploy ${payload}`, {
      [file]: text,
      "serf.sig": text,
    });
  await sign("env", "v1", "e1");
  await sign("app", "v2", "2");
  await sign("env", "v2", "e2");
  for (const flags of ["", "-keep-files "]) {
    match(
      (await world.run(world.hosts[0], `rollback ${flags}deploy v1`)).output,
      /file env on a and b\. A signed version/,
    );
  }
  const { output } = await world.run(world.hosts[0], "rollback deploy v1");
  match(await paste(player, lastCommand(output)), /^v1\(0,e1\) v1\(0,e1\)/);
});

Deno.test("Without encryption, a leader sends no new files unless it is allowed to, but still rolls back", async () => {
  const { player } = await play(`${FIRST}; v2 R K app=2`);
  const { world } = player;
  const [leader] = world.hosts;
  leader.reconfigure({ options: { ...leader.spec.options, allow_unencrypted_files: false } });
  void leader.upgrade();
  await world.pass(20_000);
  match(
    (await player.play(parseStep("v3 R K app=3"))).output.at(-1),
    /encryption is not enforced.* allow_unencrypted_files/,
  );
  equal(
    await paste(player, "rollback deploy && rollout -keep-files deploy v1"),
    "v1(1,e1) v1(1,e1), retained v1",
  );
});

Deno.test("A rollback to a failed set is refused for that reason, even if it would also undo an update", async () => {
  const { story } = await play("v1 app=1 env=e1; v1 K env=e2 fail=b; v2 K app=3; rb");
  match(story, /a would go back to 'v1@\w+', which failed during its rollout/);
});

const FAILED_UPDATE = "v1 app=1 env=e1; v1 K env=e2 fail=b; v2 K app=3";

for (const rollback of ["rb", "rb v1", "rb @b"]) {
  Deno.test(`The advice of "${rollback}" doesn't rebuild a set that failed`, async () => {
    const { story } = await play(`${FAILED_UPDATE}; ${rollback}; paste`);
    match(story, /change these files: app, env|failed or was rolled back when it had this update/);
    match(story, /b v1\(1,e1\); retained: nothing\s*$/);
  });
}

Deno.test("A rollback with -keep-files warns if it rebuilds a set that failed", async () => {
  const { story, player: { world } } = await play(`${FAILED_UPDATE}; rb @b`);
  const command = story.match(/To keep the update anyway, run `serf (.*?)`/)[1].replaceAll("'", "");
  const { output } = await world.run(world.hosts[0], command);
  match(output, /'v1@\w+' failed during its rollout, and is being released again/);
});
