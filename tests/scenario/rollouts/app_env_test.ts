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
  const change = async (exitCode: number, changes, { host = hosts[0], ...options } = {}) => {
    const result = begin(host, changes, options);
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
    match(output, /\nNote: other copies of \.env are now outdated, .* Omit -file=\.env .*\n$/);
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
  match(await change(1, { A: "typo" }), /\nDone: 2 ok\nThe change failed and was undone\. .*\n$/);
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

/** Presses Ctrl-C while the first host runs the change. @returns that host, and the other one. */
async function interrupt({ world, hosts, begin }, changes) {
  const count = world.runs.length;
  const edit = begin(hosts[0], changes);
  await world.reach(() => world.runs.length > count);
  edit.interrupt();
  await world.reach(() => edit.exitCode !== undefined);
  await world.pass(10_000);
  const changed = world.runs.at(-1).host;
  equal(world.runs.length, count + 1);
  return [changed, hosts.find((host) => host !== changed)];
}

for (const retain of [["-retain"], []]) {
  const variant = retain[0] ?? "not retained";

  Deno.test(`after Ctrl-C, repeating app env on a host that has the change finishes it (${variant})`, async () => {
    const site = await start("-file=.env", ...retain);
    const { world, fleet, hosts, change } = site;
    const [changed, other] = await interrupt(site, { B: "2" });
    match(
      await change(0, { B: "2" }, { host: changed }),
      /^B already has that value\nFinishing the last change of \.env in deploy v1\n/,
    );
    deepEqual(hosts.map((host) => [host.runs.length, envOf(host)]), Array(2).fill([2, "A=.env\nB='2'\n"]));
    equal(await change(0, { B: "2" }, { host: changed }), "B already has that value\n");

    other.rebuild();
    await fleet.start(other);
    await fleet.rollOut("v2", fleet.file("v2"));
    deepEqual(hosts.map(envOf), Array(2).fill("A=.env\nB='2'\n"));
    equal((await world.run(fleet.lb, "retained deploy")).exitCode, retain.length > 0 ? 0 : 1);
  });

  Deno.test(`after Ctrl-C, repeating app env on the other host finishes it too (${variant})`, async () => {
    const site = await start("-file=.env", ...retain);
    const [, other] = await interrupt(site, { B: "2" });
    match(await site.change(0, { B: "2" }, { host: other }), /^Changing B/);
    // The next edit reaches both hosts, although they got this content from two commands.
    await site.change(0, { C: "3" });
    deepEqual(site.hosts.map(envOf), Array(2).fill("A=.env\nB='2'\nC='3'\n"));
  });
}

Deno.test("after Ctrl-C in app env, a new version keeps the change only where it worked", async () => {
  const site = await start("-file=.env", "-retain");
  const hosts = await interrupt(site, { B: "2" });
  await site.fleet.rollOut("v2", site.fleet.file("v2"));
  deepEqual(hosts.map(envOf), ["A=.env\nB='2'\n", "A=.env\n"]);
  match(
    await site.change(0, { B: "2" }, { host: hosts[0] }),
    /^Finishing the last change of \.env in deploy v2$/m,
  );
  equal(envOf(hosts[1]), "A=.env\nB='2'\n");
});

for (const secret of [[], ["-file=.env=other"]]) {
  Deno.test(`app env repairs a version that failed for lack of a variable, and came ${secret[0] ? "with" : "without"} .env`, async () => {
    const { fleet, hosts, change } = await start("-file=.env", "-retain");
    for (const host of hosts) host.handlerFault = "fails";
    await fleet.attempt("v2", fleet.file("v2"), ...secret, "-max-failures=2");
    for (const host of hosts) host.handlerFault = undefined;
    await change(0, { B: "2" });
    deepEqual(
      hosts.map((host) => [host.payloads.at(-1), envOf(host)]),
      Array(2).fill(["v2", `A=${secret[0] ? "other" : ".env"}\nB='2'\n`]),
    );
  });
}

Deno.test("app env is refused during a canary that shares the secret, and suggests no rollback command", async () => {
  const { world, fleet, change } = await start("-file=.env");
  await fleet.rollOut("v2", fleet.file("v2"), "-node=w2");
  match(
    await change(1, { B: "2" }),
    /The hosts have different versions: .* on w1; .* on w2\. .* and -node\n$/,
  );
  equal(world.runs.length, 3);
});

Deno.test("app env leaves out a canary that has its own secret", async () => {
  const { fleet, hosts, change } = await start("-file=.env", "-retain");
  await fleet.rollOut("v2", fleet.file("v2"), "-file=.env=other", "-node=w2");
  await change(0, { B: "2" });
  await fleet.world.pass(30_000);
  deepEqual(hosts.map((host) => [host.payloads, envOf(host)]), [
    [["v1", "v1"], "A=.env\nB='2'\n"],
    [["v1", "v2"], "A=other\n"],
  ]);
});

Deno.test("app env refuses an altered copy of .env, and signed versions", async () => {
  const { world, fleet, change } = await start("-file=.env");
  match(
    await change(1, { B: "2" }, { envFile: encode("A=planted\n") }),
    /differs from the file that was sent/,
  );
  match(await change(1, { B: "2" }, { needsSignature: true }), /requires signatures/);
  await fleet.rollOut("v1", "-keep-files", "-file=serf.sig");
  match(await change(1, { B: "2" }), /requires signatures/);
  equal(world.runs.length, 4);
});

Deno.test("app env refuses the second of two simultaneous changes instead of undoing the first", async () => {
  const { world, hosts, begin, change } = await start("-file=.env", "-retain");
  const results = hosts.map((host) => begin(host, { [host.name]: "1" }));
  await world.reach(() => results.every(({ exitCode }) => exitCode !== undefined));
  const first = results.findIndex(({ exitCode }) => exitCode === 0);
  const [winner, loser] = [hosts[first], hosts[1 - first]];
  equal(results[1 - first].exitCode, 1);
  match(results[1 - first].output, /^Changing [^]*\.env has changed while this command was waiting/);
  deepEqual(hosts.map(envOf), Array(2).fill(`A=.env\n${winner.name}='1'\n`));

  await world.pass(3_000);
  await change(0, { [loser.name]: "1" }, { host: loser });
  deepEqual(hosts.map(envOf), Array(2).fill(`A=.env\n${winner.name}='1'\n${loser.name}='1'\n`));
});

Deno.test("two groups can run app env at the same time", async () => {
  const { world, fleet, hosts, begin } = await start("-file=.env", "-retain");
  await fleet.rollOut("v1", "-file=.env=other", "-node=w2");
  const results = hosts.map((host) => begin(host, { [host.name]: "1" }));
  await world.reach(() => results.every(({ exitCode }) => exitCode !== undefined));
  deepEqual(results.map(({ exitCode }) => exitCode), [0, 0], results.map(({ output }) => output).join(""));
  deepEqual(hosts.map(envOf), ["A=.env\nw1='1'\n", "A=other\nw2='1'\n"]);
});
