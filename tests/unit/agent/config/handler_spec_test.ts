/** For strings, the error texts are the same as in HashiCorp's agent 0.9.4. That agent does not support objects. */
import { deepEqual, equal, throws } from "../../../support/assert.ts";
import { type HandlerSpec, parseEventHandler } from "../../../../lib/agent/config/handler_spec.ts";
import { findHandlerMistake } from "../../../../lib/agent/config/handler_mistakes.ts";
import type { JsonObject } from "../../../../lib/base/go_json.ts";

Deno.test("parseEventHandler() splits at the first =; without an = the script runs at every event", () => {
  const cases: readonly (readonly [spec: string, script: string, filters: string[]])[] = [
    ["a.sh", "a.sh", ["*:"]],
    ["", "", ["*:"]],
    ["=a b=c", "a b=c", ["*:"]],
    ["*=x=y", "x=y", ["*:"]],
    ["member-join,user:a:b,query:= x", " x", ["member-join:", "user:a:b", "query:"]],
    ["user=", "", ["user:"]],
    ["user==y", "=y", ["user:"]],
  ];
  for (const [spec, script, filters] of cases) {
    const handler = parseEventHandler(spec);
    equal(handler.script, script, spec);
    deepEqual(handler.filters.map(({ kind, name }) => `${kind}:${name}`), filters, spec);
  }
});

Deno.test("parseEventHandler() reports the first unknown filter", () => {
  const cases: readonly (readonly [spec: string, event: string, script: string])[] = [
    ["foo=x", "foo", "x"],
    ["user,foo,bar=x y=z", "foo", "x y=z"],
    ["member-join,=x", "", "x"],
    [" user=x", " user", "x"],
    ["member-join:z=x", "member-join:z", "x"],
    ["x==y", "x", "=y"],
  ];
  for (const [spec, event, script] of cases) {
    const message = `Invalid event script: Event '${event}' invoking '${script}'`;
    throws(() => parseEventHandler(spec), { name: "ConfigError", message });
  }
});

Deno.test("parseEventHandler() reads every key of an object, and has defaults for all but the command", () => {
  const asText = (spec) => ({ ...parseEventHandler(spec), isText: true });
  deepEqual(asText({ command: "x=y" }), parseEventHandler("*=x=y"));
  deepEqual(asText({ Command: "x", TAGS: null, events: ["user"] }), parseEventHandler("user=x"));
  deepEqual(
    parseEventHandler({
      command: "x",
      events: ["member-join", "user:a,b"],
      tags: { role: "web", zone: "" },
      timeout: "1m30s",
      parallel: 4,
      once: true,
    }),
    {
      script: "x",
      filters: [{ kind: "member-join", name: "" }, { kind: "user", name: "a,b" }],
      tags: new Map([["role", "web"], ["zone", ""]]),
      timeoutMs: 90_000,
      parallel: 4,
      once: true,
      retained: false,
    },
  );
});

Deno.test("parseEventHandler() says what is wrong in an object, and names the nearest key or event", () => {
  const cases: readonly (readonly [spec: HandlerSpec, message: string])[] = [
    [{}, "Invalid event handler: 'command' is missing"],
    [{ comand: "x" }, "Invalid event handler: unknown key 'comand'. Did you mean 'command'?"],
    [
      { command: "x", Timout: "1s" },
      "Invalid event handler 'x': unknown key 'Timout'. Did you mean 'timeout'?",
    ],
    [
      { command: "x", constructor: 1 },
      "Invalid event handler 'x': unknown key 'constructor'. " +
      "Use one of: command, events, tags, timeout, parallel, once, retained, retries, files, secrets, signers, restarts, drain, check_timeout, only_if, prepare, services",
    ],
    [{ command: 3 }, "Invalid event handler: 'command' must be a string"],
    [
      { command: "x", events: ["member-jion"] },
      "Invalid event handler 'x': 'events' has an unknown event 'member-jion'. Did you mean 'member-join'?",
    ],
    [
      { command: "x", events: [] },
      "Invalid event handler 'x': 'events' must be an array of events, such as [\"member-join\"]",
    ],
    ...[["role"], { role: 1 }].map((tags) =>
      [
        { command: "x", tags },
        "Invalid event handler 'x': 'tags' must be an object of tags, such as {\"role\": \"web\"}",
      ] as const
    ),
    ...[5, "5", "0s", "-1s"].map((timeout) =>
      [
        { command: "x", timeout },
        "Invalid event handler 'x': 'timeout' must be a duration such as \"30s\"",
      ] as const
    ),
    ...[0, 65, 1.5, "2"].map((parallel) =>
      [
        { command: "x", parallel },
        "Invalid event handler 'x': 'parallel' must be an integer from 1 to 64",
      ] as const
    ),
    [{ command: "x", once: "yes" }, "Invalid event handler 'x': 'once' must be true or false"],
  ];
  for (const [spec, message] of cases) {
    throws(() => parseEventHandler(spec), { name: "ConfigError", message });
  }
});

Deno.test("findHandlerMistake() finds a space at the start or end of an event or a tag", () => {
  const mistake = (keys: JsonObject) => findHandlerMistake({ command: "x", ...keys });
  const text = (word: string) =>
    `the handler's event or tag '${word}' begins or ends with a space. Remove the space`;
  equal(mistake({ events: ["user: deploy"] }), text(" deploy"));
  equal(mistake({ tags: { "role ": "web" } }), text("role "));
  equal(mistake({ tags: { role: " web" } }), text(" web"));
  equal(mistake({ command: " " }), "an empty event handler has no effect");
  equal(mistake({ events: ["user:my event"], tags: { role: "web" } }), undefined);
});

Deno.test("an entry in 'events' can list several comma-separated filters, as a string handler can", () => {
  const filters = (...events: string[]) => parseEventHandler({ command: "x", events }).filters;
  for (const text of ["user:deploy,user:stop", "member-join,member-leave", "query:load,user"]) {
    deepEqual(filters(text), parseEventHandler(`${text}=x`).filters, text);
    deepEqual(filters(text), filters(...text.split(",")), text);
    equal(findHandlerMistake({ command: "x", events: [text] }), undefined);
  }
  deepEqual(filters("user:a,b"), [{ kind: "user", name: "a,b" }]);
  throws(() => filters("member-join,member-leaf"), /'member-leaf'\. Did you mean 'member-leave'/);
  throws(() => filters(""), /unknown event/);
});

Deno.test("findHandlerMistake() reports a list of events that would be read as a single event name", () => {
  const text = (name: string) =>
    `'${name}' is treated as a single event name. To list several events, write user:a,user:b without spaces`;
  for (const name of ["a,b", "a, user:b", "a,user:b,"]) {
    equal(findHandlerMistake({ command: "x", events: [`user:${name}`] }), text(name));
  }
  for (const name of ["a user:b", "a;query:b", "a|b", "a member-join"]) {
    equal(findHandlerMistake({ command: "x", events: [`user:${name}`] }), text(name));
    equal(findHandlerMistake(`user:${name}=x`), text(name));
  }
});

Deno.test("findHandlerMistake() reports a wildcard in a name, which matches only itself", () => {
  for (const [filter, kind] of [["user:*", "user"], ["query:dep*", "query"], ["user:*-web", "user"]]) {
    const text = `'${filter}' matches only that exact name, because names have no wildcards. ` +
      `List each name, or write '${kind}' to match all names`;
    equal(findHandlerMistake(`member-join,${filter}=x`), text);
    equal(findHandlerMistake({ command: "x", events: ["member-join", filter] }), text);
  }
  for (const spec of ["*", "*=x", "*,user=x", "user=rm /tmp/*", "ls *", { command: "ls *", events: ["*"] }]) {
    equal(findHandlerMistake(spec), undefined);
  }
});

Deno.test("findHandlerMistake() suggests where to put the equals sign only if that is clear", () => {
  for (
    const spec of [
      "user:deploy:cat >>ran",
      "user:deploy:./x.sh",
      "user:deploy: cat",
      "user:deploy : cat",
      "user:deploy -> cat",
      "user:deploy;cat x",
      "user:deploy/opt/x.sh now",
      "user:a user:b cat",
    ]
  ) {
    equal(
      findHandlerMistake(spec),
      `'${spec}' has no equals sign after the filter. Write it as FILTER=COMMAND`,
    );
  }
  equal(
    findHandlerMistake("user:app.v-2 cat >>ran"),
    "'user:app.v-2 cat >>ran' has no equals sign after the filter. Write user:app.v-2=cat >>ran",
  );
});

Deno.test("a handler with 'files' must list only named user events, and cannot set 'once'", () => {
  const parse = (keys) => () => parseEventHandler({ command: "x", files: true, ...keys });
  throws(parse({}), /'files' needs 'events' to list only named user events/);
  throws(
    parse({ events: ["user:deploy", "query:deploy"] }),
    /'files' needs 'events' to list only named user events/,
  );
  throws(parse({ events: ["user:deploy"], once: true }), /'once' cannot be used with 'files'/);
});
