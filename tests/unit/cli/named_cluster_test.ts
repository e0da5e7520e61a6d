import { withAddresses } from "../../../lib/agent/invitation.ts";
import { chosenAgent } from "../../../lib/cli/chosen_agent.ts";
import { defineCommand } from "../../../lib/cli/command.ts";
import { givenToken, RPC_FLAGS } from "../../../lib/cli/rpc_options.ts";
import { parseFlags } from "../../../lib/cli/flags.ts";
import { deepEqual, equal, throws } from "../../support/assert.ts";
import { FakePlatform } from "../../support/fakes/platform.ts";

Deno.test("with -cluster, output that suggests a command ends with a reminder to add the flag", async () => {
  const errorsOf = async (text: string, ...args: string[]) => {
    let errors = "";
    const ui = { out() {}, err: (text: string) => void (errors += text) };
    const command = defineCommand({ name: "x", args: "", about: [], flags: RPC_FLAGS }, ({ platform }) => {
      platform.ui.out(text);
      return Promise.resolve(0);
    });
    await command.run(args, { ui });
    return errors;
  };
  for (
    const text of [
      "Run `serf force-leave a`.",
      "Use 'serf leave'",
      "Go back: serf rollback a",
      "a\n  serf drain",
    ]
  ) {
    equal(await errorsOf(text, "-cluster=cache"), "Add -cluster=cache to the commands above.\n");
    equal(await errorsOf(text) + await errorsOf(text, "-cluster=default"), "");
  }
  equal(await errorsOf("Only the group serf can deploy", "-cluster=cache"), "");
});

Deno.test("a script does not send a copy of its agent's token to another cluster's agent", () => {
  const files = { "/run/serf@cache/address": "127.0.0.1:1", "/run/serf@cache/admin.token": "serf-token-1" };
  const tokenOf = (token: string) => {
    const env = { SERF_CLUSTER: "cache", SERF_TOKEN_DIR: "/run/serf@cache", SERF_RPC_AUTH: token };
    return givenToken({
      platform: new FakePlatform({ env, files }),
      flags: parseFlags(RPC_FLAGS, ["-cluster=default"]),
    });
  };
  equal(tokenOf("serf-token-1"), undefined);
  equal(tokenOf("configured"), "configured");
});

Deno.test("a host name without a port that is added to a join secret gets the port of the secret's own addresses", () => {
  const invitation = { key: "", profile: "lan", label: "", addresses: ["old:8000", "10.0.0.1:8000"] };
  const { addresses } = withAddresses(invitation, ["seeds", "b:1", "_serf._tcp.example.com"]);
  deepEqual(addresses, ["seeds:8000", "b:1", "_serf._tcp.example.com", ...invitation.addresses]);
});

Deno.test("a script finds the tokens of a service that it reaches by address", () => {
  const files = { "/one/run/address": "127.0.0.1:7374", "/run/serf/address": "127.0.0.1:7373" };
  const platform = new FakePlatform({ env: { SERF_TOKEN_DIR: "/one/run" }, files });
  const directoryFor = (address: string) =>
    chosenAgent({ platform, flags: parseFlags(RPC_FLAGS, [`-rpc-addr=${address}`]) }).host.env(
      "SERF_TOKEN_DIR",
    );
  deepEqual(["127.0.0.1:7374", "127.0.0.1:7373"].map(directoryFor), ["/one/run", "/run/serf"]);
});

Deno.test("a command without an address uses the agent of SERF_TOKEN_DIR, and never another one", () => {
  const files = { "/two/run/address": "127.0.0.1:7374\n", "/stopped/run/write/other": "" };
  const addressOf = (env: Record<string, string>, ...args: string[]) =>
    chosenAgent({ platform: new FakePlatform({ env, files }), flags: parseFlags(RPC_FLAGS, args) }).address;
  equal(addressOf({ SERF_TOKEN_DIR: "/two/run" }), "127.0.0.1:7374");
  equal(addressOf({ SERF_TOKEN_DIR: "/two/run", SERF_RPC_ADDR: "" }), "127.0.0.1:7374");
  equal(addressOf({ SERF_TOKEN_DIR: "/two/run", SERF_RPC_ADDR: "a:1" }), "a:1");
  equal(addressOf({ SERF_TOKEN_DIR: "/two/run" }, "-cluster=default"), "127.0.0.1:7373");
  equal(addressOf({ SERF_TOKEN_DIR: "/missing" }), "127.0.0.1:7373");
  equal(addressOf({ SERF_TOKEN_DIR: "/stopped/run" }, "-rpc-addr=a:1"), "a:1");
  throws(() => addressOf({ SERF_TOKEN_DIR: "/stopped/run" }), /in \/stopped\/run is not running/);
});
