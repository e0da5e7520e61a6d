import { runCli } from "../../../lib/cli/all_commands.ts";
import { equal, match } from "../../support/assert.ts";
import { FakePlatform } from "./fake_platform.ts";

Deno.test("app restart suggests -node for an extra argument that could name a host", async () => {
  const cases = [
    [["web1"], /If you meant a host, use -node=web1 instead\. If you meant a process, /],
    [["web1", "web-2.example.com"], /use -node=web1 -node=web-2\.example\.com\n$/],
    [["web1", "$(id)"], /^Too many arguments for 'serf app restart'\. 'serf app -h' shows the usage\n$/],
  ];
  for (const [args, hint] of cases) {
    const fake = new FakePlatform();
    equal(await runCli(["app", "restart", "shop", ...args], fake), 1);
    match(fake.stdout, hint);
  }
});
