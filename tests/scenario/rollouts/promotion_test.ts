/** Which version a payload stands for, and that promoting it moves no secret. See files.md. */
import { FIRST, GROUPS, testEnds } from "./sequence_play.ts";

testEnds(
  "Promotion",
  `
a canary is promoted | ${FIRST}; v2 K app=2 @a; v2 S R | v2(2,e1) v2(2,e1), exit 0
a canary is promoted with -file | ${FIRST}; v2 K app=2 @a; v2 S R K app=2 | v2(2,e1) v2(2,e1), exit 0
a canary is promoted zone by zone | ${FIRST}; v2 K app=2 @a; v2 @b; v2 S R; lose c | v2(2,e1) v2(2,e1) v2(2,e1), exit 0
a canary is promoted after one failed elsewhere | ${FIRST}; v2 K app=2 @b fail=b; v3 K app=3 @a; v3 S R | v3(3,e1) v3(3,e1), exit 0
a second canary is promoted | ${FIRST}; v2 K app=2 @a; v3 K app=3 @a; v3 S R | v3(3,e1) v3(3,e1), exit 0
a rebuilt canary is promoted | ${FIRST}; v2 K app=2 @a; v2 K app=2b @a; v2 S R | v2(2b,e1) v2(2b,e1), exit 0
a failed rollout is repeated without -file | ${FIRST}; v2 R K app=2 fail=a; v2 R | v2(2,e1) v2(2,e1), exit 0
an earlier canary catches up to a promotion | ${FIRST}; v2 K app=2 @b; down b; v3 K app=3 @a; v3 S R; up b | v3(3,e1) v3(3,e1), exit 0
a host catches up to two promotions | ${FIRST}; down b; v2 K app=2 @a; v2 S R; v3 K app=3 @a; v3 S R; up b | v3(3,e1) v3(3,e1), exit 0
the last zone retains while a host of the first is down | ${FIRST}; down b; v2 K app=2 @a,b; v2 R K app=2 @c; up b | v2(2,e1) v2(2,e1) v2(2,e1), exit 0
a new host takes a promotion | v1 app=1 env=e1; v2 K app=2 @a; join c; v2 S | v2(2,e1) v2(2,e1) v2(2,e1), exit 0
a later host returns to an earlier payload with the others | ${FIRST}; v2 R K app=2; join c; v1 R | v1(1,e1) v1(1,e1) v1(1,e1), exit 0
a later host also does so after a version that went zone by zone | ${FIRST}; v2 K app=2 @a; v2 R K app=2 @b; join c; v1 R | v1(1,e1) v1(1,e1) v1(1,e1), exit 0
a new secret finishes a promotion that failed | ${FIRST}; v2 K app=2 @a; v2 fail=a; v2 K env=e2 | v2(2,e2) v2(2,e2), exit 0
a host that joined after a payload went zone by zone gets its code with a new secret | ${FIRST}; v2 K app=2 @a; v2 K app=2 @b; v2 K env=e3 stop=1; join c; v2 R K env=e6 | v2(2,e6) v2(2,e6) v2(2,e6), exit 0
-keep-files gives the canary's payload the canary's code | ${FIRST}; v2 K app=2 @a; v2 K @b | v2(2,e1) v2(2,e1), exit 0
it also does so after two canaries | ${GROUPS}; v2 K app=2 @a; v3 K app=3 @a; v3 K @b | v3(3,stage) v3(3,prod), exit 0
a payload whose code is unchanged can be promoted | ${GROUPS}; v2 app=1 env=stage @a; v2 K @b | v2(1,stage) v2(1,prod), exit 0
so can one that came with only a secret | ${GROUPS}; v2 K env=own @a; v2 K @b | v2(1,own) v2(1,prod), exit 0
the code is promoted with -file while the canary is down | ${FIRST}; v2 K app=2 @b; down b; v2 R K app=2; up b | v2(2,e1) v2(2,e1), exit 0
old code doesn't get the payload of a canary that is down | ${FIRST}; v2 K app=2 @b; down b; v2 R K env=e2; up b | v1(1,e1) v2(2,e1), exit 1
nor does it if that canary also got a secret | ${FIRST}; v2 app=2 env=e2 @b; down b; v2 R K env=e3; up b | v1(1,e1) v2(2,e2), exit 1
nor if that canary is in another group | ${GROUPS}; v2 app=2 env=own @b; down b; v2 K @a | v1(1,stage), exit 1
nor if that canary is not selected | ${FIRST}; v2 K app=2 @b; down b; v2 K env=e2 @a; up b | v1(1,e1) v2(2,e1), exit 1
a rebuilt host that is sent its secret gets the other hosts' code | ${FIRST}; join c; down c; v1 R K env=e2 @a,b; lose c; v1 K env=e3 @c | v1(1,e2) v1(1,e2) v1(1,e3), exit 0

a canary's new secret under the same payload stays there | ${FIRST}; v1 K env=e2 @a; v1 | v1(1,e2) v1(1,e1), exit 0
so does a secret that it got before the version | ${FIRST}; v1 K env=own @a; v2 K app=2 @a; v2 S R | v2(2,own) v2(2,e1), exit 0
so does a secret that it got after the version | ${FIRST}; v2 K app=2 @a; v2 K env=own @a; v2 S R | v2(2,own) v2(2,e1), exit 0
so does a secret that came with an earlier payload | ${FIRST}; v2 K env=own @a; v3 K app=3 @a; v3 S R | v3(3,own) v3(3,e1), exit 0
a host that was down catches up to the version, and keeps its secret | ${FIRST}; v1 K env=own @a; v2 K app=2 @a; down b; v2 S R; up b | v2(2,own) v2(2,e1), exit 0
it also does so if the version came with a secret | ${FIRST}; v1 K env=own @a; v2 app=2 env=own2 @a; down b; v2 S R; up b | v2(2,own2) v2(2,e1), exit 0
an event promotes the version without its secret | ${FIRST}; v2 app=2 env=typo @a; v2 K env=e2 @a; ev v2 | v2(2,e2) v2(2,e1), exit 0
it promotes the newest build, also to a new host | ${FIRST}; v2 K app=2 @a; v2 app=2b env=own @a; join c; ev v2 | v2(2b,own) v2(2b,e1) v2(2b,e1), exit 0
a new host takes no canary's secret from a retained event | ${FIRST}; v1 K env=own @a; v2 K app=2 @a; ev v2 R; join c | v2(2,own) v2(2,e1) v2(2,e1), exit 0
a new host takes a canary's code from a retained event | ${FIRST}; v2 K app=2 @a; ev v2 R; join c | v2(2,e1) v2(2,e1) v2(2,e1), exit 0
a new host that is selected alone gets the secret that went to all hosts | v1 app=1 env=prod; v1 K env=own @a; v2 K app=2 @a; join c; v2 @c | v2(2,own) v1(1,prod) v2(2,prod), exit 0
a rebuilt archive leaves each group's secret in place | ${GROUPS}; v2 app=2 env=own @a; ev v2; v2 K app=2b | v2(2b,own) v2(2b,prod), exit 0
a group keeps its secret while the other is down | ${GROUPS}; v2 app=2 env=own @b; down b; v2 K app=2 @a; up b | v2(2,stage) v2(2,own), exit 0
a group that is sent the canary's archive keeps its secret | ${FIRST}; v2 app=2 env=own @a; v2 K app=2 @b | v2(2,own) v2(2,e1), exit 0

a version that came with a secret is refused, even if a failed canary had it first | ${FIRST}; v2 app=2 env=e2 @a fail=a; v3 app=3 env=e2 @a; v3 S R | v3(3,e2) v1(1,e1), exit 1
it is refused after its failed job was rerun | ${FIRST}; v2 app=2 env=e2 @a fail=a; v2 app=2b env=e2 @a; v2 S R | v2(2b,e2) v1(1,e1), exit 1
it is refused if the canary dropped the secret | ${FIRST}; v2 app=2 drop=env @a; v2 S R | v2(2,) v1(1,e1), exit 1
it is refused if the canary already had a secret of its own | ${FIRST}; v1 K env=own @a; v2 app=2 env=own2 @a; v2 S R | v2(2,own2) v1(1,e1), exit 1
it is refused if the canary's secret was replaced since | ${FIRST}; v2 app=2 env=e2 @a; v2 K env=own @a; v2 S R | v2(2,own) v1(1,e1), exit 1
it is refused if the canary's archive was rebuilt since | ${FIRST}; v2 app=2 env=e2 @a; v2 K app=2b @a; v2 @b | v2(2b,e2) v1(1,e1), exit 1
it is refused if only a second canary got a secret with it | ${FIRST}; v2 K app=2 @a; v2 app=2 env=own @b; v2 S @a,b,c | v2(2,e1) v2(2,own) v1(1,e1), exit 1
`,
);
