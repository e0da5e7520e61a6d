/**
 * Each refusal prints a way out, which must work when pasted. Unless the refused command sent an archive itself, the
 * working directory has an unrelated one, which no host may get.
 */
import { Site, stepsOf } from "../../lab/rollouts/secrets/site.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { endOf, playTo } from "./ends.ts";

type WayOut = (site: Site, refused: Site["last"]) => Promise<void>;

const FIRST = "hosts p1 p2; v1 R app=a1 env=E1";
const GROUPS = "hosts p1 s1; v1 R app=a1 env=P1; v1 env=S1 @S";
const BUILDS = `${FIRST}; v2 app=a2 @p1; v2 app=a2b @p2`;
const UNLISTED = "hosts p1 s1; handler nokey; v1 R app=a1 key=K1";
const SIGNED = "hosts p1; handler signed; v1 R app=a1 env=E1 sig=a1+E1; v2 K app=a2 env=E2 sig=a2+E2";

function putFile({ world }: Site, name: string, text: string): void {
  for (const host of world.hosts) host.largeFiles.inputs.set(name, new TextEncoder().encode(text));
}

async function run(site: Site, words: readonly string[]): Promise<void> {
  const isQuick = words.includes("-observe=0s");
  site.commands.push(await site.type(isQuick ? words : words.toSpliced(1, 0, "-observe=0s")));
  await site.settle();
}

/** Runs a command line from the refusal: the last one, or the one at `index`. All but its last command must succeed. */
function pasted({ index = -1, edit = (line: string) => line } = {}): WayOut {
  return async (site, { output }) => {
    const [, line] = [...output.matchAll(/(?:: |`)(serf (?:rollout|rollback) [^`\n]*)/g)].at(index)!;
    for (const [position, command] of edit(line).split(" && ").entries()) {
      if (position > 0) equal(site.last.exitCode, 0, site.transcript);
      await run(site, command.replaceAll("'", "").split(" ").slice(1));
    }
  };
}

/** Repeats the refused command, with the flag that the pattern finds in the refusal. */
function adding(pattern: RegExp): WayOut {
  return (site, { words, output }) => run(site, words.toSpliced(1, 0, pattern.exec(output)![1]));
}

function playing(sequence: string): WayOut {
  return async (site) => {
    for (const step of stepsOf(sequence)) await site.step(step);
  };
}

function all(...ways: WayOut[]): WayOut {
  return async (site, refused) => {
    for (const way of ways) await way(site, refused);
  };
}

const repeated: WayOut = (site, { words }) => run(site, words);
const withSecret: WayOut = (site) => Promise.resolve(putFile(site, ".env", "V='NEW'\n"));
const dropping = pasted({ edit: (line) => line.replace("-file=.env", "-drop=.env") });

/** Signs v1's archive with the present secret. Only a dry run leaves the file without sending it. */
const signing: WayOut = playing("v1 DRY K sig=a1+E2");

/** The refusal, its sequence, its message, and for each way out, its title and its end. */
// deno-fmt-ignore
const REFUSALS: [string, string, RegExp, ...[string, WayOut, string][]][] = [
  ["A", `${GROUPS}; v2 A app=a2 env=P2`, /different copies of \.env \(p1; s1\).* Select one group with -tag or -node/,
    ["the command", pasted(), "p1=v2[a2+P2] s1=v2[a2+P2]"],
    ["selecting a group", playing("v2 A app=a2 env=P2 @P"), "p1=v2[a2+P2] s1=v1[a1+S1]"]],

  ["B", `${FIRST}; v2 app=a2 env=E2 @p1; v2 S R`, /v2 came with a new \.env, which was not sent to p2/,
    ["the command", pasted(), "p1=v2[a2+E2] p2=v2[a2+E1]"],
    ["the flag", adding(/add (\S+)\./), "p1=v2[a2+E2] p2=v2[a2+E2]"]],
  ["B after a canary dropped the secret", `${FIRST}; v2 app=a2 drop=env @p1; v2 S`, /v2 came with/,
    ["the flag", adding(/add (\S+)\./), "p1=v2[a2] p2=v2[a2]"]],

  ["C for an older payload", `${FIRST}; v2 app=a2; v1 env=E2 @P`, /would also return p1 and p2 from v2 to v1/,
    ["the command", pasted(), "p1=v2[a2+E2] p2=v2[a2+E2]"]],
  ["C for a payload that was rolled back", `${FIRST}; v2 app=a2; rb; v2 R env=E2`, /to v2, which was rolled back/,
    ["the command", pasted(), "p1=v1[a1+E2] p2=v1[a1+E2]"]],
  ["C during a canary", `${FIRST}; v2 app=a2 @p2; v1 R env=E2`, /would also return p2 from v2 to v1/,
    ["the commands", pasted(), "p1=v1[a1+E2] p2=v2[a2+E2]"]],

  ["D for a missing file", "hosts p1; v1 R app=a1 conf=c1; v2 app=a2", /lacks the file conf, which p1 would lose/,
    ["the command", pasted(), "p1=v2[a2+c1]"],
    ["the flag", adding(/add (\S+)$/m), "p1=v2[a2]"]],
  ["D for a mistyped -drop", "hosts p1; v1 R app=a1 old=O; v2 K app=a2 drop=olt", /-drop=olt names a file that no host has/,
    ["the command", pasted(), "p1=v2[a2+O]"]],
  ["D for several builds", `${BUILDS}; up p3; v2 S`, /Hosts run several builds of v2/,
    ["the command", pasted(), "p1=v2[a2+E1] p2=v2[a2b+E1] p3=v2[a2b+E1]"]],
  ["D for retaining several builds", `${BUILDS}; v2 R`, /keep them all and retain none/,
    ["the command", pasted(), "p1=v2[a2+E1] p2=v2[a2b+E1]"]],
  ["D for keeping another version's archive", "hosts p1 s1; v1 R app=a1 conf=c1; v2 K app=a2 @S; v2 K conf=c2 @P", /cannot keep the file app/,
    ["the commands", pasted(), "p1=v2[a2+c2] s1=v2[a2+c1]"]],
  ["D for keeping files that differ", "hosts p1 s1; v1 R app=a1 conf=c1; v1 K conf=c2 @S; v1 K app=a1b", /cannot keep the file conf/,
    ["the commands", pasted(), "p1=v1[a1b+c1] s1=v1[a1b+c2]"]],

  ["E for a filter", `${UNLISTED}; v2 app=a2 key=S1 @S`, /"secrets" key, or set "secrets": \[\]/,
    ["listing the file", all(playing("handler key"), repeated, playing("v2 K @P")), "p1=v2[a2+K1] s1=v2[a2+S1]"],
    ["an empty list", all(playing("handler"), repeated), "p1=v1[a1+K1] s1=v2[a2+S1]"]],
  ["E for a named rollback", `${UNLISTED}; v2 app=a2 key=K2; rb v1`, /would change app and key, which may be a secret/,
    ["the command", pasted(), "p1=v1[a1+K1] s1=v1[a1+K1]"],
    ["listing the file", all(playing("handler key"), repeated), "p1=v1[a1+K2] s1=v1[a1+K2]"]],

  ["all targets wait", `${GROUPS}; lose s1; v2 app=a2 @S`, /No target can deploy, .* use -drop=\.env instead/,
    ["the command", all(withSecret, pasted()), "p1=v1[a1+P1] s1=v2[a2+NEW]"],
    ["the flag", dropping, "p1=v1[a1+P1] s1=v2[a2]"]],
  ["one target waits", `${GROUPS}; lose s1; v2 app=a2; v2 S`, /s1 will be left out, .* use -drop=\.env instead/,
    ["the command", all(withSecret, pasted()), "p1=v2[a2+P1] s1=v2[a2+NEW]"],
    ["the flag", dropping, "p1=v2[a2+P1] s1=v2[a2]"]],

  ["a signature for another secret", `${SIGNED}; rb v1`, /v1 was signed with another \.env than p1 has now/,
    ["the rollback", pasted(), "p1=v1[a1+E1]"],
    ["the rollout", all(signing, pasted({ index: 0 })), "p1=v1[a1+E2]"]],
  ["the same with -keep-files", `${SIGNED}; rb K`, /v1 was signed with another \.env/,
    ["the rollback", pasted(), "p1=v1[a1+E1]"],
    ["the rollout", all(signing, pasted({ index: 0 })), "p1=v1[a1+E2]"]],

  ["app env on a host that missed a secret", "hosts p1 p2; v1 app=a1 env=E1; down p2; v1 env=E2; up p2; appenv p2 E3", /has missed a change of \.env/,
    ["the command", pasted(), "p1=v1[a1+E2] p2=v1[a1+E2]"],
    ["repeating the edit after it", all(pasted(), playing("appenv p2 E3")), "p1=v1[a1+E3] p2=v1[a1+E3]"]],
  ["app env on a host that waits", `${FIRST}; v1 env=E2 @P; retag p1 T; appenv p1 E3`, /no live host has a copy of \.env/,
    ["the command", all(withSecret, pasted()), "p1=v1[a1+NEW] p2=v1[a1+E2]"]],
];

for (const [refusal, sequence, message, ...ways] of REFUSALS) {
  for (const [title, wayOut, end] of ways) {
    Deno.test(`the way out of a refusal (${refusal}): ${title}`, async () => {
      const steps = stepsOf(sequence);
      const site = new Site(steps);
      for (const step of steps.slice(0, -1)) await site.step(step);
      const runCount = site.world.runs.length;
      await site.step(steps.at(-1)!);
      const refused = site.last;
      match(refused.output, message);
      equal(site.world.runs.length, runCount, site.transcript);

      if (!refused.words.includes("-file=app")) putFile(site, "app", "unrelated");
      await wayOut(site, refused);
      equal(endOf(site), `${end} exit 0`, `${endOf(site)}\n${site.transcript}`);
      deepEqual(site.world.crashes, []);
    });
  }
}

Deno.test("a refusal doesn't suggest a command whose -retain would be refused in turn", async () => {
  const site = await Site.play(
    "hosts p1 p2 s1; v1 R app=a1 env=E1; v1 env=E2 @p2; v2 R app=a2 env=E3 @P",
  );
  match(site.last.output, /-retain cannot be used while unselected hosts may lack the payload/);
});

Deno.test("the advice for several builds gives no secret to a host that the command did not select", async () => {
  const builds = "hosts p1 s1 t1; v1 app=a1 env=E1; v2 app=a2 @p1; v2 app=a2b @s1";
  const site = await playTo(`${builds}; v2 env=T1 @T`, "p1=v2[a2+E1] s1=v2[a2b+E1] t1=v1[a1+E1] refused D");
  match(site.last.output, /Send the one that you mean with -file$/m);
  await playTo(`${builds}; v2 env=E2; paste`, "p1=v2[a2+E1] s1=v2[a2b+E2] t1=v2[a2b+E2] exit 0");
});

Deno.test("the advice for hosts that wait for different secrets serves one group at a time", async () => {
  const lost = "hosts p1 s1 t1; v1 app=a1 env=P1 @P; v1 env=S1 @S; v1 env=T1 @T; lose p1; lose s1";
  for (const filter of ["", "@p1,s1"]) {
    const site = await Site.play(`${lost}; v2 app=a2 ${filter}`);
    match(site.last.output, /sent to p1 and s1\. To send one, run `serf rollout -node=p1 -file=/);
    await site.step("paste");
    equal(site.last.exitCode, 0, site.transcript);
    match(site.state, /^p1=v2\S+ s1=none/);
  }
});
