import { deepEqual, equal, ok } from "../../support/assert.ts";
import handlers from "../../../lib/cli/commands/handlers.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";

const CONFIG = JSON.stringify({
  node_name: "web1",
  tags: { role: "web" },
  event_handlers: [
    "user,user:deploy=a.sh",
    { command: "b.sh", events: ["user:deploy", "member-join"], tags: { role: "web" }, once: true },
    { command: "c.sh", tags: { role: "db" } },
    "query=d.sh",
  ],
});

async function run(...args: string[]) {
  const platform = new FakePlatform({ files: { "/c": CONFIG, "/tags": '{"role":"db"}' } });
  return { code: await handlers.run(args, platform), output: platform.output };
}

Deno.test("serf handlers test shows the handlers for an event, their environment and their input", async () => {
  deepEqual(await run("test", "-config-file=/c", "-event-handler=e.sh", "-tag=zone=a", "user:deploy", "v2"), {
    code: 0,
    output: `These handlers run here:
    a.sh
    a.sh
    b.sh (role=web, on one member only)
    e.sh
These handlers need other tags:
    c.sh (role=db)
Environment:
    SERF_EVENT=user
    SERF_SELF_NAME=web1
    SERF_SELF_ROLE=web
    SERF_TAG_ROLE=web
    SERF_TAG_ZONE=a
    SERF_USER_EVENT=deploy
    SERF_USER_LTIME=1
Standard input:
    v2
`,
  });
});

Deno.test("serf handlers test: a member event is about the local node", async () => {
  const { output } = await run("test", "-config-file=/c", "member-join");
  ok(output.startsWith("These handlers run here:\n    b.sh (role=web, on one member only)\n"), output);
  ok(output.endsWith("Standard input:\n    web1\t127.0.0.1\tweb\trole=web\n"), output);
});

Deno.test("serf handlers test takes the tags from the tags file, as the agent does", async () => {
  const { output } = await run("test", "-event-handler=x", "-tags-file=/tags", "query:load");
  ok(output.includes("    SERF_TAG_ROLE=db\n"), output);
});

Deno.test("serf handlers test reports wrong arguments and a configuration that is not valid", async () => {
  const unknown = (event: string) =>
    `Invalid event '${event}': use user:NAME, query:NAME or a member event such as member-join\n`;
  const cases: readonly (readonly [args: string[], output: string])[] = [
    [["test", "member-jion"], unknown("member-jion")],
    [["test", "user"], unknown("user")],
    [["test", "*"], unknown("*")],
    [
      ["test", "-config-file=/none", "user:x"],
      "Error reading '/none': open /none: no such file or directory\n",
    ],
    [
      ["test", "-event-handler=foo=x", "user:x"],
      "Invalid event script: Event 'foo' invoking 'x'. For a user event, write 'user:foo'\n",
    ],
    ...[[], ["test"], ["tset", "user:x"], ["test", "user:x", "a", "b"]].map((args) =>
      [args, `${handlers.help}\n`] as const
    ),
  ];
  for (const [args, output] of cases) deepEqual(await run(...args), { code: 1, output }, args.join(" "));
});

Deno.test("serf handlers test -run: an interrupt stops the running handler, and no more handlers start", async () => {
  const platform = new FakePlatform({ files: { "/c": CONFIG } });
  const exit = handlers.run(
    ["test", "-run", "-config-file=/c", "-event-handler=e.sh", "query:load"],
    platform,
  );
  await pass(platform, 0);
  platform.signal("SIGINT");
  equal(await inTime(platform, exit), 1);
  ok(platform.output.endsWith("[ERR] agent: Error invoking script 'd.sh': interrupted\n"), platform.output);
  equal(platform.signal("SIGINT"), 0);
});

Deno.test("serf handlers test -run runs the handlers one after another, and fails if one fails", async () => {
  for (const failure of [undefined, "exit status 3"]) {
    const platform = new FakePlatform({ files: { "/c": CONFIG } });
    const exit = handlers.run(
      ["test", "-run", "-config-file=/c", "-event-handler=e.sh", "query:load"],
      platform,
    );
    for (const [text, result] of [["d.sh", failure], ["e.sh", undefined]]) {
      await pass(platform, 0);
      deepEqual(platform.scripts.map((script) => script.text), [text]);
      platform.scripts[0]!.print("0.5\n");
      platform.scripts[0]!.end(result);
    }
    equal(await inTime(platform, exit), failure === undefined ? 0 : 1);
    const log = platform.output.slice(platform.output.indexOf("==>"));
    const errors = failure === undefined
      ? ""
      : `[ERR] agent: Error invoking script 'd.sh': ${failure}: 0.5\n`;
    equal(
      log,
      `==> Running d.sh\n[DEBUG] agent: Event 'query' script output: 0.5\n\n${errors}` +
        "==> Running e.sh\n[DEBUG] agent: Event 'query' script output: 0.5\n\n",
    );
  }
});

Deno.test("serf handlers test assumes that all health checks pass", async () => {
  const config = {
    checks: [{ tags: { db: "5432" }, tcp: ":5432" }],
    event_handlers: [{ command: "backup.sh", tags: { db: "5432" } }],
  };
  const platform = new FakePlatform({ files: { "/c": JSON.stringify(config) } });
  await handlers.run(["test", "-config-file=/c", "user:backup"], platform);
  ok(platform.output.startsWith("These handlers run here:\n    backup.sh"), platform.output);
});
