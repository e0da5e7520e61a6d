/** What `-keep-files` keeps, and what a rollout without `-file` reuses. The sequences use the notation of rows.ts. */
import { actText, isRefused } from "../../lab/rollouts/sequences/act.ts";
import { parseSequence } from "../../lab/rollouts/sequences/notation.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { paste, play, testEnds } from "./sequence_play.ts";

const RETAINED = "v1 R app=1 env=e1";
const PLAIN = "v1 app=1 env=e1";

testEnds(
  "-keep-files is accepted",
  `
after two rollouts that dropped the secret failed | ${RETAINED}; v2 R app=2 drop=env fail=a; v3 R app=3 fail=a; v3 R K app=3 | v3(3,e1) v3(3,e1), exit 0
after a rotation that dropped the archive failed | ${RETAINED}; v1 R env=e2 drop=app fail=a; v1 R K env=e2 | v1(1,e2) v1(1,e2), exit 0
after a rollout failed on a host that is now down | ${RETAINED}; v2 R app=2 env=e1 fail=a; down a; v3 R K app=3 | v3(3,e1), exit 0
after an event deployed an earlier version | ${PLAIN}; v2 K app=2; ev v1; v3 K app=3 @b; down b; v4 K app=4 | v4(4,e1), exit 0
if the hosts differ only in a named file | v1 app=1 env=e1 @a; v2 app=2 env=e1 @b; v3 K app=3 | v3(3,e1) v3(3,e1), exit 0
if the live hosts have deleted a down host's files | keep 1; ${PLAIN}; down b; v2 K app=2 @a; v3 K app=3 @a; v4 K app=4 | v4(4,e1), exit 0
if a broken host could not begin its rollback | ${PLAIN}; v1 K env=typo fail=a; rb nobuild; v2 K app=2 | v2(2,e1) v2(2,e1), exit 0
if a failed payload is repeated while a host is down | ${RETAINED}; down b; v2 R K app=2 fail=a; v2 R K env=e2 | v2(2,e2), exit 0
if -tag leaves out the host with another version | ${RETAINED}; v2 K env=stage @b; down b; v3 K app=3 tag=v1 | v3(3,e1), exit 0
`,
);

for (const [command, version] of [["v2 K app=2", "v2(2,e1)"], ["v1 K app=2", "v1(2,e1)"]]) {
  Deno.test(`'${command}' without -retain ends with a command that retains it and restarts nothing`, async () => {
    const { player, act } = await play(`${RETAINED}; ${command}`);
    const { world } = player;
    const [, advised] = /is still retained, so new hosts will get it\. .*run: serf (.*)$/.exec(
      act.output.at(-1),
    );
    match((await world.run(world.hosts[0], advised)).output, /^Done: 0 ok.*Retained$/m);
    const { runs } = await player.play(parseSequence("lose b")[0]);
    equal(runs.map((run) => run.version.text).join(), version);
  });
}

Deno.test("The suggested command spreads no secret that a canary got in the meantime", async () => {
  const { player } = await play(`${RETAINED}; v2 app=2 env=e1; v2 K env=stage @b; join c`);
  const advised = player.acts[1].output.at(-1).split("run: ")[1];
  equal(await paste(player, advised), "v2(2,e1) v2(2,stage) v2(2,e1), retained v2");
});

Deno.test("A secret reaches a group whose names are too long to record, also a host that is down", async () => {
  const [c, d, e, f] = [..."cdef"].map((letter) => letter.repeat(110));
  const group = `@a,b,${[c, d, e, f]}`;
  const { act, story } = await play(
    `${PLAIN}; join ${c}; join ${d}; join ${e}; join ${f}; down b; v1 env=e2 ${group}; up b; v2 app=2`,
  );
  deepEqual([act.exitCode, ...new Set(act.runs.map((run) => run.version.text))], [0, "v2(2,e2)"], story);
});

Deno.test("-keep-files ignores a target whose handler no longer takes files", async () => {
  const { player } = await play(`${PLAIN}; v1 K env=e2 @a`);
  const b = player.world.host("b");
  b.reconfigure({ handlers: [{ ...b.spec.handlers[0], files: false }] });
  await player.rest(2_000);
  const act = await player.play(parseSequence("v2 K app=2")[0]);
  deepEqual(act.runs.map((run) => run.version.text), ["v2(2,e2)", "v2"], actText(act));
});

Deno.test("Canaries, failed rollouts and repairs suggest no command that retains them", async () => {
  const { story } = await play(`${RETAINED}; v1 K; v2 K app=2 @a; v3 K app=3 fail=a`);
  ok(!story.includes("serf rollout -retain"), story);
});

for (const retain of [" R", ""]) {
  Deno.test(`After 'v2${retain}', a rollout without -file uses the build that a host runs, even if another rolled it back`, async () => {
    const { act, story } = await play(`v1 R app=1; v2${retain} app=2; rb @a; v2 @a`);
    deepEqual([act.exitCode, act.after.get("a").version.app], [0, "2"], story);
  });
}

Deno.test("A rollout without -file is refused if all hosts have rolled its files back", async () => {
  const { act, story } = await play("v1 R app=1; v2 R app=2; rb; v2");
  ok(isRefused(act), story);
  match(act.output.at(-1), /files of v2\b.* with -file$/);
});

const BROKEN = `${RETAINED}; v2 R K app=2 fail=a`;
/** v3 does not build, so its automatic rollback has nothing to undo. */
const EMPTY_ROLLBACK = `${BROKEN}; v3 R A K app=3 nobuild`;

for (
  const [next, host, version] of [
    ["v4 R K app=4", "a", "v4(4,e1)"],
    ["join b", "b", "v1(1,e1)"],
  ]
) {
  Deno.test(`after an automatic rollback that changed nothing, '${next}' works`, async () => {
    const { player, story } = await play(`${EMPTY_ROLLBACK}; ${next}`, ["a"]);
    deepEqual(player.acts.at(-1).runs.map((run) => [run.host, run.version.text]), [[host, version]], story);
  });
}

Deno.test("an automatic rollback with nothing to undo still restores the retained version through a skipped host", async () => {
  const broken = `${RETAINED}; break v2; v2 R K app=2 max=2`;
  const { player, story } = await play(`${broken}; only a v1; v3 R A K app=3 nobuild`);
  await player.rest(60_000);
  deepEqual(["a", "b"].map((name) => player.world.host(name).payloads.at(-1)), ["v1", "v1"], story);
});

Deno.test("an automatic rollback that changed nothing does not affect what a restart says", async () => {
  const [before, after] = [
    await play(`${BROKEN}; restart`, ["a"]),
    await play(`${EMPTY_ROLLBACK}; restart`, ["a"]),
  ];
  match(before.act.output.join(), /^v2 failed/);
  deepEqual(after.act.output, before.act.output, after.story);
});
