/** What a rollback does to the secrets. See the table in files.md. */
import { FIRST, GROUPS, testEnds } from "./sequence_play.ts";

testEnds(
  "Rollback",
  `
a rotation can be rolled back | ${FIRST}; v2 R K app=2; v2 R K env=e2; rb | v2(2,e1) v2(2,e1), exit 0
-auto-rollback repairs a host that was behind | ${FIRST}; down b; v2 R K env=e2; nobuild b; up b; fix b; v2 R K env=e3 S A fail=b | v2(1,e2) v1(1,e2), exit 1
a plain one removes a secret that came with the version | v1 R app=1; v2 R app=2 env=e1; rb | v1(1,) v1(1,), exit 0
a return to an earlier payload can be rolled back | ${GROUPS}; v2 K app=2 @a; v2 K app=2 @b; v1; rb | v2(2,stage) v2(2,prod), exit 0
so can an event that returned to it | ${GROUPS}; v2 K app=2 @a; v2 K app=2 @b; ev v1; rb | v2(2,stage) v2(2,prod), exit 0
-auto-rollback also undoes the secret that repaired the canary | ${FIRST}; v2 K app=2 @a fail=a; v2 K env=e2 @a; v2 A app=2 env=e2 fail=b | v1(1,e1) v1(1,e1), exit 1
a host that is down follows the rollback of a secret | ${FIRST}; v1 R K env=bad; down b; rb; up b | v1(1,e1) v1(1,e1), exit 0
it also does so after a later release | ${FIRST}; v1 R K env=bad; down b; rb; v2 R K app=2; up b | v2(2,e1) v2(2,e1), exit 0
it also does so if a filter selected it | ${FIRST}; v1 K env=bad @a,b; down b; rb @a,b; v2 R K app=2; up b | v2(2,e1) v2(2,e1), exit 0
it also does so if only it got the secret | ${FIRST}; v1 env=e2 @b; down b; v1 K @a x2; rb; up b | v1(1,e1) v1(1,e1), exit 0
it keeps the secret if the rollback did not select it | ${FIRST}; v1 K env=e2; down b; rb @a; v2 R K app=2; up b | v2(2,e1) v2(2,e2), exit 0
a host that missed a rotation keeps the new secret when it rolls back | ${FIRST}; down b; v1 K env=e2; v2 R K app=2; up b; rb @b | v2(2,e2) v1(1,e2), exit 0
a new host follows a rollback while it is down | ${FIRST}; v2 R K app=2; join c; down c; rb; up c | v1(1,e1) v1(1,e1) v1(1,e1), exit 0
a canary that is down follows its rollback | ${FIRST}; v2 K app=2 @b; down b; rb; up b | v1(1,e1) v1(1,e1), exit 0
a host that is down doesn't follow one to a version that went only to others | v1 app=1 env=stage @a; v2 R app=2 env=e2; down b; rb; up b | v1(1,stage) v2(2,e2), exit 0
a host that caught up rolls back to a version that it skipped | ${FIRST}; down b; v2 K app=2 @a; v2 K app=2 @b,c; v3 K app=3 @a; v3 R K app=3 @b,c; up b; rb v2 | v2(2,e1) v2(2,e1) v2(2,e1), exit 0
a new host that waits for its secret doesn't hold it up | ${FIRST}; v1 K env=e2 @a; v1 K env=e2 @b; v2 R K app=2; join c; rb | v1(1,e2) v1(1,e2) none, exit 0
it undoes only the rotation that followed a failed release | ${FIRST}; v2 R K app=2 fail=b; v2 K env=own @a; rb | v2(2,e1) v2(2,e1), exit 0
-keep-files is refused if the last change was only a secret | ${FIRST}; v2 R K app=2; v2 R K env=e2; rb K | v2(2,e2) v2(2,e2), exit 1
a host keeps the files that last worked, even if a rollback has marked them | v1 app=1 env=e1; v2 K app=2; rb fail=a; v2 K app=4 S A fail=b | v1(1,e1) v2(2,e1), exit 1

a named one keeps each host's secret | v1 app=1 env=e1; v2 K app=2; v2 K env=own @b; rb v1 | v1(1,e1) v1(1,own), exit 0
it moves a group that never ran the version, which keeps its secret | v1 app=1 env=stage @a; v2 K app=2 @a; p2 app=p2 env=prod @b; rb v1 | v1(1,stage) v1(1,prod), exit 0
it also moves a host that joined later | v1 app=1 env=e1; join c; p2 app=p2 env=prod @c; v2 K app=2 @a,b; rb v1 | v1(1,e1) v1(1,e1) v1(1,prod), exit 0
it also moves a host that the version left out | v1 app=1 env=e1; v2 K @a; v3 K app=3; rb v2 | v2(1,e1) v2(1,e1), exit 0
it can be done one host at a time | ${FIRST}; v2 R K app=2; v2 K env=own @a; rb v1 K @a; rb v1 | v1(1,own) v1(1,e1), exit 0
the first host's rollback succeeds although the value stays | ${FIRST}; v2 R K app=2; v2 K env=own @a; rb v1 @b | v2(2,own) v1(1,e1), exit 0
a host that is down follows it with its own secret | ${FIRST}; v2 R K app=2; v2 K env=own @b; down b; rb v1; up b | v1(1,e1) v1(1,own), exit 0
a new host gets the secret that went to all hosts | ${FIRST}; v2 R K app=2; v2 K env=own @a; rb v1 K @a; down b; rb v1; up b; join c | v1(1,own) v1(1,e1) v1(1,e1), exit 0
a host that is down follows a rollback after a rotation zone by zone | ${FIRST}; v2 R K app=2; v2 K env=e2 @a; v2 K env=e2 @b; down b; rb v1 K; up b | v1(1,e2) v1(1,e2), exit 0
a host that is down follows it with the rotated secret | ${FIRST}; v2 R K app=2; v2 R K env=e2; down b; rb v1 K; up b | v1(1,e2) v1(1,e2), exit 0
so does a new host | ${FIRST}; v2 R K app=2; v2 R K env=e2; down b; rb v1 K; up b; join c | v1(1,e2) v1(1,e2) v1(1,e2), exit 0
it finds the earlier files if only other hosts have them | ${FIRST}; v2 R K app=2; v2 R K env=e2; join c; rb v1 K @c | v2(2,e2) v2(2,e2) v1(1,e2), exit 0
a host that is down keeps its own secret after a release is rolled back | ${FIRST}; v1 K env=own @b; down b; v2 R K app=2; rb; up b | v1(1,e1) v1(1,own), exit 0
a forgotten host doesn't get the secret that another host kept | ${FIRST}; v2 R K app=2; down b; prune b; v2 K env=own @a; rb v1 K; v3 K app=3 @a; rb; v4 R K app=4; up b | v4(4,own) v4(4,e1), exit 0
a rebuilt archive doesn't block a rollback | ${FIRST}; v2 R K app=2; v2 R K app=2b; rb v1 | v1(1,e1) v1(1,e1), exit 0
nor does one whose promotion failed | ${FIRST}; v2 K app=2 @a; v2 R K app=2b S A fail=b; v2 R K app=2c S; rb v1 | v1(1,e1) v1(1,e1), exit 0
-keep-files keeps the secret that came with a rebuilt archive, but not that archive | ${FIRST}; v2 R K app=2; v2 R app=2b env=e2; rb v1 K | v1(1,e2) v1(1,e2), exit 0
it keeps a secret that replaced the one that came with the version | ${FIRST}; v2 R app=2 env=e2; v2 R K env=e3; rb v1 | v1(1,e3) v1(1,e3), exit 0
-keep-files keeps no archive that only the last host had | ${FIRST}; v2 R K; v3 K app=3 @b; v2 R K app=4; rb v1 K | v1(1,e1) v1(1,e1), exit 0
a failed rollback of a rotation doesn't block the next one | ${FIRST}; v2 K @a; v2 K env=e2 @a; rb fail=a; rb v1 | v1(1,e1) v1(1,e1), exit 0
it keeps the secret that a failed rollback has restored | ${FIRST}; v2 K app=2; v2 K env=e2; v2 K env=e3; rb fail=a; rb v1 K @a | v1(1,e2) v2(2,e3), exit 0
a rollback with -keep-files can be finished | ${FIRST}; v2 R K app=2; v2 R K env=e2; rb v1 K fail=b; rb v1 K | v1(1,e2) v1(1,e2), exit 0
it can be finished if it failed on the only host | ${FIRST}; v2 K app=2 @a; v2 K env=e2 @a; rb v1 K @a fail=a; rb v1 K @a | v1(1,e2) v1(1,e1), exit 0
a plain rollback finishes it, and keeps the secret | ${FIRST}; v2 K app=2 @a fail=a; v2 K env=e2 @a; rb v1 K fail=a; rb | v1(1,e2) v1(1,e1), exit 0
it can be repeated | ${FIRST}; v2 R K app=2; v2 R K env=e2; rb v1 K x2 | v1(1,e2) v1(1,e2), exit 0
it can be repeated if no host began it | ${FIRST}; v2 R K app=2; v2 R K env=e2; rb v1 K nobuild; rb v1 K | v1(1,e2) v1(1,e2), exit 0
later commands keep the secret too | ${FIRST}; v2 R K app=2; v2 R K env=e2; rb v1 K; v3 R K app=3; rb v1 | v1(1,e2) v1(1,e2), exit 0

the version of a half-finished rotation is a valid target | v1 app=1 env=e1; v1 env=e2 fail=b; v2 app=3; rb | v1(1,e2) v1(1,e1), exit 0
a second named one keeps a second rotation | ${FIRST}; v2 R app=2; v2 R env=e2; rb v1; v3 R app=3; v3 R env=e3; join c; down b; rb v1; up b | v1(1,e3) v1(1,e3) v1(1,e3), exit 0
it mixes no secrets if each host has its own | ${FIRST}; v2 R app=2; v2 env=own @a; rb v1 @a; v2 env=other @b; rb v1 | v1(1,own) v1(1,other), exit 0
it revives no secret that was sent again with the version | ${FIRST}; v2 R app=2 env=e2; ${FIRST}; v3 R app=3; v3 R env=e3; rb v1 | v1(1,e3) v1(1,e3), exit 0
it keeps no archive that was rebuilt for another host | ${FIRST}; v2 R app=2; v2 app=2b @b; v1 app=1 env=e1 @a; rb v1 K | v1(1,e1) v1(1,e1), exit 0
`,
);
