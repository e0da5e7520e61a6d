/** What a user reads about values that people often type wrongly. */
import { JoinError, ListenError } from "../../../../lib/base/errors.ts";
import { deepEqual, equal } from "../../../support/assert.ts";
import { ConfigError, ServerError, UnknownEventError } from "../../../../lib/support/config_error.ts";
import { configFailure } from "../../../../lib/daemon/validate/config_failure.ts";
import { checkFiles, findingText } from "../../../../lib/daemon/validate/config_faults.ts";
import { FakePlatform } from "../../../support/fakes/platform.ts";

async function validate(json: string): Promise<string> {
  const { findings } = await checkFiles(["/c.serf"], new FakePlatform({ files: { "/c.serf": json } }));
  return findings.map((finding) => findingText(finding).replace(/^\/c.serf:1: (warning: )?/, "")).join("\n");
}

Deno.test("validate suggests a fix for an unknown event in a string handler", async () => {
  const cases = [
    ["member-joined=x", "Did you mean 'member-join'?"],
    ["Member-Join=x", "Did you mean 'member-join'?"],
    ["user,failed=x", "Did you mean 'member-failed'?"],
    ["member-join, user=x", "Remove the spaces around 'user'"],
    ["member-join =x", "Remove the spaces around 'member-join'"],
    ["user,=x", "Remove the extra comma"],
    ["deploy=x", "For a user event, write 'user:deploy'"],
    ["event:deploy=x", "For a user event, write 'user:deploy'"],
    ["LANG=x", "A command with an equals sign needs a filter, such as '*='"],
    ["a/b --c=x", "A command with an equals sign needs a filter, such as '*='"],
  ];
  for (const [spec, advice] of cases) {
    const bad = spec!.slice(0, -2).split(",").at(-1);
    const fault = `event_handlers[0]: Invalid event script: Event '${bad}' invoking 'x'`;
    equal(await validate(`{"event_handlers":["${spec}"]}`), `${fault}. ${advice}`);
  }
});

Deno.test("validate suggests a fix for a value of the wrong type, and explains an invalid address", async () => {
  const cases = [
    ['{"retry_join":"10.0.0.1"}', 'retry_join: must be a list. Write it as ["10.0.0.1"]'],
    ['{"reconnect_timeout_by_tag":[]}', 'must be an object. Write it as {"role=pod": "5m"}'],
    ['{"reconnect_timeout_by_tag":{"role=pod ":"5m"}}', "Remove the spaces around the tag"],
    ['{"retry_join":["10.0.0.1:x"]}', "port must be a number from 1 to 65535"],
    ['{"retry_join":["10.0.0.1:"]}', "port must be a number from 1 to 65535"],
    ['{"start_join":["10.0.0.1:70000"]}', "port must be a number from 1 to 65535"],
    ['{"retry_join":["10.0.0:7946"]}', "lookup 10.0.0: no such host"],
    ['{"retry_join":["10.0.0.0/24"]}', "Write the address of an agent, not a network"],
    ['{"handlers":[]}', "handlers: unknown key. Did you mean 'event_handlers'?"],
  ];
  for (const [json, end] of cases) {
    const text = await validate(json!);
    equal(text.slice(-end!.length), end);
  }
});

Deno.test("the error for an unknown event in -event-handler suggests a fix", async () => {
  const platform = new FakePlatform({ files: { "/c": "{}" } });
  const fault = "Invalid event script: Event 'deploy' invoking 'x'";
  for (const configPaths of [[], ["/c"]]) {
    const commandLine = { configPaths, eventHandlers: ["user=x", "deploy=x"] };
    deepEqual(await configFailure(new UnknownEventError(fault), commandLine, platform), [
      `${fault}. For a user event, write 'user:deploy'`,
    ]);
    deepEqual(await configFailure(new ConfigError("x"), commandLine, platform), ["x"]);
  }
});

Deno.test("validate suggests a fix for common JSON syntax mistakes", async () => {
  const cases = [
    ['{"bind":"a" # x\n}', "JSON does not allow comments: remove the comment"],
    ['{// x\n"bind":"a"}', "JSON does not allow comments: remove the comment"],
    ["{'bind':'a'}", 'Use straight double quotes (")'],
    ['{"bind":\u201ca\u201d}', 'Use straight double quotes (")'],
    ["{bind:1}", "Put the key in double quotes"],
    ['{"bind"="a"}', "Use a colon after the key"],
    ['{"retry_join":["a" "b"]}', "Add a comma before it"],
    ['{"bind":"a"\n"label":"b"}', "Add a comma before it"],
    ['{"join_command":"C:\\peers"}', "Double each backslash in a string"],
    ['{"join_command":"cat\n"}', "Close the string with a double quote on the same line"],
    ['{"join_command":"sh "a""}', 'Put strings in double quotes, and escape quotes inside them as \\"'],
    ['{"retry_interval":5s}', 'Put strings in double quotes, and escape quotes inside them as \\"'],
    ['{"bind":web1}', 'Put strings in double quotes, and escape quotes inside them as \\"'],
  ];
  for (const [json, advice] of cases) equal((await validate(json!)).split(". ").at(-1), advice, json);
});

Deno.test("validate does not suggest quotes for no-break spaces, or for a file that is not JSON", async () => {
  const form = 'Write the file as JSON, in the form {"OPTION": "VALUE"}';
  const cases = [
    [
      '{\n\u00a0\u00a0"bind": "a"\n}',
      "Replace the no-break spaces or other special spaces with ordinary spaces",
    ],
    ["tags:\n  role: web\n", form],
    ['```json\n{"bind": "a"}\n```', form],
    ["\0".repeat(64), `The file contains zero bytes, so it may be damaged. ${form}`],
  ] as const;
  for (const [json, advice] of cases) equal((await validate(json)).replace(/^.*?\. /, ""), advice, json);
});

Deno.test("the advice for an address in use depends on the error's cause, not on the words in its message", async () => {
  const advise = (error) => configFailure(error, {}, new FakePlatform({}));
  const cause = new ListenError("unix", true, "listen unix /run/DNS/rpc: taken");
  deepEqual(await advise(new ServerError("-rpc-addr", "no start", { cause })), [
    "no start",
    `${cause.message}. Another program, perhaps another agent, is using this socket. Stop it, or change -rpc-addr`,
  ]);
  const quoted = "Invalid profile: address already in use";
  deepEqual(await advise(new ConfigError(quoted)), [quoted]);
});

Deno.test("a failed start suggests -advertise only for a -bind address that the host doesn't have", async () => {
  const advise = (error) => configFailure(error, {}, new FakePlatform({}));
  for (const cannot of ["cannot", "can't"]) {
    const cause = new ListenError(
      "tcp",
      false,
      `listen tcp 192.0.2.1:7946: bind: ${cannot} assign requested address`,
    );
    deepEqual(await advise(new ConfigError("no start", { cause })), [
      "no start",
      `${cause.message}. This host doesn't have that address. If a NAT router forwards it to this host, pass it to -advertise instead of -bind`,
    ]);
    deepEqual(await advise(new ServerError("-rpc-addr", "no start", { cause })), ["no start"]);
  }
  const cause = new ListenError("tcp", false, "listen tcp 10.0.0.1:80: bind: permission denied");
  deepEqual(await advise(new ConfigError("no start", { cause })), ["no start"]);
});

Deno.test("a failed start suggests -retry-join only if a host may not be up yet", async () => {
  const advise = (...texts) => {
    const cause = new JoinError(texts.map((text) => ({ text })));
    return configFailure(new ConfigError("no start", { cause }), {}, new FakePlatform({}));
  };
  const invalid = "Failed to resolve /x: empty node name provided";
  const dial = "Failed to join 10.0.0.1:7946: dial tcp 10.0.0.1:7946: ";
  const absent = [
    `${dial}connect: connection refused`,
    `${dial}connect: no route to host`,
    `${dial}i/o timeout`,
    "Failed to resolve seed: lookup seed: no such host",
  ];
  for (const text of absent) {
    deepEqual(await advise(invalid, text), [
      "no start",
      `${text}. If that host isn't up yet, use -retry-join instead of -join to keep trying`,
    ]);
  }
  deepEqual(
    await advise(invalid, "Failed to join 10.0.0.1:7946: No installed keys could decrypt the message"),
    ["no start"],
  );
});
