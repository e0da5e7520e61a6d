/** A rollback to a set that an earlier `serf rollback -keep-files` made. See file-rules.md. */
import { equal, match } from "../../support/assert.ts";
import { paste, play } from "./sequence_play.ts";

const SECOND = "v1 R app=1 env=e1; v2 R K app=2";
const AGAIN = `${SECOND}; v2 R K env=e2; rb v1 K; v3 R K app=3; v3 R K env=e3`;
const OWN = `${SECOND}; v2 K env=own @a; rb v1 K @a`;

/** The situation, its sequence, and its end. A rollback exits with 1 if it leaves `v2` retained for no host. */
// deno-fmt-ignore
const ENDS = [
  ["keeps the next update", `${AGAIN}; rb v1 K`, "v1(1,e3) v1(1,e3), retained v1, exit 0"],
  ["can be finished", `${AGAIN}; rb v1 K fail=b; rb v1 K`, "v1(1,e3) v1(1,e3), retained v1, exit 0"],
  ["can be repeated if no host began it", `${AGAIN}; rb v1 K nobuild; rb v1 K`, "v1(1,e3) v1(1,e3), retained v1, exit 0"],
  ["reaches a later host, and one that is down", `${AGAIN}; join c; down b; rb v1 K; up b`, "v1(1,e3) v1(1,e3) v1(1,e3), retained v1, exit 0"],
  ["leaves the first one's hosts alone", `${SECOND}; v2 R K env=e2; rb v1 K @a; v2 K env=own @b; rb v1 K; paste`, "v1(1,e2) v1(1,own), retained v2, exit 1"],
  ["doesn't mix two hosts' secrets", `${OWN}; v2 K env=other @b; rb v1 K; paste`, "v1(1,own) v1(1,other), retained v2, exit 1"],
];

for (const [situation, sequence, expected] of ENDS) {
  Deno.test(`A second rollback with -keep-files ${situation}`, async () => {
    const { act, end, story } = await play(sequence);
    equal(`${end}, exit ${act.exitCode}`, expected, story);
  });
}

Deno.test("A host that keeps an update of another file doesn't get the first host's secret", async () => {
  const { player } = await play(OWN);
  const { world } = player;
  await paste(player, "rollout -node=b -keep-files -file=conf deploy v2", { conf: "c1" });
  const { output } = await world.run(world.hosts[0], "rollback -keep-files deploy v1");
  match(output, /has an update of the file env that was not sent to b/);
  equal(await paste(player, /run: (serf .*)$/m.exec(output)[1], {}, 1), "v1(1,own) v1(1,e1), retained v2");
  equal(world.host("b").runs.at(-1).files.has("conf"), true);
});

Deno.test("A refused rollback doesn't suggest a set that has another host's kept update", async () => {
  const { act, end, story } = await play(
    "v1 R app=1 env=e1; v2 R K stop=1; v2 K app=3 @a; rb; paste; v4 R K app=8; rb; paste",
  );
  equal(`${end}, exit ${act.exitCode}`, "v1(1,e1) v1(1,e1), retained v1, exit 0", story);
});
