/** `serf app env` on a host that has no `.env` must not reach the hosts that have one, or are waiting for one. */
import { playTo } from "./ends.ts";

const ONLY_P = "hosts p1 s1; v1 R app=a1; v1 env=P1 @P";

Deno.test("a first edit spares a group that the leader doesn't list", async () => {
  await playTo(
    `${ONLY_P}; down p1; prune p1; appenv s1 E3; up p1; v2 app=a2`,
    "p1=v2[a2+P1] s1=v2[a2+E3] exit 0",
  );
});

Deno.test("after a first edit, a later host of another group still waits for its own secret", async () => {
  await playTo(`${ONLY_P}; down p1; prune p1; appenv s1 E3; up p2`, "p2=none s1=v1[a1+E3] exit 0");
});

Deno.test("a host that moves to another group after a first edit gets that group's secret", async () => {
  await playTo(`${ONLY_P}; appenv s1 E3; retag s1 P; v2 app=a2`, "p1=v2[a2+P1] s1=v2[a2+P1] exit 0");
});

Deno.test("a first edit spares a host that is waiting for its secret", async () => {
  const waiting = "hosts p1 s1; v1 R app=a1; v1 env=P1 @p1; up p2";
  await playTo(`${waiting}; appenv s1 E3`, "p1=v1[a1+P1] p2=none s1=v1[a1+E3] exit 0");
  await playTo(`${waiting}; down p1; prune p1; appenv s1 E3`, "p2=none s1=v1[a1+E3] exit 0");
});

Deno.test("a first edit spares the new hosts of a group whose only .env has not reached all of it", async () => {
  const stopped = "hosts p1 p2 s1; v1 R app=a1; v1 env=P1 @P stop=1; down p1; down p2; up p3";
  await playTo(`${stopped}; appenv s1 E3; up p4`, "p3=none p4=none s1=v1[a1+E3] exit 0");
});

Deno.test("a first edit is for all hosts if the only other .env has failed", async () => {
  const all = "p1=v3[a3+E2] p2=v3[a3+E2] p3=v3[a3+E2] exit 0";
  const failed = "v2 app=a2 env=bad1; rb v1";
  for (const failure of [failed, "v1 env=bad1; v2 app=a2", `v1 env=E1 @p1; v1 drop=env @p1; ${failed}`]) {
    await playTo(`hosts p1; v1 R app=a1; ${failure}; up p2; appenv p1 E2; up p3; v3 app=a3`, all);
  }
});

Deno.test("a first edit reaches a host that was down", async () => {
  await playTo(
    "hosts p1 s1 s2; v1 R app=a1; v1 env=P1 @P; down s2; appenv s1 E3; up s2; v2 app=a2",
    "p1=v2[a2+P1] s1=v2[a2+E3] s2=v2[a2+E3] exit 0",
  );
});

Deno.test("a first edit reaches both hosts whose .env was dropped and hosts that never had a .env", async () => {
  const dropped = `${ONLY_P}; v1 drop=env @P; appenv s1 E3`;
  await playTo(`${dropped}; up p2`, "p1=v1[a1+E3] p2=v1[a1+E3] s1=v1[a1+E3] exit 0");
  await playTo(`${dropped}; rb`, "p1=v1[a1] s1=v1[a1] exit 0");
});

Deno.test("a first edit works after many failed attempts to send the file", async () => {
  const failures = [1, 2, 3, 4, 5].map((n) => `v1 A env=bad${n}`).join("; ");
  await playTo(
    `hosts p1 p2; v1 R app=a1; ${failures}; appenv p1 E3; appenv p2 E4; up p3; v2 app=a2`,
    "p1=v2[a2+E4] p2=v2[a2+E4] p3=v2[a2+E4] exit 0",
  );
});
