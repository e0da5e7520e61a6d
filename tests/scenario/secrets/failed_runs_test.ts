/** Which build a command without code gives a host whose last run failed. */
import { Site } from "../../lab/rollouts/secrets/site.ts";
import { equal, match, ok } from "../../support/assert.ts";
import { endOf, playTo } from "./ends.ts";

const FIRST = "hosts p1 p2; v1 app=a1 env=E1";
const RETAINED = "hosts p1 p2; v1 R app=a1 env=E1";
const REBUILT = `${FIRST}; v1 app=a2; rb fail=p2`;
const RENAMED = `${FIRST}; v2 app=a2; rb fail=p2`;
const BACK = "p1=v1[a1+E1] p2=v1[a1+E1] exit 0";
const ROTATED = "p1=v1[a1+E2] p2=v1[a1+E2] exit 0";

// deno-fmt-ignore
const AFTER_ROLLBACK = [
  ["a rollout of the shared payload deploys the rollback's build", `${REBUILT}; v1`, BACK],
  ["so does one with -keep-files", `${REBUILT}; v1 K`, BACK],
  ["so does one with -skip-current", `${REBUILT}; v1 K S`, BACK],
  ["so does one to that host alone", `${REBUILT}; v1 @p2`, BACK],
  ["so does an event", `${REBUILT}; ev v1`, BACK],
  ["so does a rollout of a retained payload", `${RETAINED}; v1 app=a2; rb fail=p2; v1`, BACK],
  ["so does a rollout if the failed run was a catch-up", `${RETAINED}; v1 app=a2; down p2; rb; up p2 fail=p2; v1`, BACK],
  ["a new secret goes with the rollback's build", `${REBUILT}; v1 env=E2`, ROTATED],
  ["so does an edit on the other host", `${REBUILT}; appenv p1 E2`, ROTATED],
  ["so does an edit on that host", `${REBUILT}; appenv p2 E2`, ROTATED],
  ["a build that has failed since doesn't count", `${REBUILT}; v1 app=bad @p2; v1`, BACK],
  ["nor does a payload that has failed since", `${RENAMED}; v3 app=bad @p2; v1 env=E2`, ROTATED],
  ["the secret that it was restoring goes with its build", `${FIRST}; v1 app=a2 env=E2; rb fail=p2; v1`, BACK],
  ["a rollout is refused if another target has not gone back", `${FIRST}; v1 app=a2; rb fail=p1; v1`, "p1=v1[a1+E1] p2=v1[a2+E1] refused D"],
  ["so is a secret", `${FIRST}; v1 app=a2 env=E2; rb fail=p1; v1 K env=E2`, "p1=v1[a1+E1] p2=v1[a2+E2] refused D"],
  ["so is a rollout that includes a new host", `${FIRST}; v1 app=a2; rb fail=p1; up p3; v1`, "p1=v1[a1+E1] p2=v1[a2+E1] p3=none refused D"],
  ["so is one after the host has missed that build's return", `${REBUILT}; down p2; v1 app=a2 env=E2; up p2; v1`, "p1=v1[a2+E2] p2=v1[a1+E1] refused D"],
  ["a group that had no part in it keeps its own build", `${FIRST}; v1 app=b1 @p2; v1 app=a2 @p1; rb @p1 fail=p1; v1`, "p1=v1[a1+E1] p2=v1[b1+E1] exit 0"],
  ["the advice gives a new host the build that it names", `${FIRST}; v1 app=a2; rb fail=p1; v1 app=a2 @p2; up p3; v1 @p3; paste`, "p1=v1[a1+E1] p2=v1[a2+E1] p3=v1[a2+E1] exit 0"],
  ["repeating the rollout abandons it", `${FIRST}; v1 app=a2 env=E2; rb fail=p1; v1 app=a2 env=E2`, "p1=v1[a2+E2] p2=v1[a2+E2] exit 0"],
  ["groups keep their own builds if it only restored a secret", `${FIRST}; v1 app=a2 @p2; v1 env=E2; rb fail=p1; v1`, "p1=v1[a1+E1] p2=v1[a2+E1] exit 0"],
  ["the rolled-back files can be sent again", `${REBUILT}; v1 app=a2`, "p1=v1[a2+E1] p2=v1[a2+E1] exit 0"],
  ["a secret can go with the rollback's payload", `${RENAMED}; v1 env=E2`, ROTATED],
  ["a secret under the rolled-back payload is redirected to the rollback's", `${RENAMED}; v2 env=E2; paste`, ROTATED],
  ["that host alone can take a secret under the rolled-back payload", `${RENAMED}; v2 env=E2 @p2`, "p1=v1[a1+E1] p2=v2[a2+E2] exit 0"],
  ["a secret under a still older payload is refused", `${FIRST}; v2 app=a2; v3 app=a3; rb fail=p2; v1 env=E2 @p2`, "p1=v2[a2+E1] p2=v2[a2+E1] refused C"],
];

for (const [title, sequence, end] of AFTER_ROLLBACK) {
  Deno.test(`after a failed rollback, ${title}`, async () => void await playTo(sequence, end));
}

const HALFWAY = `${FIRST}; v1 app=a2 env=E2 fail=p2`;
const SPLIT = "p1=v1[a2+E2] p2=v1[a1+E1] exit 0";

// deno-fmt-ignore
const AFTER_REBUILD = [
  ["a rollout doesn't pair it with the old secret", `${HALFWAY}; v1`, SPLIT],
  ["nor does an event", `${HALFWAY}; ev v1`, SPLIT],
  ["repeating the command finishes it", `${HALFWAY}; v1 S app=a2 env=E2`, "p1=v1[a2+E2] p2=v1[a2+E2] exit 0"],
  ["it is not retried after a rollback that the host missed", `${HALFWAY}; down p2; rb; up p2; v1`, BACK],
  ["it is not promoted", `${FIRST}; v2 app=a2 @p1; v2 app=a3 @p1 fail=p1; v2`, "p1=v2[a2+E1] p2=v2[a2+E1] exit 0"],
  ["serf app env can supply the variable that it lacked", "hosts p1; v1 app=a1 env=E1; v1 app=a2 fail=p1; appenv p1 E2", "p1=v1[a2+E2] exit 0"],
];

for (const [title, sequence, end] of AFTER_REBUILD) {
  Deno.test(`after a payload's new build has failed, ${title}`, async () => void await playTo(sequence, end));
}

Deno.test("after a failed rollback, no refusal suggests a command that pairs code with another secret", async () => {
  for (const command of ["v1", "v1 env=E2", "appenv p2 E3"]) {
    const site = await Site.play(`${FIRST}; v1 app=a2 env=E2; rb fail=p1; ${command}`);
    match(site.last.output, /finish the rollback/i);
    ok(!site.last.output.includes("serf rollout"), site.last.output);
    equal(site.state, "p1=v1[a1+E1] p2=v1[a2+E2]");
    await site.step("rb");
    equal(endOf(site), BACK);
  }
});

Deno.test("after a stopped rollback, the advice gives a new host the build that was not rolled back", async () => {
  await playTo(
    `${FIRST}; v1 app=a2; rb stop=1; up p3; v1; paste`,
    "p1=v1[a1+E1] p2=v1[a2+E1] p3=v1[a1+E1] exit 0",
  );
});
