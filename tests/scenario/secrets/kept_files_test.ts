/** Which copy `-keep-files` keeps of a file that is not a secret. */
import { playTo } from "./ends.ts";

const FIRST = "hosts p1 p2; v1 R app=a1 conf=c1";

// deno-fmt-ignore
const ENDS = [
  ["keeps a file that only failed rollouts lacked", "v2 app=a2 drop=conf fail=p1; v3 app=a3 drop=conf fail=p1; v4 K app=a4", "p1=v4[a4+c1] p2=v4[a4+c1] exit 0"],
  ["gives a new host the other targets' copy", "v1 K conf=c2 @p1; v1 K conf=c2 @p2; up p3; v2 K app=a2", "p1=v2[a2+c2] p2=v2[a2+c2] p3=v2[a2+c2] exit 0"],
  ["is refused if the targets' copies differ", "v1 K conf=c2 @p2; v2 K app=a2", "p1=v1[a1+c1] p2=v1[a1+c2] refused D"],
  ["is refused if a new copy worked on only some of them", "v1 K conf=c2 fail=p2; v2 K app=a2", "p1=v1[a1+c2] p2=v1[a1+c2] refused D"],
  ["keeps no old archive for a payload that failed", "v2 K app=a2 fail=p1; v2 K conf=c2", "p1=v2[a2+c1] p2=v1[a1+c1] refused D"],
  ["keeps no old archive for a payload that was rolled back", "v2 K A app=a2 fail=p1; v2 K conf=c2", "p1=v1[a1+c1] p2=v1[a1+c1] refused D"],
];

for (const [title, sequence, end] of ENDS) {
  Deno.test(`-keep-files ${title}`, async () => void await playTo(`${FIRST}; ${sequence}`, end));
}
