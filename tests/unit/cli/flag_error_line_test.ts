import { runCli } from "../../../lib/cli/all_commands.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { FakePlatform } from "../../support/fakes/platform.ts";

async function run(line: string): Promise<[code: number, out: string, err: string]> {
  const platform = new FakePlatform();
  return [await runCli(line.split(" "), platform), platform.output, platform.errors];
}

Deno.test("a command that HashiCorp's Serf lacks reports a wrong flag in one line", async () => {
  const typo = "flag provided but not defined: -obsrve. Did you mean -observe?";
  const tooMany = "Too many command line arguments. Only a name and payload must be specified.";
  const errors = {
    "rollout -obsrve=1s deploy v1": typo,
    "rollout deploy v1 -obsrve=s3cret": `${tooMany} Is -obsrve a typo for -observe?`,
    "rollout run git fetch --tags": `${tooMany} Is -tags a typo for -tag?`,
    "rollback deploy v1 --obsrve 1s":
      "Too many arguments. Specify an event name and at most one version. Is -obsrve a typo for -observe?",
    "rollout -wait=1d":
      'invalid value "1d" for flag -wait: parse error. Use a duration such as 30s, 5m or 1h.',
    "app logs -since=2":
      'invalid value "2" for flag -since: parse error. Use a duration such as 30s, 5m or 2d.',
    "rollout -retain=yes": 'invalid boolean value "yes" for -retain: parse error.',
    "doctor -format": "flag needs an argument: -format.",
    "handlers test user:a -config-dri=x b": "Wrong arguments. Is -config-dri a typo for -config-dir?",
  };
  for (const [line, error] of Object.entries(errors)) {
    const [name] = line.split(" ");
    deepEqual(await run(line), [name === "doctor" ? 3 : 1, "", `${error} Run 'serf ${name} -h' for help\n`]);
  }
});

Deno.test("HashiCorp's commands still print their help, and so do other mistakes", async () => {
  const errors = {
    "query -timeout=1d q": 'invalid value "1d" for flag -timeout: parse error\n',
    "members -zzz": "flag provided but not defined: -zzz\n",
    "event a b -zzz": "",
    "rollout": "",
    "rollout run ls -la": "",
    "rollout run rm -rf": "",
    "rollout run mysql -ps3cret": "",
    "rollout -h=1": "",
    "rollout -- deploy v1 -zzz": "",
  };
  for (const [line, error] of Object.entries(errors)) {
    const [code, out, err] = await run(line);
    match(out, /^Usage: serf /m);
    equal(`${code} ${err}`, `1 ${error}`);
  }
});
