/** A host uses the newest copy of a secret that was sent to it, or else it waits. See files.md. */
import { FIRST, GROUPS, testEnds } from "./sequence_play.ts";

testEnds(
  "Secrets",
  `
a rollout without -file keeps a host's secret | ${GROUPS}; v1 @b | v1(1,stage) v1(1,prod), exit 0
a rollout without -file keeps each host's secret | ${GROUPS}; v1 | v1(1,stage) v1(1,prod), exit 0
an event keeps each host's secret | ${GROUPS}; ev v1 | v1(1,stage) v1(1,prod), exit 0
a retained event keeps each host's secret | ${GROUPS}; down b; ev v1 R; up b | v1(1,stage) v1(1,prod), exit 0
each host returns to an earlier payload with its own secret | ${GROUPS}; v2 K app=2 @a; v2 K app=2 @b; v1 | v1(1,stage) v1(1,prod), exit 0
so does a host that never ran that payload | ${FIRST}; v2 R K app=2; join c; v3 app=3 env=own @c; v1 | v1(1,e1) v1(1,e1) v1(1,own), exit 0
an earlier payload removes no secret | v1 R app=1; v2 R app=2 env=e1; v1 | v1(1,e1) v1(1,e1), exit 0
-retain accepts hosts whose secrets differ | ${FIRST}; v1 K env=own @b; v1 R | v1(1,e1) v1(1,own), exit 0
a host that dropped the secret stays without it | ${FIRST}; v2 app=2 drop=env @b; v2 R K app=2 | v2(2,e1) v2(2,), exit 0
a host waits if it missed a rotation whose only user has another secret now | v1 app=1 env=e1; down b; v1 K env=e2; up b; v1 K env=stage @a; v2 K app=2 | v2(2,stage) v1(1,e1), exit 2

a rebuilt host fetches its secret from its group | v1 app=1 env=prod @b,c; v1 app=1 env=stage @a; lose b; v1 @b | v1(1,stage) v1(1,prod) v1(1,prod), exit 0
it finds its own among three | v1 app=1 env=prod @b,c; v1 app=1 env=stage @a; lose c; v1 | v1(1,stage) v1(1,prod) v1(1,prod), exit 0
a rebuilt host gets no other group's secret | ${GROUPS}; lose b; v1 @b | v1(1,stage) none, exit 1
it gets neither of two other groups' secrets | v1 app=1 env=prod @c; v1 app=1 env=qa @b; v1 app=1 env=stage @a; lose c; v1 | v1(1,stage) v1(1,qa) none, exit 2
it gets no secret that was replaced while it was down | v1 app=1 env=e1; down b; v2 K env=e2; up b; lose b; v2 K env=own @a; v3 K app=3 | v3(3,own) none, exit 2
an event gives it no other group's secret | ${GROUPS}; lose b; ev v1 | v1(1,stage) none, exit 0
nor does a retained event | ${GROUPS}; down b; ev v1 R; lose b | v1(1,stage) none, exit 0
nor does a catch-up | ${FIRST}; join c; down c; v2 R app=2 env=stage @a,b; lose c | v2(2,stage) v2(2,stage) none, exit 0
nor does an event after that catch-up | ${FIRST}; join c; down c; v2 R app=2 env=stage @a,b; lose c; ev v2 | v2(2,stage) v2(2,stage) none, exit 0
it takes a secret that is sent to it | ${FIRST}; join c; down c; v2 R app=2 env=stage @a,b; lose c; v2 app=2 env=e1 @c | v2(2,stage) v2(2,stage) v2(2,e1), exit 0
a new host gets no secret that went to each other host by name | v1 app=1 env=e1 @a; v1 app=1 env=e1 @b; ev v1 R; join c | v1(1,e1) v1(1,e1) none, exit 0
nor does it get one while another group is down | ${GROUPS}; down b; ev v1 R; join c; up b | v1(1,stage) v1(1,prod) none, exit 0
a rollout that selects only such a host fails | v1 app=1 env=e1 @a; v1 @b | v1(1,e1) none, exit 1
a new host takes the retained version, and the secret that went to all hosts | ${FIRST}; v2 R K app=2 @a,b; join c | v2(2,e1) v2(2,e1) v2(2,e1), exit 0

-retain gives a host that is down the code, but not the canary's secret | ${GROUPS}; down b; v2 R app=2 env=stage @a; up b | v2(2,stage) v2(2,prod), exit 0
the same holds for a host that the cluster has forgotten | ${GROUPS}; down b; prune b; v2 R app=2 env=stage @a; up b | v2(2,stage) v2(2,prod), exit 0
the same holds for a host that only ever caught up | ${FIRST}; join c; down c; v2 R app=2 env=stage @a,b; up c | v2(2,stage) v2(2,stage) v2(2,e1), exit 0
a host that is down keeps its own secret in its catch-up | ${FIRST}; v1 K env=own @b; down b; v2 R K app=2; up b | v2(2,e1) v2(2,own), exit 0
so does a forgotten host | ${FIRST}; v1 K env=own @b; down b; prune b; v2 R K app=2; up b | v2(2,e1) v2(2,own), exit 0
it keeps a secret that only it has | v1 R app=1; v1 K env=own @b; down b; v2 R K app=2; up b | v2(2,) v2(2,own), exit 0
a host that only caught up gets no secret that went to the others | ${FIRST}; join c; down c; v1 K env=own @a,b; v2 R K app=2; up c | v2(2,own) v2(2,own) v2(2,e1), exit 0
a forgotten host catches up to a secret that went to all hosts | ${FIRST}; down b; prune b; v1 R K env=e2; v2 R K app=2; v3 R K app=3; up b | v3(3,e2) v3(3,e2), exit 0
a forgotten host follows a drop | ${FIRST}; down b; prune b; v2 R K app=2 drop=env; v3 R app=3; up b | v3(3,) v3(3,), exit 0
a host catches up to its group's secret | ${FIRST}; down b; v1 K env=e2 @a,b; v2 R K app=2; up b | v2(2,e2) v2(2,e2), exit 0
a host gets its group's secret with the next version | ${FIRST}; down b; v1 K env=e2 @a,b; up b; v2 K app=2 | v2(2,e2) v2(2,e2), exit 0
a host gets its group's secret without -file | ${FIRST}; down b; v1 K env=e2 @a,b; up b; v1 | v1(1,e2) v1(1,e2), exit 0

a failed rollout that dropped a host's secret leaves it in place | ${FIRST}; v1 K env=stage @b; v2 app=2 drop=env @b fail=b; v2 R K app=2 | v2(2,e1) v2(2,stage), exit 0
a host returns to the common secret if its own never worked | ${FIRST}; v1 K env=e2 @b fail=b; v2 app=2 drop=env @b fail=b; v2 R K app=2 | v2(2,e1) v2(2,e1), exit 0
a rotation that failed on its first host is not kept | v1 app=1 env=e1; v2 K env=typo fail=a; v1 @a; down b; v3 K app=3 | v3(3,e1), exit 0
a stopped rotation stays where it worked | v1 app=1 env=e1; v2 K env=e2 stop=1; v1 @a; down b; v3 K app=3 | v3(3,e2), exit 0
it also stays on a host that was down since | ${FIRST}; v1 K env=e2 stop=1; down a; v2 R K app=2; up a; v9 app=9 | v9(9,e2) v9(9,e1), exit 0
a failed rotation stays on a host that was down since | join c; v1 app=1 env=e1; v2 K app=2 A fail=a; v3 K env=e2 fail=c; down b; v1 @a,c; v4 K app=4; up b; v9 app=9 | v9(9,e2) v9(9,e2) v9(9,e1), exit 0
it doesn't stay on a host on which it failed | ${FIRST}; v1 K env=e2 @b fail=b; down b; v2 R K app=2; up b; v9 app=9 | v9(9,e1) v9(9,e1), exit 0
a canary's secret reaches nobody else through an earlier rollout that failed | v1 app=1 env=e1; down b; v2 K env=stage fail=a; v2 K env=stage @a; v3 K app=3; up b; v9 app=9 | v9(9,stage) v9(9,e1), exit 0
a host is repaired by sending the old secret again | v1 app=1 env=e1; v1 K env=typo @b fail=b; v1 K env=e1 @b; down b; v2 K app=2 | v2(2,e1), exit 0
a rotation can be finished on the host on which it failed | join c; v1 app=1 env=e1; down c; v1 K env=e2 fail=b; v1 K env=e2 @b; v2 K app=2 | v2(2,e2) v2(2,e2), exit 0
a host waits if its only secret was never prepared | v1 app=1 env=stage @a; v1 app=1 env=prod @b nobuild; v2 K app=2 | v2(2,stage) none, exit 2
`,
);
