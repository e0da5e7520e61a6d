/** Rolls back a version that was rolled out more than once, with another rollback in between. */
import { equal, ok } from "../../support/assert.ts";
import { endOf, playTo } from "./ends.ts";

const START = "hosts p1 s1; v1 R app=a1 env=E1";

// deno-fmt-ignore
const CASES = [
  ["a named rollback kept it", "v2 app=a2 env=E2; rb v1; v2 app=a2", "p1=v1[a1+E2] s1=v1[a1+E2]"],
  ["-keep-files kept it", "v2 app=a2 env=E2; rb K; v2 app=a2", "p1=v1[a1+E2] s1=v1[a1+E2]"],
  ["the repeat named it again", "v2 app=a2 env=E2; rb v1; v2 app=a2 env=E2", "p1=v1[a1+E2] s1=v1[a1+E2]"],
  ["the repeat brought another one", "v2 app=a2 env=E2; rb v1; v2 app=a2 env=E3", "p1=v1[a1+E2] s1=v1[a1+E2]"],
  ["each group kept it in turn", "v2 app=a2 env=E2; rb v1 @P; rb v1 @S; v2 app=a2", "p1=v1[a1+E2] s1=v1[a1+E2]"],
  ["one group kept its own", "v2 app=a2 env=P2 @P; v2 app=a2 env=S2 @S; rb v1 @S; v2 app=a2 @S", "p1=v1[a1+E1] s1=v1[a1+S2]"],
  ["the named rollback failed before it reached all hosts", "v2 app=a2 env=E2; rb v1 fail=p1; v2 app=a2", "p1=v1[a1+E1] s1=v1[a1+E1]"],
  ["a host joined after the named rollback", "v2 app=a2 env=E2; rb v1; up p2; v2 app=a2", "p1=v1[a1+E2] p2=v1[a1+E2] s1=v1[a1+E2]"],
  ["a host joined after the repeat", "v2 app=a2 env=E2; rb v1; v2 app=a2; up p2", "p1=v1[a1+E2] p2=v1[a1+E2] s1=v1[a1+E2]"],
  ["a host followed the named rollback in a catch-up", "v2 app=a2 env=E2; down s1; rb v1; up s1; v2 app=a2 env=E3", "p1=v1[a1+E2] s1=v1[a1+E2]"],
  ["only a later secret was rolled back", "v2 app=a2 env=P2 @P; v2 env=P3 @P; rb; v2 K", "p1=v1[a1+E1] s1=v1[a1+E1]"],
  ["only some of its hosts kept it", "v2 app=a2 env=E2; rb v1 @s1; v2 app=a2 @s1", "p1=v1[a1+E1] s1=v1[a1+E1]"],
];

for (const [situation, steps, end] of CASES) {
  Deno.test(`a plain rollback of a repeated version chooses the right secret if ${situation}`, async () => {
    const site = await playTo(`${START}; ${steps}; rb`, `${end} exit 0`);
    ok(!site.last.output.includes("cannot be restored"), site.last.output);
    await site.step("v3 app=a3");
    equal(endOf(site), `${end.replaceAll("v1[a1", "v3[a3")} exit 0`);
  });
}

for (const retain of ["", "R"]) {
  for (const rotation of ["v2 env=P3bad A @P", "v2 env=P3 @P; rb"]) {
    const canary = `hosts p1 s1; v1 ${retain} app=a1 env=E1; v2 app=a2 @P; ${rotation}`;
    Deno.test(`a canary whose secret was rolled back still follows the rollback of its version: ${canary}`, async () => {
      for (const promotion of ["v2", "v2 S", "v2 @S"]) {
        await playTo(`${canary}; ${promotion}; rb`, "p1=v1[a1+E1] s1=v1[a1+E1] exit 0");
        await playTo(`${canary}; ${promotion}; rb; rb; v3 app=a3; rb`, "p1=v1[a1+E1] s1=v1[a1+E1] exit 0");
      }
      await playTo(`${canary}; v2 A fail=s1`, "p1=v1[a1+E1] s1=v1[a1+E1] exit 1");
    });
  }
}
