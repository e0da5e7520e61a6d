/** An agent with `token_dir` and its clients, with files in memory. tests/e2e/token_dir_test.ts has real users. */
import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { readSettings } from "../../../lib/agent/config/config_validate.ts";
import { checkLosses } from "../../../lib/daemon/reload.ts";
import { TokenDirectory } from "../../../lib/daemon/token_directory.ts";
import { connectWithFoundToken } from "../../../lib/rpc/local_login.ts";
import { RpcServer } from "../../../lib/rpc/rpc_server.ts";
import { equal, rejects, throws } from "../../support/assert.ts";
import { FakePlatform } from "../../support/fakes/platform.ts";
import { settle } from "../../support/rpc_conversation.ts";
import { FakeBackend } from "../../support/fakes/rpc_backend.ts";
import { connectionPair, FakeListener } from "../../support/fakes/rpc_stream.ts";

const ADDRESS = "127.0.0.1:7373";

/** An agent that holds its address, but has written no file yet, and does not answer yet. */
async function startingAgent({ acceptsItsTokens = true } = {}) {
  const platform = new FakePlatform();
  const access = new AccessTokens([]);
  const directory = await TokenDirectory.open({ tokenDir: "/run/serf", access }, platform);
  const listener = new FakeListener();
  const options = { access: acceptsItsTokens ? access : new AccessTokens([]), clientsMax: 10 };
  const server = new RpcServer(new FakeBackend(), platform.clock, listener, options);
  return {
    platform,
    server,
    directory,
    async start(): Promise<void> {
      await directory.publish(ADDRESS);
      server.start();
    },
    /** @param peer the address that `localhost` leads to. */
    async logsInWithToken(peer = ADDRESS): Promise<boolean> {
      platform.dialStream = () => {
        const [near, far] = connectionPair();
        listener.connect(far);
        return Promise.resolve(Object.assign(near, { remote: peer }));
      };
      const client = await connectWithFoundToken(platform, platform, "localhost:7373");
      await client.accepted;
      client.close();
      return client.hasToken;
    },
  };
}

Deno.test("a client sends a token from token_dir only to the address of the agent that wrote it", async () => {
  const agent = await startingAgent();
  await agent.start();
  equal(await agent.logsInWithToken(), true);
  for (const peer of ["127.0.0.1:7374", "127.0.0.2:7373", "[::1]:7373"]) {
    equal(await agent.logsInWithToken(peer), false, peer);
  }
});

Deno.test("a client that connects before the agent has written its files gets the token", async () => {
  const agent = await startingAgent();
  const login = agent.logsInWithToken();
  await settle();
  await agent.start();
  equal(await login, true);
});

Deno.test("a client that finds a file created but not yet filled gets the token", async () => {
  for (const name of ["address", "admin.token"]) {
    const agent = await startingAgent();
    await agent.directory.publish(ADDRESS);
    agent.platform.files.set(`/run/serf/${name}`, "");
    const login = agent.logsInWithToken();
    await settle();
    await agent.start();
    equal(await login, true, name);
  }
});

Deno.test("the files of a killed agent do not lock clients out of the next one", async () => {
  const agent = await startingAgent({ acceptsItsTokens: false });
  await agent.start();
  equal(await agent.logsInWithToken(), false);
});

Deno.test("a client does not send the contents of a token file that holds something other than a token", async () => {
  const agent = await startingAgent();
  await agent.start();
  agent.platform.files.set("/run/serf/admin.token", "root:hash:19000::::::\n");
  agent.platform.files.delete("/run/serf/write/token");
  equal(await agent.logsInWithToken(), false);
  equal(agent.server.counters.commands, 1, "only the handshake");
});

Deno.test("an agent replaces the files of an earlier one, but not a user's file with the same name", async () => {
  const open = (name: string, text: string) => {
    const platform = new FakePlatform();
    platform.files.set(`/etc/serf/${name}`, text);
    return TokenDirectory.open({ tokenDir: "/etc/serf", access: new AccessTokens([]) }, platform);
  };
  for (const name of ["admin.token", "write/token", "address"]) {
    await rejects(open(name, "mine\n"), new RegExp(`/etc/serf/${name} was not written by an agent`));
    await open(name, "");
  }
  await open("admin.token", "serf-token-0123\n");
  for (const address of [ADDRESS, "[::1]:7373", "unix:/run/my serf/rpc"]) {
    await open("address", `${address}\n`);
  }
});

Deno.test("a reload is refused if it removes token_dir without adding a token, or replaces the last token with token_dir", () => {
  const settings = (options: object) => readSettings(options, new FakePlatform(), () => {});
  const restricted = settings({ tokenDir: "/run/serf" });
  checkLosses(restricted, restricted);
  checkLosses(restricted, settings({ rpcAuth: "a" }));
  throws(() => checkLosses(restricted, settings({})), /would remove token_dir/);
  throws(() => checkLosses(settings({ rpcAuth: "a" }), restricted), /would remove the last token/);
});

Deno.test("token_dir is refused on Windows", () => {
  const platform = new FakePlatform();
  Object.assign(platform.runtime, { os: "windows" });
  throws(() => readSettings({ tokenDir: "run" }, platform, () => {}), /is not supported on Windows/);
});
