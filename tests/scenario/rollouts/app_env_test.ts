/** The rollout of `serf app env NAME KEY=VALUE`. tests/systems/app_env_long_test.ts covers the parts that need root. */
import { rollOutChanges } from "../../../lib/cli/app/env_rollout.ts";
import { defineCommand } from "../../../lib/cli/command.ts";
import app from "../../../lib/cli/commands/app.ts";
import { Program } from "../../lab/rollouts/world/program.ts";
import { World } from "../../lab/rollouts/world/world.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { webHosts } from "./fleets.ts";
import { Fleet, WITH_FILES } from "./releases.ts";

const encode = (text: string) => new TextEncoder().encode(text);
const envOf = ({ runs }) => new TextDecoder().decode(runs.at(-1).files.get(".env"));

async function start(...flags: string[]) {
  const specs = webHosts(2, { ...WITH_FILES, copies: [{ service: "deploy-web", port: 8080 }] });
  const world = await new World([{ name: "lb", copies: [], handlers: [] }, ...specs]).start();
  const [lb, ...hosts] = world.hosts;
  const fleet = new Fleet(world, lb, hosts);
  for (const name of [".env", "other", "serf.sig"]) lb.largeFiles.inputs.set(name, encode(`A=${name}\n`));
  await fleet.rollOut("v1", fleet.file("v1"), ...flags);
  /** Starts the command on a host. */
  const begin = (host, changes, { args = [], ...local } = {}) => {
    const facts = { name: "deploy", envFile: encode(envOf(host)), ...local };
    const result = { output: "", exitCode: undefined };
    host.oldExecutable =
      defineCommand(app.spec, (context) => rollOutChanges(context, facts, new Map(Object.entries(changes))))
        .run;
    const program = new Program(host, args, (line) => result.output += `${line}\n`);
    host.oldExecutable = undefined;
    result.interrupt = () => program.signal("SIGINT");
    void program.ended.then((code) => result.exitCode = code ?? program.crash);
    return result;
  };
  const change = async (exitCode: number, changes, options?) => {
    const result = begin(hosts[0], changes, options);
    await world.reach(() => result.exitCode !== undefined);
    equal(result.exitCode, exitCode, result.output);
    return result.output;
  };
  return { world, fleet, hosts, begin, change };
}

for (const retain of [["-retain"], []]) {
  Deno.test(`app env changes a variable on all hosts, and ${retain[0] ? "retains" : "does not retain"} the result like the running version`, async () => {
    const { world, hosts, change } = await start("-file=.env", ...retain);
    const output = await change(0, { B: "s3cret" });
    deepEqual(hosts.map(envOf), Array(2).fill("A=.env\nB='s3cret'\n"));
    equal(output.includes("Retained"), retain.length > 0);
    equal(output.includes("is not retained"), retain.length === 0);
    match(output, /\nNote: other copies of \.env are now outdated, .* -keep-files .*\n$/);
    ok(!(output + world.timeline(true)).includes("s3cret"));
  });
}

Deno.test("app env suggests a command that retains the changed version without restarting anything", async () => {
  const { world, fleet, hosts, change } = await start("-file=.env");
  const [, flags] = /run: serf rollout (.*) deploy v1$/m.exec(await change(0, { B: "2" }));
  await fleet.rollOut("v1", ...flags.split(" "));
  equal(world.runs.length, 4);
  match(await change(0, { C: "3" }), /Retained/);
  equal(envOf(hosts[1]), "A=.env\nB='2'\nC='3'\n");
});

Deno.test("app env ignores the host's copy if the version was sent without .env", async () => {
  const { hosts, change } = await start();
  await change(0, { B: "2" }, { envFile: encode("PLANTED=1") });
  equal(envOf(hosts[1]), "B='2'\n");
});

Deno.test("app env restarts nothing in a dry run, or if no variable changes", async () => {
  const { world, change } = await start("-file=.env");
  const plan = await change(0, { A: undefined }, { args: ["-dry-run"] });
  match(plan, /^Would change A in deploy v1/);
  ok(!plan.includes("outdated"));
  equal(await change(0, { A: ".env", B: undefined }), "A already has that value\nB is not set\n");
  equal(world.runs.length, 2);
});

Deno.test("app env rolls back a change that fails", async () => {
  const { hosts, change } = await start("-file=.env", "-retain");
  hosts[0].beforeRun = () => hosts[0].handlerFault = hosts[0].handlerFault ? undefined : "fails";
  match(await change(1, { A: "typo" }), /\nDone: .*Retained\nThe change failed and was undone\. .*\n$/);
  deepEqual(hosts.map((host) => [host.runs.length, envOf(host)]), Array(2).fill([3, "A=.env\n"]));
});

Deno.test("app env does not claim to have undone a change if the rollback fails", async () => {
  const { hosts, change } = await start("-file=.env", "-retain");
  hosts[0].handlerFault = "fails";
  const output = await change(1, { A: "typo" });
  match(output, /To finish the rollback, run: serf rollback .*\n$/);
  ok(!/undone|outdated/.test(output), output);
});

Deno.test("app env says so if its rollback undoes more than the change", async () => {
  const { world, fleet, hosts, change } = await start("-file=.env", "-retain");
  world.release("v2", { crashMs: 0 });
  await fleet.leave(hosts[1]);
  await fleet.attempt("v2", fleet.file("v2"), "-file=.env=other");
  await fleet.finish(world.type(fleet.lb, "force-leave -prune w2"));
  match(
    await change(1, { B: "2" }),
    /\nThe change failed, and the rollback target was an earlier version.*\n$/,
  );
  equal(envOf(hosts[0]), "A=.env\n");
});

Deno.test("app env adds its last line even if a host is down", async () => {
  const { world, hosts, change } = await start("-file=.env", "-retain");
  hosts[1].killAgent();
  await world.pass(30_000);
  match(await change(1, { A: "1" }), /w2 is down\. If it is gone for good/);
  const options = { args: ["-min-healthy=0"] };
  match(await change(2, { A: "1" }, options), /are now outdated.*\n$/);
  hosts[0].beforeRun = () => hosts[0].handlerFault = hosts[0].handlerFault ? undefined : "fails";
  match(await change(1, { A: "typo" }, options), /was undone on the reachable hosts\. .*\n$/);
});

Deno.test("app env changes a host that was down, unless that has a .env of its own", async () => {
  for (const [own, expected] of [[[], "A=.env\nB='2'\nC='3'\n"], [["-file=.env=other"], "A=other\n"]]) {
    const { world, fleet, hosts, change } = await start("-file=.env", "-retain");
    await fleet.rollOut("v1", "-keep-files", ...own, "-node=w2");
    await fleet.leave(hosts[1]);
    for (const variables of [{ B: "2" }, { C: "3" }]) await change(0, variables);
    hosts[1].start();
    await world.pass(30_000);
    equal(envOf(hosts[1]), expected);
  }
});

Deno.test("app env changes a host that missed the rollback of the previous edit", async () => {
  const { world, fleet, hosts, change } = await start("-file=.env", "-retain");
  await change(0, { B: "bad" });
  await fleet.leave(hosts[1]);
  equal((await world.run(hosts[0], "rollback deploy")).exitCode, 0);
  await change(0, { B: "good" });
  hosts[1].start();
  await world.pass(30_000);
  equal(envOf(hosts[1]), "A=.env\nB='good'\n");
});

for (const retain of [["-retain"], []]) {
  for (const refused of ["app env", "-keep-files"]) {
    Deno.test(`after Ctrl-C in app env, a refused ${refused} suggests a way to finish the change (${retain[0] ?? "not retained"})`, async () => {
      const { world, fleet, hosts, begin, change } = await start("-file=.env", ...retain);
      const first = begin(hosts[0], { B: "2" });
      await world.reach(() => world.runs.length === 3);
      first.interrupt();
      await world.reach(() => first.exitCode !== undefined);
      await world.pass(10_000);

      const next = `rollout -keep-files ${fleet.file("v2")} deploy v2`;
      const refusal = refused === "app env"
        ? await change(1, { B: "2" })
        : (await world.run(fleet.lb, next)).output;
      match(refusal, /'serf app env'/);
      const [, command] = /run `serf (.*?)`/.exec(refusal);
      equal((await fleet.finish(world.type(fleet.lb, command))).exitCode, 0);
      match(await change(0, { B: "2" }), /^Changing B/);
      const { output } = await world.run(fleet.lb, "deployed deploy");
      match(output, retain.length > 0 ? /^deploy .* w1, w2 .* Retained$/ : /^deploy .* w1, w2 .* on \w+$/);
      equal((await fleet.finish(world.type(fleet.lb, next))).exitCode, 0);
      deepEqual(hosts.map(envOf), Array(2).fill("A=.env\nB='2'\n"));
    });
  }
}

Deno.test("after Ctrl-C in app env, no advice undoes a version that failed for lack of the variable", async () => {
  const { world, fleet, hosts, begin, change } = await start("-file=.env", "-retain");
  for (const host of hosts) host.handlerFault = "fails";
  await fleet.attempt("v2", "-keep-files", fleet.file("v2"), "-retain", "-max-failures=2");
  for (const host of hosts) host.handlerFault = undefined;
  const first = begin(hosts[0], { B: "2" });
  await world.reach(() => world.runs.length === 5);
  first.interrupt();
  await world.reach(() => first.exitCode !== undefined);
  await world.pass(10_000);

  const { output } = await world.run(fleet.lb, `rollout -keep-files ${fleet.file("v3")} deploy v3`);
  ok(output.startsWith("Error") && !output.includes("serf rollback"), output);
  match(await change(1, { B: "2" }), /'serf rollout -keep-files -file=\.env' and -node\n$/);
});

Deno.test("app env does not suggest rolling back a canary of another version", async () => {
  const { fleet, change } = await start("-file=.env");
  await fleet.rollOut("v2", "-keep-files", fleet.file("v2"), "-node=w2");
  match(await change(1, { B: "2" }), /^The hosts have different versions: .* and -node\n$/);
});

Deno.test("app env suggests no command after a canary got its own secret back", async () => {
  const { world, fleet, change } = await start("-file=.env", "-retain");
  await fleet.rollOut("v1", "-keep-files", "-file=.env=other", "-node=w2");
  await fleet.rollOut("v1", "-keep-files", "-file=.env=serf.sig", "-retain");
  equal((await fleet.finish(world.type(fleet.lb, "rollback -node=w2 deploy"))).exitCode, 0);
  match(await change(1, { B: "2" }), /^The hosts have different versions: .* and -node\n$/);
});

Deno.test("app env refuses an altered copy of .env, different versions, and signed versions", async () => {
  const { world, fleet, change } = await start("-file=.env");
  match(
    await change(1, { B: "2" }, { envFile: encode("A=planted\n") }),
    /differs from the file that was sent/,
  );
  match(await change(1, { B: "2" }, { needsSignature: true }), /requires signatures/);
  await fleet.rollOut("v1", "-keep-files", "-file=serf.sig");
  match(await change(1, { B: "2" }), /requires signatures/);
  await fleet.rollOut("v1", "-keep-files", "-file=.env=other", "-node=w2");
  match(await change(1, { B: "2" }), /^The hosts have different versions: v1@\w+ on w1; v1@\w+ on w2/);
  equal(world.runs.length, 5);
});

Deno.test("app env refuses the second of two simultaneous changes instead of undoing the first", async () => {
  const { world, hosts, begin } = await start("-file=.env", "-retain");
  const results = hosts.map((host) => begin(host, { [host.name]: "1" }));
  await world.reach(() => results.every(({ exitCode }) => exitCode !== undefined));
  const winner = results.findIndex(({ exitCode }) => exitCode === 0);
  equal(results[1 - winner].exitCode, 1);
  match(results[1 - winner].output, /^Changing [^]*is not the current version on w1 and w2/);
  deepEqual(hosts.map(envOf), Array(2).fill(`A=.env\n${hosts[winner].name}='1'\n`));
});
