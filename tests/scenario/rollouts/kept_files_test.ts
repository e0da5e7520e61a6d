/** The rule that `-keep-files` never changes an unnamed file. The sequences use the notation of rows.ts. */
import { actText, isRefused } from "../../lab/rollouts/sequences/act.ts";
import { parseSequence } from "../../lab/rollouts/sequences/notation.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { play } from "./sequence_play.ts";

const RETAINED = "v1 R app=1 env=e1";
const PLAIN = "v1 app=1 env=e1";

/** The situation, its sequence, and the version that the last command installs. */
const ACCEPTED = [
  [
    "a failed rollout omitted a secret that never worked",
    `${RETAINED}; v1 K env=e2 @b fail=b; v2 app=2 drop=env @b fail=b; v2 R K app=2`,
    "v2(2,e1)",
  ],
  [
    "two rollouts without a file failed",
    `${RETAINED}; v2 R app=2 drop=env fail=a; v3 R app=3 fail=a; v3 R K app=3`,
    "v3(3,e1)",
  ],
  ["a rotation without it failed", `${RETAINED}; v1 R env=e2 drop=app fail=a; v1 R K env=e2`, "v1(1,e2)"],
  ["a canary without it failed", `${PLAIN}; v2 app=2 drop=env @a fail=a; v2 K app=2 @a`, "v2(2,e1)"],
  [
    "a rollout to all hosts failed on a host that is now down",
    `${RETAINED}; v2 R app=2 env=e1 fail=a; down a; v3 R K app=3`,
    "v3(3,e1)",
  ],
  [
    "a new host joins after a rotation on selected hosts",
    `${PLAIN}; v1 K env=e2 @a,b; join c; v2 K app=2`,
    "v2(2,e2)",
  ],
  [
    "a down canary has to catch up to the retained secret anyway",
    `${RETAINED}; v2 K env=stage @b; down b; ${RETAINED}; v3 R K app=3`,
    "v3(3,e1)",
  ],
  [
    "a file was removed before a canary went down",
    `${RETAINED}; v2 R app=2 drop=env; v3 K app=3 @b; down b; v4 R K app=4`,
    "v4(4,)",
  ],
  [
    "an event deployed an earlier version",
    `${PLAIN}; v2 K app=2; ev v1; v3 K app=3 @b; down b; v4 K app=4`,
    "v4(4,e1)",
  ],
  [
    "a new host has the old, retained secret",
    `${RETAINED}; v1 K env=e2; v2 K app=2 @a; v2 K app=2 @b; join c; v2 S R K app=2`,
    "v2(2,e2)",
  ],
  ["the hosts differ only in a named file", "v1 app=1 env=e1 @a; v2 app=2 env=e1 @b; v3 K app=3", "v3(3,e1)"],
  [
    "a selected host was down during a rotation",
    `${PLAIN}; down a; v1 K env=e2 @a,b; up a; v2 K app=2`,
    "v2(2,e2)",
  ],
  [
    "a canary that kept the secret is down",
    `${RETAINED}; v2 K app=2 @b; v3 K app=3 @b; down b; v4 R K app=4`,
    "v4(4,e1)",
  ],
  [
    "a canary that was sent the same secret is down",
    `${RETAINED}; v2 app=2 env=e1 @b; down b; v3 R K app=3`,
    "v3(3,e1)",
  ],
  [
    "a down canary's secret comes from a set with the same content",
    `${PLAIN}; v2 K app=2 @b; down b; v1 K env=e2 @a; v3 K env=e1 @a; v4 K app=4`,
    "v4(4,e1)",
  ],
  [
    "the live hosts have deleted a down host's set",
    `keep 1; ${PLAIN}; down b; v2 K app=2 @a; v3 K app=3 @a; v4 K app=4`,
    "v4(4,e1)",
  ],
  [
    "a failed rotation never reached the down host",
    `${PLAIN}; v2 K env=typo fail=a; v1 @a; down b; v3 K app=3`,
    "v3(3,e1)",
  ],
  [
    "a stopped rotation never reached the down host",
    `${PLAIN}; v2 K env=e2 stop=1; v1 @a; down b; v3 K app=3`,
    "v3(3,e1)",
  ],
  [
    "the down host was repaired after a failed rotation",
    `${PLAIN}; v1 K env=typo @b fail=b; v1 K env=e1 @b; down b; v2 K app=2`,
    "v2(2,e1)",
  ],
  [
    "a rotation took two attempts while a host was down",
    `join c; ${PLAIN}; down c; v1 K env=e2 fail=b; v1 K env=e2 @b; v2 K app=2`,
    "v2(2,e2)",
  ],
  [
    "a broken host could not begin its rollback",
    `${PLAIN}; v1 K env=typo fail=a; rb nobuild; v2 K app=2`,
    "v2(2,e1)",
  ],
  [
    "a failed payload is repeated while a host is down",
    `${RETAINED}; down b; v2 R K app=2 fail=a; v2 R K env=e2`,
    "v2(2,e2)",
  ],
  [
    "it names the payload that one host rolled back",
    `${RETAINED}; v2 R K app=2; rb @b; v2 R K env=e2`,
    "v2(2,e2)",
  ],
  [
    "a new host shared a failed build with the others",
    `${PLAIN} @a; v2 K env=e2 nobuild; v3 K app=3`,
    "v3(3,e1)",
  ],
  [
    "-tag leaves out the host with another secret",
    `${RETAINED}; v2 K env=stage @b; down b; v3 K app=3 tag=v1`,
    "v3(3,e1)",
  ],
];

for (const [situation, sequence, version] of ACCEPTED) {
  Deno.test(`-keep-files is accepted when ${situation}`, async () => {
    const { act, story } = await play(sequence);
    deepEqual([act.exitCode, ...new Set(act.runs.map((run) => run.version.text))], [0, version], story);
  });
}

const ON_B = /could change the file env on b\. Add -file=env, or /;
const REFUSED = [
  ["a host works without the file", `${RETAINED}; v2 app=2 drop=env @b; v2 R K app=2`],
  [
    "a failed rollout omitted a host's own secret",
    `${RETAINED}; v1 K env=stage @b; v2 app=2 drop=env @b fail=b; v2 R K app=2`,
  ],
  [
    "a host missed a rotation, and a canary has yet another secret",
    `${PLAIN}; down b; v1 K env=e2; up b; v1 K env=stage @a; v2 K app=2`,
  ],
  ["a canary has its own secret", `${RETAINED}; v1 K env=stage @b; v2 K app=2 @b; v3 R K app=3`],
  ["a host rolled back a secret of the same payload", `${RETAINED}; v1 R K env=e2; rb @b; v1 K app=2`],
  ["a working host has not begun its rollback", `${RETAINED}; v1 K env=e2 @b; rb nobuild; v2 K app=2`],
  ["a host never began its only set", "v1 app=1 env=stage @a; v1 app=1 env=prod @b nobuild; v2 K app=2"],
  [
    "no live host has files",
    `${PLAIN}; down b; lose a; v2 R K app=2`,
    /file env, which a would lose\. Add -file=env/,
  ],
  [
    "-retain leaves out a live host",
    `${RETAINED}; v1 K env=stage @a; v2 R K app=2 @a`,
    /-retain cannot be used while unselected/,
  ],
];

for (const [situation, sequence, pattern = ON_B] of REFUSED) {
  Deno.test(`-keep-files is refused when ${situation}`, async () => {
    const { act, story } = await play(sequence);
    ok(isRefused(act), story);
    match(act.output.at(-1), pattern);
  });
}

/** The leader cannot see the files of a host that is down, so that host has to protect them. */
const DOWN = [
  [
    "a canary has the secret that a down host must replace in its catch-up",
    `${RETAINED}; down b; v1 R K env=e2; v2 K env=e1 @a; v3 R K app=3`,
  ],
  [
    "it reuses a payload that is older than a down canary's secret",
    `${RETAINED}; v2 K env=stage @b; down b; v1 R K`,
  ],
  [
    "a rotation worked on a down host before it failed elsewhere",
    `join c; ${PLAIN}; v2 K app=2 A fail=a; v3 K env=e2 fail=c; down b; v1 @a,c; v4 K app=4`,
  ],
  [
    "a canary with its own secret is down",
    `${RETAINED}; v2 app=2 env=stage @b; v3 K app=3 @b; down b; v4 R K app=4`,
  ],
  [
    "a down canary was sent the same code with another secret",
    `${RETAINED}; v1 app=1 env=stage @b; down b; v2 R K`,
  ],
  ["a host was rolled back and is down", `${RETAINED}; v1 R K env=e2; rb @b; down b; v2 R K app=2`],
  ["a rotation failed on a host that is down", `${RETAINED}; v1 K env=e2 @b fail=b; down b; v2 R K app=2`],
  [
    "a canary's secret worked nowhere when it went to all hosts",
    `${PLAIN}; down b; v2 K env=stage fail=a; v2 K env=stage @a; v3 K app=3`,
  ],
  [
    "a failed canary is repeated while the other host is down",
    `${RETAINED}; v2 K env=stage @a fail=a; down b; v2 R K app=2`,
  ],
  [
    "a down host would lose a file that only it has",
    "v1 R app=1; v1 K env=e1 @b; v2 K app=2 @b; down b; v3 R K app=3",
  ],
  [
    "-retain reaches a down host that -tag leaves out",
    `${RETAINED}; v2 K env=stage @b; down b; v3 R K app=3 tag=v1`,
  ],
  [
    "a stopped rotation reached only the host that is down",
    `${RETAINED}; v1 K env=e2 stop=1; down a; v2 R K app=2`,
  ],
];

for (const [situation, sequence] of DOWN) {
  Deno.test(`-keep-files gives a host that returns no other secret when ${situation}`, async () => {
    const [, host] = /down (\w)/.exec(sequence);
    const { player, act, story } = await play(`${sequence}; up ${host}; v9 K app=9`);
    const secrets = player.acts.slice(-3).map(({ after }) => after.get(host).version.env);
    ok(
      secrets.every((secret) => secret === secrets[0]) || act.before.get(host).version.text === "v1(1,e2)",
      story,
    );
  });
}

for (const [command, version] of [["v2 K app=2", "v2(2,e1)"], ["v1 K env=e2", "v1(1,e2)"]]) {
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

Deno.test("The suggested command does not retain a secret that a canary got in the meantime", async () => {
  const { player: { world, acts } } = await play(`${RETAINED}; v2 app=2 env=e1; v2 K env=stage @b`);
  const advised = acts[1].output.at(-1).split("run: serf ")[1];
  match((await world.run(world.hosts[0], advised)).output, ON_B);
});

Deno.test("-keep-files accepts a down host of a group whose names are too long to record", async () => {
  const [c, d, e, f] = [..."cdef"].map((letter) => letter.repeat(110));
  const group = `@a,b,${[c, d, e, f]}`;
  const { act, story } = await play(
    `${PLAIN}; join ${c}; join ${d}; join ${e}; join ${f}; v1 K env=e2 ${group}; down b; v2 K app=2`,
  );
  deepEqual([act.exitCode, act.after.get("a").version.text], [0, "v2(2,e2)"], story);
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

Deno.test("A rollout without -file uses the retained files, even if a host rolled them back", async () => {
  const { act, story } = await play("v1 R app=1; v2 R app=2; rb @a; v2 @a");
  deepEqual([act.exitCode, act.after.get("a").version.app], [0, "2"], story);
});

Deno.test("A rollout without -file refuses other files that were rolled back, and says why", async () => {
  const { act, story } = await play("v1 R app=1; v2 app=2; rb @a; v2 @a");
  ok(isRefused(act), story);
  match(act.output.at(-1), /because they were rolled back\. Send them again with -file$/);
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

const ROTATION = "v1 R K env=e2";
const NEXT = "v3 R K app=3";
const ROLLBACK = "rollback deploy";

/** The situation, its sequence, the refused command, and all that the refusal suggests besides other flags. */
const ADVICE = [
  ["a rotation failed on the first host", `${ROTATION} fail=a`, NEXT, [ROTATION, ROLLBACK]],
  ["a rotation did not build on the last host", `nobuild b; ${ROTATION}; fix b`, NEXT, [ROTATION, ROLLBACK]],
  ["a host joined after a failed rotation", `${ROTATION} fail=a; join c`, NEXT, [ROTATION, ROLLBACK]],
  ["a live and a down host block it", `join c; ${ROTATION} fail=b; down a`, NEXT, [ROTATION, ROLLBACK]],
  ["two rotations failed", `join c; v1 R K env=e1b fail=c; ${ROTATION} fail=a`, NEXT, [ROTATION]],
  ["a rotation was stopped", `${ROTATION} stop=1`, NEXT, [ROTATION]],
  ["a canary has its own secret", "v1 K env=stage @b", NEXT, []],
  ["a failed release only kept a canary's secret", "v1 K env=stage @b; v2 K app=2 @b fail=b", NEXT, []],
  ["a rollback would undo a later release", "v1 K env=e2 @b fail=b; v2 K app=2 @a", NEXT, []],
  ["it selects hosts", "join c; v1 K env=e2 @a fail=a", "v3 K app=3 @a,b", [
    "rollback -node=a -node=b deploy",
  ]],
];

for (const [situation, sequence, refused, expected] of ADVICE) {
  Deno.test(`a refusal of -keep-files suggests only what unblocks it when ${situation}`, async () => {
    const refuse = () => play(`${RETAINED}; ${sequence}; ${refused}`);
    const text = (await refuse()).act.output.at(-1);
    const commands = Array.from(text.matchAll(/`serf (.*?)`/g), ([, command]) => command);
    match(text, /\. Add -file=\w+, or select only hosts/);
    deepEqual([...text.includes("repeat the command") ? [ROTATION] : [], ...commands], expected, text);
    equal(text.includes("the old files, including secrets"), text.includes("serf rollback"));
    for (const advice of expected) {
      const { player } = await refuse();
      if (advice === ROTATION) await player.play(parseSequence(advice)[0]);
      else await player.world.run(player.world.hosts[0], advice);
      await player.rest(5_000);
      const act = await player.play(parseSequence(refused)[0]);
      match(act.output.join("\n"), /^Done: /m, `${advice}\n${actText(act)}`);
    }
  });
}
