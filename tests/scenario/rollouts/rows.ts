/**
 * Sequences of commands, and where they must end. tests/lab/rollouts/sequences/notation.ts explains the words.
 *
 * The columns are the hosts, the commands, and the end: the version that each live host has begun last, in the order of
 * their joins, the retained value, and the exit code of the last command. `v2(2,e1)` is the payload v2 with the archive
 * `2` and the secret `e1`.
 */
import { actText, endText } from "../../lab/rollouts/sequences/act.ts";
import { Judge } from "../../lab/rollouts/sequences/invariants.ts";
import { isOrder, parseSequence } from "../../lab/rollouts/sequences/notation.ts";
import { Player } from "../../lab/rollouts/sequences/player.ts";
import { deepEqual } from "../../support/assert.ts";

export const ROWS = `
a b | v1 R; bad R; rb; v2 R; bad R; rb | v2 v2, retained v2
a b | v1 R; v2 R; v3 R; rb v1; v2 R fail=a; rb | v1 v1, retained v1
a b | v1 R; v2 @a; v1.1 R; v2 R; rb | v1.1 v1.1, retained v1.1
a b | v1 R; v2 R; break v1; v1 R; rb | v2 v2, retained v2
a b | v1 R; v2 R; break v1; v1 R; rb v2 | v2 v2, retained v2
a b c | v1 S R A; v2 S R A; sick c; v2 S R A | v2 v2 v2, retained v2
a b c | v1; v2; sick c; v2 S A | v2 v2 v2, nothing retained
a b c | v1 R; down c; v2 R; full c; up c; v2 S R A | v2 v2 v2, retained v2
a b c | v1; v2; rb @a; v3; rb | v1 v2 v2, nothing retained
a b c | v1 R; v2 R; rb @a | v1 v2 v2, retained v2, exit 0
a b | v1 R; v2 R; v3 R upto=0; rb; rb | v2 v2, retained v2
a b | v1 R; v2 R; join c; rb | v1 v1 v1, retained v1
a b | v1 R; v2 R; join c; join d; rb; down a; down b; forget; rb | v1 v1, retained v1
a b | v1 R; v2 R; join c; down c; rb; up c; down a; down b; forget; rb | v1, retained v1
a b | v1 R; v2 R; rb; v1 R x22; rb | v1 v1, retained v1
a b | v0 R; v1 R; v2 R; rb; v1 R x22; rb | v1 v1, retained v1
a b | v1 R; v2 R x22; rb | v1 v1, retained v1
a b s | v1; v2; v3 @s; v3 @a,b upto=1; rb @s | v3 v2 v2, nothing retained
a b c | only c v1; v1 R; v2 R; v3 R; rb; rb; join d | v2 v2 v1 v2, retained v2
a b c | v1 R; full b; v2 R; rb | v1 v1 v1, retained v1
a b c | v1 R; v2 R die=a; rb; up a | v1 v1 v1, retained v1
a b c | v1 R; v2 R; sick c; rb; join d | v1 v1 v1 v1, retained v1
a b c | v1 R; v2 R; full c; v1 S R max=1; rb v1; join d | v1 v1 v1 v1, retained v1
a b c | v1 R; v2 R fail=b; v1 @b; rb | v1 v1 v1, retained v1
a b c | v1 R; v2 R fail=b; v1 @b; rb v1 | v1 v1 v1, retained v1
a b | v1 R; v2; crash a; v3 R fail=a; rb | v1 v2, retained v1
a b | v0 R; v1 R; v2 R; rb; rb; join c | v1 v1 v1, retained v1
a b | v1 R; bad R A fail=a | v1 v1, retained v1
a | p1; f fail=a; rb; p2; f fail=a; rb | p2, nothing retained
a b s | v1 R; v2 @s; rb @s | v1 v1 v1, retained v1, exit 0
a b c | v1 R; v2 @a; v2 S R A fail=c | v1 v1 v1, retained v1
a b | v1 R; v2 R; rb; v2 R; v3 R; rb | v2 v2, retained v2
a b | v1 R; v2 R upto=1; v3 R upto=0; rb | v1 v1, retained v1
a b | v1 R; v2; v3 R; rb; join c | v2 v2 v2, retained v2
a b | v1; v2 @a; v3; rb v2 | v2 v2, nothing retained
a s | v0; v1 @s; v2 @s; rb v1 | v0 v1, nothing retained
a b | v1 R; v2; v1 A fail=a | v2 v2
a | v1; crash a; v1; sick a; fix a; v2 A fail=a | v1, nothing retained
s a | v1 @a; v2 @s; join b; down a; up a; v3 @s,b; rb | v2 v1 v3, nothing retained, exit 1
a b | v0 R; v1 R; down b; v2 R; up b; rb @b | v2 v1, retained v2
a b | v1 R; v2 R; down b; rb; v1 R; up b; rb | v1 v1, retained v1
a b | ev v1 R; ev v2 R; rb; rb; join c | v1 v1 v1, retained v1
a b | v1 R app=1 env=e1; v2 R K app=2 fail=a; v2 R K env=e2 | v2(2,e2) v2(2,e2), retained v2, exit 0
a b | v1 R app=1 env=e1; v2 R K app=2; rb nobuild; v2 R K env=e2 | v2(2,e2) v2(2,e2), retained v2, exit 0
a b | v1 app=1 env=e1; v2 K app=2 nobuild; v2 K env=e2 | v1(1,e1) v1(1,e1), nothing retained, exit 1
a b | v1 app=1 env=e1; v2 K app=2; v1 K env=e2 | v2(2,e1) v2(2,e1), nothing retained, exit 1
a b | v1 app=1 env=e1; v2 K app=2 A fail=a; v1 K env=e2; v2 K app=2 | v2(2,e2) v2(2,e2), nothing retained, exit 0
a b | v1; v2; join c; v2 S A fail=c | v2 v2 v2, nothing retained, exit 1
a b | v1 R; v2 R; break v1; rb; v2 @a; v3 R A fail=a | v2 v2, retained v2, exit 1
a b | v1 R; v2 R; rb fail=a; v3 R fail=b; v4 R A fail=a | v3 v1, retained v2, exit 1
a b | v1 R; bad R; fix R nobuild; rb | bad bad, retained bad, exit 1
a b | v1 R; bad R; fix R A nobuild; rb | bad bad, retained bad, exit 1
a b | v1 R; bad R; fix R nobuild; rb; rb v1 | v1 v1, retained v1, exit 0
a b | v1; bad; down b; rb; up b; v2; rb | v2 v2, nothing retained, exit 1
a b | v1; bad; down b; rb; up b; v2; rb; rb v1 | v1 v1, nothing retained, exit 0
a b | v1 R; bad R; rb; rb bad; rb | bad bad, retained bad, exit 1
a b | v1; bad fail=b; v2; rb | v2 v2, nothing retained, exit 1
a b | v1; v2 fail=b; v2; v3; rb | v2 v2, nothing retained, exit 0
a b | v1 app=1 env=e1 fail=a; v1 K env=e2 | v1(1,e2) v1(1,e2), nothing retained, exit 0
a b s | v1 app=1 env=e1; v2 app=2 env=stage @s; v2 K app=2 @a,b | v2(2,e1) v2(2,e1) v2(2,stage), nothing retained, exit 0
a b s | v1; bad; fix nobuild; rb v1 @s; rb | bad bad v1, nothing retained, exit 1
a b | v1; v2; v1 nobuild; rb; paste | v1 v1, nothing retained, exit 0
a b s | v1; v2 @s fail=s; v2 @a,b; v3 @a,b; rb @a,b | v2 v2 v2, nothing retained, exit 0
a b s | v1; bad fail=b; bad @s; v2; rb @a,b | v2 v2 v2, nothing retained, exit 1
a b | v1; v2 fail=b; v2 @b; v3; rb | v2 v2, nothing retained, exit 0
a b | v1; v2; rb; rb v2; rb; paste | v1 v1, nothing retained, exit 0
a b | v1 R; v2 R A fail=a; v2 @a; rb v2 | v2 v1, retained v1, exit 1
a b | v1; v2 tag=v1 A fail=a | v1 v1, nothing retained, exit 1
a b | v1 R; v2 tag=v1 A fail=b | v1 v1, retained v1, exit 1
a b s | v1; v2 @a,b; v2 @s fail=s; v3 @a,b; rb @a,b | v2 v2 v2, nothing retained, exit 0
a b | v1 @b app=1 env=stage; v1 @a app=1 env=prod; v2 K app=2 @b; v2 K app=2 @a; rb v1 | v1(1,prod) v1(1,stage), nothing retained, exit 0
a b | v1 @b app=1 env=stage; v1 @a app=1 env=prod; v2 K app=2 @b; v2 K app=2 @a; rb v1 @a | v1(1,prod) v2(2,stage), nothing retained, exit 0
a b | v1 @a app=1 env=prod; v2 @b app=2 env=stage; v3 K app=3 @a; rb v2 @a | v2(2,prod) v2(2,stage), nothing retained, exit 0
a b | v1 @a app=1 env=prod; v2 @b app=2 env=stage; v3 K app=3 @a; v2 app=2 env=stage @a | v2(2,stage) v2(2,stage), nothing retained, exit 0
a b | v1 @a app=1 env=stage; v2 app=2 env=prod A fail=b | v1(1,stage) v2(2,prod), nothing retained, exit 1
a b | v1 @b app=1 env=stage; v1 @a app=1 env=prod; lose a; v2 @a app=2 env=prod; rb | v1(1,prod) v1(1,stage), nothing retained, exit 0
a | v1 R; join b; trial @a; v2 R; lose b; rb | v2 v2, retained v2, exit 1
a b c | v1 R; trial @a,b; v2 R; down c; rb @a; rb @b; up c | trial v2 v2, retained v2
a b c | v0 R; down c; v1 @a,b,c; v1 R S; v2 R; rb | v1 v1, retained v1, exit 0
a b | v0 app=0 env=e0; down b; v1 K app=1 @a,b; up b; v2 app=2 env=e0; rb v1 | v1(1,e0) v1(1,e0), nothing retained, exit 0
a b | v1 R; v2 R; break v1; rb; v1 @a; rb | v1 v2, retained v2, exit 1
a b c | v1 R; v2 R; sick a; rb @a; rb max=1 | v1 v1 v1, retained v1, exit 1
a b | v1 R; t1 @a; t2 @a; t3 @a; t4 @a; v2 R; rb; paste | v1 v1, retained v1, exit 0
a b | v1 R; trial @a; v2 R; rb; paste | v1 v1, retained v1, exit 0
a b | v1 R; trial @a; v2 R; lose b; rb | v2 v2, retained v2, exit 1
a b | v1 R; trial @a; v2 R; lose b; rb; paste | v1 v1, retained v1, exit 0
a b | v1 R; trial @a; v2 R; down b; rb; paste; up b | v1 v1, retained v1
a b | v1 R; trial @a; v2 R; down b; rb @a; up b | v2 v2, retained v2
a b | v0 R; down b; v1 R @a; v2 R @a; rb; up b | v1 v1, retained v1
a b | v1 @a,b; join c; v2 @a,b,c; rb | v1 v1 v1, nothing retained, exit 0
a b | v1 R; bad R stop=1; v2 R; rb; paste | v1 v1, retained v1, exit 0
a b | v1; v2 stop=1; v2 @b; v3; rb | v2 v2, nothing retained, exit 0
a b | v1 R app=1 env=e1; v1 R K env=e2; v2 R K app=2; v3 R K app=3; rb v1 | v1(1,e2) v1(1,e2), retained v1, exit 0
a b | v1 R; v2 R; break v1; rb; paste | v1 v2, retained v2, exit 1
a b | v1; v2; break v1; rb @b; rb | v2 v1, nothing retained, exit 1
a b c | v1; v2; rb; v3 @a,b; break v1; rb; rb | v1 v3 v1, nothing retained, exit 1
a b c | v1; v2; rb; v3 @a,b; break v1; rb; paste | v1 v1 v1, nothing retained, exit 1
a b | v1 R; v2 R; rb fail=a; paste | v1 v1, retained v1, exit 0
a b | v0 R; v1 R; down b; v2 R; nobuild b; up b; fix b; rb @b | v2 v1, retained v2
a b | v0 R @a,b; v1 R @a,b; down b; v2 R @a,b; nobuild b; up b; fix b; rb @b | v2 v1, retained v2
a b | v1 R; down b; v2 R; nobuild b; up b; fix b; v2 R S A fail=b | v2 v1, retained v2, exit 1
a b | v1 R app=1 env=e1; down b; v2 R K app=2; nobuild b; up b; fix b; v2 R K S A fail=b | v2(2,e1) v1(1,e1), retained v2, exit 1
a b | v1 R app=1 env=e1; v1 K env=stage @a; down b; v2 R K app=2; up b | v2(2,stage) v2(2,e1), retained v2
a b | v0 R app=0 env=e1; down b; v1 K app=1 @a,b; v2 R K app=2; up b | v2(2,e1) v2(2,e1), retained v2
a b | v1 R; v2 R nobuild; v2 @a; v3 R; rb; paste | v1 v1, retained v1, exit 0
a b | v1 app=1 env=e1 @a,b; lose b; v2 K app=2 | v2(2,e1) v2(2,e1), nothing retained, exit 0
a b | v0; v1; down b; v2; up b; rb @b | v2 v1, nothing retained, exit 1
a b | main R app=1 env=e1; main R K app=2 fail=b; main R K env=e2 | main(2,e1) main(2,e1), retained main, exit 1
a b | v1 R app=1 env=old; v1 R K env=new fail=a; v2 R K app=2 env=new | v2(2,new) v2(2,new), retained v2, exit 0
a b | v1 R app=1 env=old; v1 R K env=new fail=a; rb; v2 R K app=2 | v2(2,old) v2(2,old), retained v2, exit 0
a b | v1 R app=1 env=old; v2 R K app=2; v2 R K env=new; break v1; rb v1; paste; v3 R K app=3 | v3(3,new) v3(3,new), retained v3, exit 0
a b | v1 R app=1 env=old; v2 R K app=2; v2 R K env=new; break v1; rb v1; v3 R K app=3 | v3(3,new) v3(3,new), retained v3, exit 0
a | v1 app=1 env=old; v2 K env=new; break v1; rb; v3 K app=3 | v3(3,old), nothing retained, exit 0
a b | v1 R app=1 env=old; v2 K env=new @a; v3 K app=3 @a fail=a; rb @a; v4 R K app=4 | v4(4,new) v4(4,old), retained v4, exit 0
a b | v1 R; v2; v1; rb | v2 v2, retained v2, exit 0
a b | v1 R; v2; v1 @a; lose a; rb | v2 v2, retained v2, exit 0
a b | v1 R; v2 @a; down b; v1 A @a fail=a; up b | v2 v1, retained v1
a b | v1 R; v2 @a; down b; v1 A fail=a; up b | v2 v1, retained v1
a b | v1 R; v2 @a; down b; v1 @a; rb @a; up b | v1 v1, retained v1
a b | v1 R; v2 @a; v1 @a; rb @a; down b; v3 A @a fail=a; up b | v2 v1, retained v1
a b | v1 R app=1 env=e1; v2 app=2 env=e2 @a; down b; v1 A app=1 env=e1 @a fail=a; up b | v2(2,e2) v1(1,e1), retained v1
a b | v1 R; join c; v2 @a,b; down c; v1 A fail=a; up c | v2 v2 v1, retained v1
a b | v1 R app=1 env=e1; join c; v2 app=2 env=e2 @a,b; down c; v1 A app=1 env=e1 fail=a; up c | v2(2,e2) v2(2,e2) v1(1,e1), retained v1
a b | ev v1 R; v2 @a; down b; v1 A @a fail=a; up b | v2 v1, retained v1
a b | v1 R; bad R; rb fail=a; v2 @a; down b; v3; rb v2; up b; join c | v2 v2 v2, retained v2
a b | v1 R; v2; v3 @a; v1; down b; rb v3; up b; join c | v3 v3 v3, retained v3
a b | v1 R; v2 @a; lose b; v2 R S A fail=b | v1 v1, retained v1, exit 1
a b | v1 R; down b; v2 @a; up b; v2 R S A fail=b | v1 v1, retained v1, exit 1
a b | v1 R; v2 R; v3 @a; rb; break v1; rb v1; rb v2; rb | v2 v2, retained v2
a b | v1 R; v2 R; v3 @a; rb; break v1; rb v1; break v2; rb v2; rb | v2 v2, retained v2, exit 1
a | v1; v2; rb; break v2; rb v2; rb | v2, nothing retained, exit 1
a | v1; v2; rb; break v2; rb v2; rb; paste | v1, nothing retained, exit 0
a | v1 app=1 env=e1; v1 K env=e2; v2 K app=2; v3 K app=3; v4 K app=4; rb v1 | v4(4,e2), nothing retained, exit 1
a b | v1 R; v2 R stop=1; break v2; v3 R A fail=a; paste | v1 v1, retained v1, exit 0
a b s | v1; v2 @s; v2 @a,b; lose s; v2 S A fail=s | v2 v2 v2, nothing retained, exit 1
a b c | v1 app=1 env=e1; down c; v2 K app=2 @a,b; v3 K app=3 | v3(3,e1) v3(3,e1), nothing retained, exit 0
a s | v1 app=1 env=p @a; v1 app=1 env=s @s; down s; v2 K app=2; up s; v2 K S | v2(2,p) v2(2,s), nothing retained, exit 0
a b | v1; v2; rb; rb v2 @a; sick a; rb | v2 v1, nothing retained, exit 1
a b c | v1 R; v2 R; rb @b; break v1; rb; rb | v1 v1 v2, retained v2, exit 1
a b c | v1 R; v2 R; full b; rb; rb | v1 v1 v1, retained v1
a b | v1; v2 @a; v3; break v2; rb v2; rb | v2 v3, nothing retained, exit 1
a b | v1 R; v2 R; rb; v3 R nobuild; break v2; rb v2; rb v3; rb | v3 v1, retained v1, exit 1
a | v1 R; v2 fail=a; rb; v3 R; v4 fail=a; break v2; rb v2; rb; join b | v1 v1, retained v1
a b | v1 R; v2 fail=a; rb; v3 R; v4 fail=a; sick a; rb v2; fix a; rb @a | v1 v2, retained v2, exit 0
a b | v1 R; v2 fail=a; rb; v3 R; v4 fail=a; sick a; rb v2; fix a; rb | v1 v2, retained v2, exit 0
a b | v1 R; v2 R; sick a; rb; fix a; v3; v4; rb | v3 v3, retained v1, exit 0
a b | v1 app=1 env=stage; v1 K env=prod @a; v2 K app=2 @a; rb v1 @a | v1(1,prod) v1(1,stage), nothing retained, exit 0
a b | v1 R app=1 env=e1; v2 A app=2 env=stage fail=a; v2 app=2 env=stage @a; v3 K app=3 @a; down b; v4 R K app=4; up b | v4(4,stage) v4(4,e1), retained v4
a b | v1 R app=1 env=e1; v2 app=2 env=e2; rb @b; down b; v3 R K app=3; up b | v3(3,e2) v3(3,e1), retained v3
a b | v1 app=1 env=e1 fail=b; down b; v2 R K app=2 | v2(2,e1), retained v2, exit 0
a b | v1 app=1 env=e1 @a,b; join c; v2 A app=2 env=e1 @a,b,c fail=a; v3 K app=3 @a,b,c | v3(3,e1) v3(3,e1) none, nothing retained, exit 2
a b | v1 R app=1 env=e1; v1 K env=typo @b; rb; v2 K app=2 @a; down b; v3 R K app=3; up b | v3(3,e1) v3(3,e1), retained v3
a b | v1 R app=1 env=e1; v2 app=2 env=e1 @b; down b; v3 R K app=3; up b | v3(3,e1) v3(3,e1), retained v3
a b | v1 R app=1 env=stage; v1 K env=prod @a; v2 R app=2 env=prod; down a; rb v1 @b; up a | v1(1,prod) v1(1,prod), retained v1
a b | v1 app=1 env=stage; v1 K env=prod @a; v2 app=2 env=prod; down a; rb v1 @b; up a | v2(2,prod) v1(1,prod), nothing retained
a b | v1 R app=1 env=e1; v1 R K env=e2; v2 R K app=2; down a; rb v1 @b; up a | v1(1,e2) v1(1,e2), retained v1
a b | v1 R app=1 env=e1; v1 R A K env=typo fail=b; v2 R K app=2; down a; rb v1; up a | v1(1,e1) v1(1,e1), retained v1
a b | v1 R app=1 env=e1; down b; v1 R K env=e2; v2 R K app=2; up b; down a; rb v1 @b; up a | v1(1,e2) v1(1,e2), retained v1
a b | v1 R app=1 env=e1; v2 K @a; v3 R K app=3 fail=b; break v2; rb v2; v4 R K app=5 A fail=b; v5 R K stop=1; v6 R K app=7 fail=b; paste | v1(1,e1) v1(1,e1), retained v1, exit 0
a b | v1 app=1 env=e1; break v1; down b; v3 K env=e4; up b; v3 K env=e5 S A fail=b; paste | v3(1,e4) v1(1,e4), nothing retained, exit 1
a b | v1 app=1 env=e1; down b; v3 K env=e5; up b; break v1; rb v1; v3 K S A fail=b; paste | v1(1,e5) v1(1,e5), nothing retained, exit 1
a b c d | v1 R app=1 env=e1; v2 R K app=2; sick d; full a; rb; paste; paste | v1(1,e1) v1(1,e1) v1(1,e1) v1(1,e1), retained v1
a b c d | v1 R app=1 env=e1; v2 R K app=2; sick a; full b; rb v1; rb v1; paste | v1(1,e1) v1(1,e1) v1(1,e1) v1(1,e1), retained v1
a b c | v1 R app=1 env=e1; v2 R K app=2; rb @b,c; full a; rb max=1 | v1(1,e1) v1(1,e1) v1(1,e1), retained v1
a b c | v1 R app=1 env=e1; v2 R K app=2; rb @b,c; full a; rb v1 max=1 | v1(1,e1) v1(1,e1) v1(1,e1), retained v1
a b c | v1 R app=1 env=e1; v1 R K env=e2; rb @b,c; full a; rb max=1; join d | v1(1,e1) v1(1,e1) v1(1,e1) v1(1,e1), retained v1
`.trim().split("\n");

/** Everyday commands that must be accepted, each followed by similar ones. All begin with a retained `v1(1,e1)`. */
export const EVERYDAY_ROWS = `
a b c | down c; v2 K app=2 @a; v2 K app=2 @b; v2 S R; v3 R app=3 env=e1; rb | v2(2,e1) v2(2,e1), retained v2, exit 0
a b c | down c; v2 K app=2 @a; v2 K app=2 @b; v2 S R; v3 R app=3 env=e1; rb v2; up c | v2(2,e1) v2(2,e1) v2(2,e1), retained v2
a b c | down c; v2 K app=2 @a,b; v2 S; v3 R app=3 env=e1; rb | v2(2,e1) v2(2,e1), retained v2, exit 0
a b c | down c; v2 K app=2 @a,b; ev v2 R; v3 R app=3 env=e1; rb | v2(2,e1) v2(2,e1), retained v2, exit 0
a b | down b; v2 K app=2 @a; v2 S R K app=2; v3 R A K app=3 | v3(3,e1), retained v3, exit 0
a b | down b; v2 K app=2 @a; v3 K app=3 @a; v4 R A K app=4; up b | v4(4,e1) v4(4,e1), retained v4
a b | v1 K env=stage @a; rb; down b; v2 K app=2 @a; v3 R A K app=3 | v3(3,e1), retained v3, exit 0
a b c | full b; v2 R A K app=2; v1 R K env=e2 max=1 | v1(1,e2) v1(1,e2) v1(1,e2), retained v1, exit 1
a b c | full b; v2 R K app=2; rb; fix b; v1 R K env=e2 | v1(1,e2) v1(1,e2) v1(1,e2), retained v1, exit 0
a b c | v2 K app=2; full b; v3 A K app=3; fix b; v2 K env=e2 | v2(2,e2) v2(2,e2) v2(2,e2), retained v1, exit 0
a b | v2 K env=e2; break v1; rb; v3 K app=3 | v3(3,e1) v3(3,e1), retained v1, exit 0
a b c | v2 R A K app=2; full a; rb; paste | v1(1,e1) v1(1,e1) v1(1,e1), retained v1, exit 1
a b c | v2 R A K app=2; full a; rb v1; paste | v1(1,e1) v1(1,e1) v1(1,e1), retained v1, exit 1
a b c | v2 R A K app=2; nobuild a; rb; paste | v2(2,e1) v1(1,e1) v1(1,e1), retained v1, exit 1
a b c | v2 R A K app=2; rb @b; full a; rb; paste | v1(1,e1) v1(1,e1) v1(1,e1), retained v1, exit 1
a b c d | v2 R A K app=2; break v1; rb; paste x4 | v1(1,e1) v1(1,e1) v2(2,e1) v2(2,e1), retained v2, exit 1
a b | v2 R A K app=2; break v1; rb; paste x3 | v1(1,e1) v2(2,e1), retained v2, exit 1
a b c | v2 R A K app=2; v3 R A K app=3 fail=a; break v1; rb v1; paste x3 | v1(1,e1) v1(1,e1) v2(2,e1), retained v2, exit 1
a b c d | v2 R K app=2; v3 R K app=3; rb; rb v1 @b; break v1; rb v1; paste | v1(1,e1) v1(1,e1) v1(1,e1) v2(2,e1), retained v2, exit 1
a b s | v2 R A K app=2; break v1; rb; paste x3 | v1(1,e1) v2(2,e1) v2(2,e1), retained v2, exit 1
a b c | v2 R A K app=2; down c; break v1; rb; paste x2 | v1(1,e1) v2(2,e1), retained v2, exit 1
a b c | v2 K app=2 @a,c; v2 K app=2 @b; v2 S R K app=2; down c; v3 R A K app=3 | v3(3,e1) v3(3,e1), retained v3, exit 0
a b c | v2 K app=2 @a,c; v2 K app=2 @b; down c; v2 R K env=e2 | v2(2,e2) v2(2,e2), retained v2, exit 0
a b c | v1 K env=e2 @a,c; v1 K env=e2 @b; down c; v2 R A K app=2 | v2(2,e2) v2(2,e2), retained v2, exit 0
a b | v1 R A K env=e2; v2 R A K app=2; rb v1 | v1(1,e2) v1(1,e2), retained v1, exit 0
a b | v1 R A K env=typo fail=b; v2 R A K app=2; rb v1 | v1(1,e1) v1(1,e1), retained v1, exit 0
a b | v1 R K env=e2; rb; v2 R A K app=2; rb v1 | v1(1,e1) v1(1,e1), retained v1, exit 0
a b | v1 R K env=e2; v2 R A K app=2; join c; down b; rb v1 | v1(1,e2) v1(1,e2), retained v1, exit 0
a b | v1 K env=e2 @a; v1 K env=e2 @b; v2 R app=2 env=e2; rb v1 | v1(1,e2) v1(1,e2), retained v1, exit 0
a b | v1 K env=prod @a; v2 R app=2 env=prod; rb v1 | v1(1,prod) v1(1,prod), retained v1, exit 0
a b | keep 5; v2 R A K app=2; v3 R A K app=3; v4 R A K app=4; rb v1 | v1(1,e1) v1(1,e1), retained v1, exit 0
a b | v2 R A K app=2; v3 R A K app=3 fail=a; rb; paste | v1(1,e1) v1(1,e1), retained v1, exit 0
`.trim().split("\n").map((row) => row.replace(" | ", " | v1 R app=1 env=e1; "));

/** Longer than a host needs to begin a catch-up. */
const REST_MS = 20_000;

/** Lets a test change the hosts, such as the program that they run. */
interface Variant {
  readonly title: string;
  beforeStart(player: Player): void;
  /** Called right after the second-to-last command. */
  beforeLastCommand(player: Player): Promise<void>;
}

export function testRow(row: string, variant?: Variant): void {
  const [hosts, sequence, expected] = row.split(" | ");
  Deno.test(`${variant?.title ?? ""}${sequence} ends on ${expected}`, async () => {
    const steps = parseSequence(sequence);
    const player = new Player(hosts.split(" "), steps);
    variant?.beforeStart(player);
    await player.start();
    const previous = steps.slice(0, -1).findLastIndex(isOrder);
    for (const [index, step] of steps.entries()) {
      await player.play(step);
      if (index === previous) await variant?.beforeLastCommand(player);
    }
    const last = await player.rest(REST_MS);
    // A row can leave out the exit code, and also the retained value.
    const end = `${endText(last)}, exit ${last.exitCode}`.split(", ").slice(0, expected.split(", ").length);
    const story = [`It has ended on ${end.join(", ")}`, ...player.acts.map(actText)].join("\n");
    deepEqual(end.join(", "), expected, story);
    const judge = new Judge();
    deepEqual([...player.acts.flatMap((act) => judge.judge(act)), ...player.world.crashes], []);
  });
}
