/** A reload must not open an agent, or empty its configuration, because a file is missing for a moment. */
// An agent loads this module only after a fault. Here it is loaded before, because the tests use virtual time.
import "../../../lib/daemon/validate/config_faults.ts";
import { runAgent } from "../../../lib/daemon/run_agent.ts";
import { SignalWatch } from "../../../lib/daemon/signals.ts";
import { equal, match, ok } from "../../support/assert.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";

/** The text of files by their paths. Undefined removes a file. */
type Change = Readonly<Record<string, string | undefined>>;

const TOKEN = '{"rpc_auth":"secret"}';
const NETWORKS = '{"allowed_networks":["10.0.0.0/8"]}';
const REFUSED = "==> The agent keeps its old configuration\n";

/**
 * Starts an agent with the directory `/d`, and reloads it after each change.
 * @returns the output of each reload.
 */
async function reloads(files: Record<string, string>, ...changes: Change[]): Promise<string[]> {
  const platform = new FakePlatform({ files: { "/d/serf.json.example": "", ...files } });
  platform.environment["CREDENTIALS_DIRECTORY"] = "/credentials";
  const commandLine = { nodeName: "a", bind: "10.1.0.1", configPaths: ["/d"] };
  const exit = runAgent(commandLine, platform, new SignalWatch(platform));
  await pass(platform, 1_500);
  const outputs: string[] = [];
  for (const change of changes) {
    for (const [path, text] of Object.entries(change)) {
      if (text === undefined) platform.files.delete(path);
      else platform.files.set(path, text);
    }
    const mark = platform.output.length;
    platform.signal("SIGHUP");
    await pass(platform, 1_500);
    outputs.push(platform.output.slice(mark));
  }
  platform.signal("SIGTERM");
  await inTime(platform, exit);
  return outputs;
}

Deno.test("a reload that would remove the last token is refused as a whole", async () => {
  const cases: [Record<string, string>, Change][] = [
    [{ "/d/a.json": TOKEN }, { "/d/a.json": undefined }],
    [{ "/d/a.json": TOKEN }, { "/d/a.json": '{"rpc_auth":""}' }],
    [{ "/d/a.serf": '{"read_tokens":{"x":"secret"}}' }, { "/d/a.serf": "" }],
    [{ "/d/a.json": '{"rpc_auth_file":"/t"}', "/t": "secret" }, { "/d/a.json": "{}" }],
    [{ "/credentials/rpc_auth": "secret" }, { "/credentials/rpc_auth": undefined }],
  ];
  for (const [files, change] of cases) {
    const [output] = await reloads({ ...files, "/d/b.json": "{}" }, {
      ...change,
      "/d/b.json": '{"tags":{"x":"1"}}',
    });
    match(output!, /would remove the last token.* restart the agent/);
    ok(output!.endsWith(REFUSED) && !output!.includes("EventMemberUpdate"), output);
  }
});

Deno.test("a reload that would remove the last of allowed_networks is refused", async () => {
  for (const text of [undefined, "{}", '{"allowed_networks":[]}']) {
    const [output] = await reloads({ "/d/a.json": NETWORKS, "/d/b.json": TOKEN }, { "/d/a.json": text });
    const reason = text?.includes("[]")
      ? /allowed_networks: is empty, so every network would be allowed/
      : /would remove the last allowed_networks entry.* restart the agent/;
    match(output!, reason);
    ok(output!.endsWith(REFUSED), output);
  }
});

Deno.test("a reload that finds no file is refused, unless the agent started without one", async () => {
  const [added, removed] = [{ "/d/a.json": '{"event_handlers":["user=x"]}' }, { "/d/a.json": undefined }];
  for (const output of await reloads({}, {}, added, removed)) ok(!output.includes(REFUSED), output);
  for (const output of await reloads(added, removed, {})) {
    match(output, /found no configuration file/);
    ok(output.endsWith(REFUSED), output);
  }
});

Deno.test("tokens or allowed_networks that one reload added can be replaced by the next, but not removed", async () => {
  for (
    const [text, other] of [[TOKEN, '{"read_tokens":{"x":"y"}}'], [NETWORKS, NETWORKS.replace("8", "9")]]
  ) {
    const outputs = await reloads(
      { "/d/b.json": "{}" },
      { "/d/a.json": text },
      { "/d/a.json": undefined },
      { "/d/a.json": other },
    );
    equal(outputs.map((output) => output.includes(REFUSED)).join(), "false,true,false");
  }
});

Deno.test("a reload names the files that are gone, once", async () => {
  const [first, second] = await reloads(
    { "/d/a.json": "{}", "/d/b.json": "{}" },
    { "/d/a.json": undefined },
    {},
  );
  match(first!, /^==> The configuration file '\/d\/a.json' is gone. Its options no longer apply$/m);
  ok(!first!.includes(REFUSED) && !second!.includes("is gone"));
});
