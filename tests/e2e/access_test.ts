/** Tests tokens, roles, Unix sockets and files with secrets of the compiled program. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { RunningChild } from "../support/running_child.ts";
import { eventually, PATIENCE_MS, runCommand, type RunningAgent, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";

const KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const NEW_KEY = "HxwdHh8AAQIDBAUGBwgJCgsMDQ4PEBESExQVFhcYGRo=";
const TOKENS = {
  read_tokens: { grafana: "grafana-secret" },
  write_tokens: { deploy: "deploy-secret" },
  admin_tokens: { alice: "alice-secret" },
};

/** A directory with the agent's configuration. */
class Setup {
  readonly directory = Deno.makeTempDirSync();
  readonly socket = `${this.directory}/rpc.sock`;
  readonly flags = [`-config-dir=${this.directory}`, `-rpc-addr=unix:${this.socket}`, "-log-level=trace"];

  constructor(readonly binary: string, config: Record<string, unknown>) {
    this.write("key", KEY);
    this.write("token", "alice-secret\n");
    this.configure({ encrypt_key_file: `${this.directory}/key`, ...config });
  }

  configure(config: Record<string, unknown>): void {
    this.write("c.json", JSON.stringify(config));
  }

  write(name: string, text: string): void {
    Deno.writeTextFileSync(`${this.directory}/${name}`, text, { mode: 0o600 });
  }

  /** Runs a command with a token. @returns its exit code and output. */
  async run(token: string, ...args: string[]): Promise<{ code: number; output: string }> {
    const env = { SERF_RPC_ADDR: `unix:${this.socket}`, SERF_RPC_AUTH: token };
    const { code, stdout, stderr } = await runCommand(this.binary, args, { env });
    return { code, output: stdout + stderr };
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.directory, { recursive: true });
  }
}

testOurs(
  "e2e: each role allows its commands over a Unix socket, and the audit log names the tokens",
  (ours) =>
    withAgents(async (start) => {
      using setup = new Setup(ours, TOKENS);
      const agent = await start({ binary: ours, name: "one", host: "127.0.84.1", args: setup.flags });
      equal(Deno.lstatSync(setup.socket).mode! & 0o777, 0o660);
      const codes = async (token: string) => {
        const commands = [["members"], ["event", "x"], ["tags", "-set", "a=b"], ["keys", "-list"]];
        return await Promise.all(commands.map(async (args) => (await setup.run(token, ...args)).code));
      };
      deepEqual(await codes("grafana-secret"), [0, 1, 1, 1]);
      deepEqual(await codes("deploy-secret"), [0, 0, 1, 1]);
      deepEqual(await codes("alice-secret"), [0, 0, 0, 0]);
      deepEqual(await codes("wrong"), [1, 1, 1, 1]);
      deepEqual(await setup.run("deploy-secret", "leave"), {
        code: 1,
        output: "Error leaving: Permission denied: leave needs a token with the role admin. " +
          "The role of 'deploy' is write\n",
      });
      match(agent.output, /\[INFO\] agent\.audit: tags by 'alice' at unix:/);
      match(agent.output, /\[WARN\] agent\.audit: Refused 'grafana' at unix:.*: event needs a token with/);
    }),
);

testOurs(
  "e2e: no secret appears in logs, errors, statistics or reports",
  (ours) =>
    withAgents(async (start) => {
      using setup = new Setup(ours, { ...TOKENS, rpc_auth: "common-secret" });
      const agent = await start({ binary: ours, name: "one", host: "127.0.84.2", args: setup.flags });
      const texts = [
        await setup.run("common-secret", "info"),
        await setup.run("common-secret", "info", "-format=json"),
        await setup.run("grafana-secret", "leave"),
        await setup.run("alice-secretx", "members"),
        await setup.run("alice-secret", "keys", `-use=${NEW_KEY}`),
        await setup.run("alice-secret", "keys", "-install=not-base64-secret"),
      ].map(({ output }) => output);
      const env = { SERF_RPC_ADDR: `unix:${setup.socket}`, SERF_RPC_AUTH_FILE: `${setup.directory}/token` };
      const script = `echo ${NEW_KEY} | ${ours} keys -install -`;
      const installed = await runCommand("/bin/sh", ["-c", script], { env });
      equal(installed.code, 0, installed.stdout);
      texts.push(installed.stdout);
      setup.configure({ ...TOKENS, rpc_auth: 1234567 });
      Deno.kill(agent.pid, "SIGHUP");
      await eventually("the reload fails", PATIENCE_MS, () =>
        agent.output.includes("Failed to reload configs"));
      texts.push(agent.output);
      for (const secret of [KEY, NEW_KEY, "-secret", "1234567"]) {
        ok(!texts.join("\n").includes(secret), `${secret} appears in\n${texts.join("\n")}`);
      }
    }),
);

testOurs("e2e: an agent reads its key and token from systemd", (ours) =>
  withAgents(async (start) => {
    using setup = new Setup(ours, {});
    setup.write("encrypt_key", NEW_KEY);
    setup.write("rpc_auth", "common-secret");
    const env = { CREDENTIALS_DIRECTORY: setup.directory };
    const args = [`-rpc-addr=unix:${setup.socket}`];
    const agent = await start({ binary: ours, name: "one", host: "127.0.84.7", args, env });
    match(agent.output, /Encrypted: true/);
    equal((await setup.run("", "members")).code, 1);
    match((await setup.run("common-secret", "keys", "-list")).output, /^HxwdHh8A\S+ +\[1\/1\]$/m);
  }));

testOurs(
  "e2e: a reload revokes a removed token, and closes the connections that use it",
  (ours) =>
    withAgents(async (start) => {
      using setup = new Setup(ours, TOKENS);
      const agent = await start({ binary: ours, name: "one", host: "127.0.84.3", args: setup.flags });
      const args = ["monitor", `-rpc-addr=unix:${setup.socket}`, "-rpc-auth=grafana-secret"];
      const monitor = new RunningChild(ours, args, setup.directory);
      // The monitor prints the agent's log only after its last request. A reload before that would fail this request.
      ok(await monitor.until("Accepted client"), monitor.stdout);
      setup.configure({ read_tokens: { grafana: "other" } });
      Deno.kill(agent.pid, "SIGHUP");
      await monitor.ended();
      match(monitor.stdout, /Remote side ended the monitor/);
      match((await setup.run("grafana-secret", "members")).output, /Invalid authentication token/);
      equal((await setup.run("other", "members")).code, 0);
    }),
);

testOurs(
  "e2e: an agent replaces the RPC socket of a killed agent, and removes its own when it exits",
  (ours) =>
    withAgents(async (start) => {
      using setup = new Setup(ours, {});
      const begin = (host: string): Promise<RunningAgent> =>
        start({ binary: ours, name: "one", host, args: setup.flags });
      await (await begin("127.0.84.4")).kill();
      ok(Deno.lstatSync(setup.socket).isSocket);
      const agent = await begin("127.0.84.5");
      const flags = ["agent", "-node=two", "-bind=127.0.84.6", ...setup.flags];
      const second = await runCommand(ours, flags);
      match(second.stdout, /Error starting RPC listener: listen unix .*: bind: address already in use/);
      equal((await setup.run("", "members")).code, 0);
      equal(await agent.signal("SIGINT"), 0);
      ok(!Array.from(Deno.readDirSync(setup.directory)).some(({ name }) => name.includes("sock")));
    }),
);
