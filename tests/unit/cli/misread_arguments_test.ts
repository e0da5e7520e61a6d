/** Command lines that cause a warning or a refusal, and their neighbors that must cause neither. */
import { COMMANDS, runCli } from "../../../lib/cli/all_commands.ts";
import { argumentWarnings, harmfulMistake } from "../../../lib/cli/argument_check.ts";
import { parseFlags } from "../../../lib/cli/flags.ts";
import { FakeFiles } from "../../lab/platform/fake_files.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { FakeAgent } from "./fake_agent.ts";

const KEY = "U3Wk7CrclDDucRaDMtS6dqyMfEy1oD/9rz7ZQaRgj78=";
const SHORT_KEY = "T9jncgl9mbLus+baTTa7qw==";

/** @param line words with spaces between them. A `_` stands for a space inside a word. */
async function objectionsTo(line: string): Promise<{ warning: string; refusal: string }> {
  const [name, ...args] = line.split(" ").map((word) => word.replaceAll("_", " "));
  const { spec } = (await COMMANDS.find((each) => each.name === name)!.load()).default;
  const flags = parseFlags(spec.flags, args, spec.payloads);
  const refusal =
    harmfulMistake(spec, flags, new FakeFiles({ "a.pem": "", "b.pem": "", cert: "", "v1/": "" })) ?? "";
  return { refusal, warning: refusal === "" ? argumentWarnings(spec, flags).join("\n") : "" };
}

function tester(kind: "warning" | "refusal") {
  return (name: string, expected: RegExp, lines: string[], silent: string[]) =>
    Deno.test(`a ${kind} for ${name}`, async () => {
      for (const line of lines) {
        const text = (await objectionsTo(line))[kind];
        match(text, expected, line);
        for (const secret of [KEY.slice(0, 20), SHORT_KEY.slice(0, 20), "secret"]) {
          ok(!text.includes(secret), text);
        }
      }
      for (const line of silent) deepEqual(await objectionsTo(line), { refusal: "", warning: "" }, line);
    });
}

const testRow = tester("warning");
const testRefusal = tester("refusal");

testRow("false after a boolean flag", /was read as an argument, .* -([a-z]+)\. Write -\1=false instead$/, [
  "event -coalesce false restart",
  "event restart -coalesce no",
  "join -replay false 127.0.0.2",
  "members -detailed False",
  "agent -syslog no",
], ["event e -coalesce=false true", "event -- -coalesce false", "query -node a false"]);

testRefusal(
  "a boolean flag's value as the version",
  /Write -[a-z-]+=(true|false) instead\. .* put -- before it$/,
  [
    "rollout deploy -retain false",
    "rollout deploy -retain true",
    "rollout -dry-run false deploy",
    "rollback deploy -dry-run no",
    "app restart shop -dry-run false",
    "event deploy -retain yes",
  ],
  [
    "rollout -retain flag true",
    "rollout deploy -retain 1",
    "rollout deploy -retain -- false",
    "rollout deploy -retain nothing",
    "rollout deploy true -retain",
  ],
);

testRefusal("a second file as the version", /^'b\.pem' is a file, but would be the version\./, [
  "rollout cert -file a.pem b.pem",
  "rollout cert -file=a.pem b.pem",
], [
  ...["v1", "v2", "a.pem", "-- b.pem"].map((version) => `rollout cert -file a.pem ${version}`),
  "rollout cert -file ./a.pem a.pem",
  "rollout -file a.pem cert",
  "rollout -file a.pem cert b.pem",
  "rollout cert b.pem -file a.pem",
]);

const FILTERS = ["-tag=role=web", "--tag_role=web", "-tag__role=web_-tag_a=b", "-node=a", "\u2013node=a"];
const PAYLOADS = [
  "-1",
  "--force",
  "--tag=app:1.2_--env=prod",
  "--node=a_--env=prod",
  "-nodes=3",
  "-tags=a=b",
];

testRefusal(
  "a filter as an event's payload",
  /^An event goes to every member, .*'serf query -(tag|node)=/,
  FILTERS.map((payload) => `event restart ${payload}`),
  [
    ...[...PAYLOADS, "--tag=v1.2"].map((payload) => `event deploy ${payload}`),
    ...FILTERS.flatMap((payload) => [`event -- deploy ${payload}`, `event deploy -- ${payload}`]),
  ],
);

testRefusal(
  "a filter as a query's payload",
  /the query would go to every member\. Put it before the name/,
  FILTERS.map((payload) => `query restart ${payload}`),
  ["query -node=a restart", "query restart -- -node=a", "query restart now -node=a"],
);

testRefusal("a token as the payload", /^'-rpc-auth' would be sent to every member/, [
  "event deploy -rpc-auth=secret",
  "query load -rpc-auth=secret",
], ["event -rpc-auth=secret deploy", "event deploy v1 -rpc-auth=secret"]);

testRow("an empty query filter", /^The -tag filter for 'role' matches every member.* unset shell variable$/, [
  "query -tag role= restart",
  "query -tag zone=a -tag role=secret| restart",
], [
  "query -tag role=.+ restart",
  "query -tag role=^$ restart",
  "members -tag role=",
  "query -tag = restart",
]);

testRefusal("a key without a flag", /^A key without a flag before it would be ignored/, [
  `keys -remove ${KEY} ${SHORT_KEY}`,
], [`keys -remove ${KEY}`, `keys -remove ${KEY} -remove ${SHORT_KEY}`]);

const DEPLOYING = ["rollout", "rollback", "app"];
const FILTERING = ["members", "query", ...DEPLOYING];
const TWO_FILTERS = /^Only the last -tag filter for 'role' counts\. .* 'role=\(web\|db\)'$/;
const withTwoFilters = (name: string) => `${name} -tag role=secret -tag zone=a -tag role=db`;

testRow(
  "two filters for one tag",
  TWO_FILTERS,
  [...["members", "query"].map(withTwoFilters), "query -tag role= -tag role=a"],
  ["agent -tag role=web -tag role=db", "members -tag role=web -tag zone=web", "members -tag a=b -tag a=b"],
);

testRefusal("two filters for one tag", TWO_FILTERS, DEPLOYING.map(withTwoFilters), [
  "rollout -tag role=web -tag zone=web",
  "rollout -tag a=b -tag a=b",
]);

testRow("a value after -delete", /^-delete takes only a tag's name\. To delete '(role|<hidden>)'/, [
  "tags -delete role=secret",
  `tags -delete ${KEY}`,
], ["tags -delete absent", "tags -set role=web -delete zone"]);

const TAG_FLAGS = ["tags -set", ...[...FILTERING, "agent", "init", "handlers"].map((name) => `${name} -tag`)];
const withEachFlag = (...tags: string[]) => TAG_FLAGS.flatMap((flag) => tags.map((tag) => `${flag} ${tag}`));

testRow(
  "several tags in one argument",
  /^Everything after 'role=' was read as one value\. Repeat -(set|tag) for each tag$/,
  withEachFlag("role=web,secret=a", "role=web_zone=secret", "role=web,_zone=a,_rack=1"),
  withEachFlag("roles=web,db", "dn=cn=a,dc=b", "route=/_redirect=301,x", "opts=-a=1_-b=2", "role=a{1,2}"),
);

testRefusal(
  "a security flag inside another flag's value",
  /^'-(encrypt|keyring-file|token-dir)' is part of the value of -(tag|event-handler),/,
  [
    "agent -tag=role=web_-keyring-file=/etc/keyring",
    "agent -tag=role=web_-token-dir_/run/serf",
    `agent -tag=role=web_-encrypt=${KEY}`,
    `agent -tag role=web_--encrypt_${SHORT_KEY}_-node=a`,
    `agent -tag=role=web_-encrypt="${KEY}"`,
    `agent -event-handler=run.sh_-encrypt=${KEY}`,
    `agent -event-handler=run.sh_-encrypt=${KEY};_true`,
    `agent -event-handler=run.sh_-encrypt=\\"${KEY}\\"`,
    `agent -event-handler=run.sh_-encrypt='${btoa("a key of twenty-four b..")}'_-node=a`,
  ],
  [
    "agent -tag=cmd=app_-node=a_-config-file=/etc/app.conf",
    "agent -tag=cmd=backup_-encrypt=true",
    "agent -event-handler=gpg_--encrypt_/var/lib/postgresql/backups/latest",
    "agent -event-handler=gpg_--encrypt_/home/deploy/Documents/db.sql",
    "agent -event-handler=gpg_--encrypt_/home/deploy/Documents/backups",
    "agent -event-handler=gpg_--encrypt_/home/deploy/Documents/databases.sql",
    "agent -event-handler=gpg_--encrypt_/var/lib/postgresql/backups/last",
    `agent -tag=role=web -encrypt=${KEY}`,
  ],
);

testRefusal("an empty -token-dir", /^-token-dir has no value, so the agent would start without tokens/, [
  "agent -token-dir=",
  "agent -token-dir=/run/serf -token-dir=",
], [
  "agent -token-dir=/run/serf",
  "agent -token-dir= -token-dir=/run/serf",
]);

Deno.test("a command that warns still does the same, with the same output and exit code", async () => {
  const agent = new FakeAgent();
  equal(await runCli(["event", "-coalesce", "false", "restart"], agent.fake.platform), 0);
  equal(agent.fake.stdout, "Event 'false' dispatched! Coalescing enabled: true\n");
  match(agent.fake.stderr, /^Warning: 'false' was read as an argument.*\n$/);
});

Deno.test("serf event warns about a payload that only begins like a filter, and sends it", async () => {
  const agent = new FakeAgent();
  equal(await runCli(["event", "deploy", "-node=a now"], agent.fake.platform), 0);
  deepEqual(agent.bodyOf("event")!["Payload"], new TextEncoder().encode("-node=a now"));
  match(agent.fake.stderr, /^Warning: '-node' was read as the payload.*'serf query' or 'serf rollout'\n$/);
});
