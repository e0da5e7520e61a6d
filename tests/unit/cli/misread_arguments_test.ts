/** Command lines that work, but probably not as meant, and their neighbors that must cause no warning. */
import { COMMANDS, runCli } from "../../../lib/cli/all_commands.ts";
import { argumentWarnings, lostProtection } from "../../../lib/cli/argument_check.ts";
import { parseFlags } from "../../../lib/cli/flags.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { FakeAgent } from "./fake_agent.ts";

const KEY = "U3Wk7CrclDDucRaDMtS6dqyMfEy1oD/9rz7ZQaRgj78=";
const SHORT_KEY = "T9jncgl9mbLus+baTTa7qw==";

/** @param line words with spaces between them. A `_` stands for a space inside a word. */
async function warningsOf(line: string): Promise<string> {
  const [name, ...args] = line.split(" ").map((word) => word.replaceAll("_", " "));
  const { spec } = (await COMMANDS.find((each) => each.name === name)!.load()).default;
  const flags = parseFlags(spec.flags, args, spec.payloads);
  equal(lostProtection(spec, flags), undefined, line);
  return argumentWarnings(spec, flags).join("\n");
}

function testRow(name: string, warning: RegExp, warned: string[], silent: string[]): void {
  Deno.test(`a warning for ${name}`, async () => {
    for (const line of warned) {
      const text = await warningsOf(line);
      match(text, warning, line);
      for (const secret of [KEY.slice(0, 20), SHORT_KEY.slice(0, 20), "secret"]) {
        ok(!text.includes(secret), text);
      }
    }
    for (const line of silent) equal(await warningsOf(line), "", line);
  });
}

testRow("false after a boolean flag", /was read as an argument, .* -([a-z]+)\. Write -\1=false instead$/, [
  "rollout deploy -retain false",
  "event -coalesce false restart",
  "event restart -coalesce no",
  "join -replay false 127.0.0.2",
  "members -detailed False",
  "agent -syslog no",
], [
  "rollout -retain flag true",
  "event e -coalesce=false true",
  "rollout deploy -retain 1",
  "rollout deploy -retain -- false",
  "event -- -coalesce false",
  "query -node a false",
  "rollout deploy -retain nothing",
]);

testRow("true after a boolean flag", /^'(true|yes)' was read .* Write -retain=true instead$/, [
  "rollout deploy -retain true",
  "event deploy -retain yes",
], ["rollout deploy true -retain"]);

testRow("an empty query filter", /^The -tag filter for 'role' matches every member.* unset shell variable$/, [
  "query -tag role= restart",
  "query -tag zone=a -tag role=secret| restart",
], [
  "query -tag role=.+ restart",
  "query -tag role=^$ restart",
  "members -tag role=",
  "query -tag = restart",
]);

testRow("several keys", /^-(install|use|remove) takes one key, so only the last one counts/, [
  ...["install", "use", "remove"].map((name) => `keys -${name} ${KEY} -${name}=${SHORT_KEY}`),
], [`keys -remove ${KEY}`, `keys -remove ${KEY} -remove ${KEY}`, `keys -remove= -remove ${KEY}`]);

const FILTERING = ["members", "query", "rollout", "rollback", "app"];

testRow(
  "two filters for one tag",
  /^Only the last -tag filter for 'role' counts\. .* 'role=\(web\|db\)'$/,
  [
    ...FILTERING.map((name) => `${name} -tag role=secret -tag zone=a -tag role=db`),
    "query -tag role= -tag role=a",
  ],
  ["agent -tag role=web -tag role=db", "members -tag role=web -tag zone=web", "members -tag a=b -tag a=b"],
);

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

testRow(
  "a key inside another flag's value",
  /^'-encrypt' was read as part of the value of -(tag|event-handler),/,
  [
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

testRow("an empty -token-dir", /^-token-dir has no value, so it doesn't enable tokens/, [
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

Deno.test("serf event warns about a payload that looks like a filter, and sends it", async () => {
  const sent = async (...args: string[]) => {
    const agent = new FakeAgent();
    equal(await runCli(["event", ...args], agent.fake.platform), 0);
    deepEqual(agent.bodyOf("event")!["Payload"], new TextEncoder().encode(args.at(-1)));
    return agent.fake.stderr;
  };
  for (
    const payload of [
      "-tag=role=web",
      "--tag role=web",
      "-tag role=web",
      "-tag  role=web -tag a=b",
      "-node=a",
    ]
  ) {
    match(
      await sent("deploy", payload),
      /^Warning: '-(tag|node)' was read as the payload.*'serf query' or 'serf rollout'\n$/,
    );
    equal(await sent("--", "deploy", payload), "");
  }
  for (
    const payload of [
      "-1",
      "--force",
      "--tag=v1.2",
      "--tag=app:1.2 --env=prod",
      "--tag app --env=prod",
      "-nodes=3",
      "-tags=a=b",
    ]
  ) {
    equal(await sent("deploy", payload), "", payload);
  }
});
