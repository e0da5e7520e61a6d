/** Commands that gave a host the wrong secret or code, or were refused, while a version's files were one set. */
import { equal, match } from "../../support/assert.ts";
import { playTo } from "./ends.ts";

const FIRST = "hosts p1 p2; v1 R app=a1 env=E1";
const GROUPS = "hosts p1 s1; v1 R app=a1 env=P1; v1 K env=S1 @S";

Deno.test("rollback -keep-files restores no revoked secret, and keeps no code under the earlier label", async () => {
  await playTo(
    `${FIRST}; v2 R app=a2 env=E2; v2 R K env=E3; rb v1 K; up p3`,
    "p1=v1[a1+E3] p2=v1[a1+E3] p3=v1[a1+E3] exit 0",
  );
  await playTo(`${FIRST}; v2 R K env=E2; v2 R K app=a2; rb v1 K`, "p1=v1[a1+E2] p2=v1[a1+E2] exit 0");
});

Deno.test("neither a new host, a rebuilt host nor a promotion takes another group's secret", async () => {
  await playTo(`${GROUPS}; up s2; lose s1`, "p1=v1[a1+P1] s1=v1[a1+S1] s2=v1[a1+S1] exit 0");
  const canary = `${FIRST}; v2 app=a2 env=C1 @p1; v2 S R`;
  await playTo(canary, "p1=v2[a2+C1] p2=v1[a1+E1] refused B");
  await playTo(`${canary} K; up p3`, "p1=v2[a2+C1] p2=v2[a2+E1] p3=v2[a2+E1] exit 0");
});

Deno.test("a forgotten -tag overwrites no group's secret, and nor do the advice and recipe that omit it", async () => {
  const unchanged = "p1=v1[a1+P1] s1=v1[a1+S1]";
  await playTo(`${GROUPS}; v1 R A K env=P2`, `${unchanged} refused A`);
  const { last } = await playTo(`${GROUPS}; v2 R app=a2 env=P2 @P`, `${unchanged} exit 1`);
  match(last.output, /select all hosts and use -skip-current/);
  await playTo(`${GROUPS}; v2 R S app=a2 env=P2`, `${unchanged} refused A`);
});

Deno.test("after a rotation with a filter that selects every host, a new host gets the new secret", async () => {
  await playTo(`${FIRST}; v1 K env=E2 @shop; up p3`, "p1=v1[a1+E2] p2=v1[a1+E2] p3=v1[a1+E2] exit 0");
});

Deno.test("-keep-files never deploys to a replacement host without its secret", async () => {
  const replaced = "v1 app=a1 env=E1; down p1; prune p1; up p2; v2 K app=a2 @p2";
  await playTo(`hosts p1 p3; ${replaced}`, "p2=v2[a2+E1] p3=v1[a1+E1] exit 0");
  const { last } = await playTo(`hosts p1; ${replaced}`, "p2=none exit 1");
  match(last.output, /no live host has a copy of \.env that was sent to p2/);
});

Deno.test("a rollback also moves a host that joined later, or skipped the earlier version", async () => {
  const both = "p1=v1[a1+E1] p2=v1[a1+E1] exit 0";
  await playTo("hosts p1; v1 app=a1 env=E1 @P; up p2; v2 app=a2 env=E1 @P; rb @P", both);
  await playTo("hosts p1 p2; v0 app=a0 env=E1; v1 K app=a1 @p1; v2 K app=a2; rb v1", both);
});

Deno.test("-retain with -tag accepts a drained host that is off, and an archive may get any new name", async () => {
  const site = await playTo(FIRST, "p1=v1[a1+E1] p2=v1[a1+E1] exit 0");
  equal((await site.type(["drain"], "p2")).exitCode, 0);
  site.world.host("p2").drained.get("shop-web").set(true, site.world.nowMs);
  await site.settle();
  // The dry run puts the files in place. The filter names the tag of a check, which a drained host doesn't advertise.
  for (const step of ["down p2", "v2 DRY app=a2 env=E2"]) await site.step(step);
  const line = "rollout -observe=0s -retain -tag=shop-web=.+ -file=app -file=.env shop v2";
  match((await site.type(line.split(" "))).output, /^Done: 1 ok\. Retained$/m);
  await site.step("up p2");
  equal(site.state, "p1=v2[a2+E2] p2=v2[a2+E2]");

  const [first, second] = ["3fa9c1d", "e41b7c2"].map((commit) => `myapp_${commit}_linux.tar.gz`);
  await playTo(`hosts p1; v1 R ${first}=a1 env=E1; v2 R ${second}=a2 env=E1`, "p1=v2[E1+a2] exit 0");
});

Deno.test("a secret that is rolled back host by host is not for new hosts either", async () => {
  const sent = `${FIRST}; v2 app=a2 env=E2; rb @p1`;
  await playTo(`${sent}; rb @p2; up p3`, "p1=v1[a1+E1] p2=v1[a1+E1] p3=v1[a1+E1] exit 0");
  await playTo(`${sent}; up p3`, "p1=v1[a1+E1] p2=v2[a2+E2] p3=v2[a2+E2] exit 0");
});

Deno.test("a version whose only file is a secret can be retried after its rollback, and restored with its secret", async () => {
  const retried = "hosts p1; v1 R env=E1; v2 A env=bad; v2 A env=E2";
  await playTo(retried, "p1=v2[E2] exit 0");
  await playTo(`${retried}; v3 env=E3; rb v1; v1 env=E1`, "p1=v1[E1] exit 0");
  await playTo(`${retried}; v3 env=E3; v2 env=E4`, "p1=v3[E3] refused C");
  await playTo(`${FIRST}; v2 A K env=bad; v2 K env=E2`, "p1=v1[a1+E1] p2=v1[a1+E1] refused C");
});
