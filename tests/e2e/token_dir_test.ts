/** An agent with `token_dir`, as different users of its host see it. tests/systems/host_access.ts has the service. */
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { OURS, THEIRS } from "../lab/binaries.ts";
import { EVENTS_TYPE } from "../../lib/http/route.ts";
import { ROUTES } from "../../lib/http/routes.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { equal, match, ok } from "../support/assert.ts";
import { quoted } from "../support/bridged_hosts.ts";
import type { RunningChild } from "../support/running_child.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

const GUEST = "setpriv --reuid=nobody --regid=nogroup --clear-groups";
const GROUP = "setpriv --reuid=nobody --regid=nogroup --groups=4242";
const AGENT = "serf agent -node=web -bind=127.0.0.1 -token-dir=/run/serf";

class Host {
  constructor(readonly sandbox: Sandbox) {}

  async run(commands: string, code = 0): Promise<string> {
    const child = this.sandbox.run(commands);
    equal(await child.ended(), code, `${commands}\n${child.stdout}`);
    return child.stdout;
  }

  async start(command: string, ready = "Log data will now stream in"): Promise<RunningChild> {
    const child = this.sandbox.run(command);
    ok(await child.until(ready), child.stdout);
    return child;
  }

  async until(commands: string): Promise<void> {
    await eventually(commands, PATIENCE_MS, async () => await this.sandbox.run(commands).ended() === 0);
  }

  async restart(agent: RunningChild): Promise<RunningChild> {
    await this.run("serf leave");
    await agent.ended();
    equal(await this.run("find /run/serf -type f"), "");
    return await this.start(AGENT);
  }
}

function testHost(name: string, run: (host: Host) => Promise<void>): void {
  Deno.test({
    name: `e2e: token_dir: ${name}`,
    ignore: OURS === undefined || THEIRS === undefined || !CAN_SANDBOX,
    fn: async () => {
      await using sandbox = await Sandbox.create(OURS!);
      const host = new Host(sandbox);
      // Other users may be unable to enter the directory of the executable.
      await host.run(`chmod 755 .; cp --remove-destination ${OURS} /usr/local/bin/serf
        install -d -m 2750 -g 4242 /run/serf/write`);
      await run(host);
    },
  });
}

testHost("the permissions of the token files determine each user's role", async (host) => {
  // This line is from tokens.md.
  const login = 'export SERF_RPC_AUTH="$(cat "$SERF_TOKEN_DIR/admin.token")"';
  await host.start(
    `umask 077; ${AGENT} -event-handler='query:mark=${login}; ${THEIRS} tags -set by=handler'`,
  );
  equal(
    await host.run("cd /run/serf; stat -c '%a %g' admin.token write/token address"),
    "600 0\n640 4242\n644 0\n",
  );
  await host.run(`${GROUP} serf query -first -timeout=5m mark`);
  match(await host.run(`${GUEST} ${THEIRS} members`), /by=handler/);
  match(
    await host.run(`${GUEST} serf event x`, 1),
    /Use sudo, or run 'sudo usermod -aG serf USER' and log in again\n$/,
  );
  match(await host.run(`${GUEST} serf monitor`, 1), /Permission denied/);
  match(await host.run(`${GROUP} serf init -print`, 1), /needs a token with the role admin\. .* Use sudo\n$/);
  match(await host.run("serf event -rpc-auth= x", 1), /^-rpc-auth is empty/m);
  match(await host.run("SERF_RPC_AUTH= serf event x", 1), /^SERF_RPC_AUTH is empty/m);
  match(
    await host.run("SERF_TOKEN_DIR=other serf event x", 1),
    /^No tokens were found\. Set SERF_TOKEN_DIR/m,
  );

  const second = `${AGENT} -bind=127.0.0.1:7947 -rpc-addr=unix:rpc.sock`;
  match(await host.run(second, 1), /the agent at 127\.0\.0\.1:7373 is already using \/run\/serf/);
  match(
    await host.run(`mkdir -m 777 open; ${second} -token-dir=open`, 1),
    /another user can write to this directory/,
  );
  await host.start(
    `echo '{"read_tokens": {"a": "b"}}' >tokens.json; ${second} -token-dir=own -config-file=tokens.json`,
  );
  match(
    await host.run("serf members -rpc-addr=unix:rpc.sock", 1),
    /^Your token is sent only to 127\.0\.0\.1:7373/m,
  );
  const asHandler = "SERF_EVENT=user SERF_RPC_AUTH=$(cat /run/serf/admin.token)";
  match(
    await host.run(`${asHandler} serf members -rpc-addr=unix:rpc.sock`, 1),
    /^Your token is sent only to .* unset SERF_RPC_AUTH and set SERF_TOKEN_DIR/m,
  );
  await host.run(`${asHandler} serf tags -set a=c`);
  await host.run(`${asHandler} env -u SERF_RPC_AUTH SERF_TOKEN_DIR=own serf members -rpc-addr=unix:rpc.sock`);
  await host.run("SERF_TOKEN_DIR=own serf tags -set a=b -rpc-addr=unix:$PWD/rpc.sock; serf tags -set a=b");
});

testHost("each agent's handlers act on their own cluster", async (host) => {
  const handler = "-event-handler='query:mark=serf tags -set by=$SERF_SELF_NAME; echo done'";
  await host.start(
    `serf agent -node=two -bind=127.0.0.1:7947 -rpc-addr=127.0.0.1:7374 -token-dir=two ${handler}`,
  );
  // This agent has no tokens, and inherits the variable that was meant for commands.
  await host.start(`SERF_TOKEN_DIR=two serf agent -node=one -bind=127.0.0.1 ${handler}`);
  await host.run("SERF_TOKEN_DIR=two serf query -first -timeout=5m mark; serf query -first -timeout=5m mark");
  match(await host.run("serf members; SERF_TOKEN_DIR=two serf members"), /^one .* by=one\ntwo .* by=two\n$/);
  await host.run("SERF_TOKEN_DIR=two serf leave; while test -e two/address; do sleep 0.1; done");
  match(await host.run("SERF_TOKEN_DIR=two serf members", 1), /keeps its tokens in two is not running/);
});

const FAIL = "./fail CANARY-argument";
const FAILING_CONFIG = {
  snapshot_path: "snapshot",
  checks: [{ tags: { web: "80" }, command: FAIL, explain: FAIL }],
  event_handlers: [{ command: FAIL, events: ["user:web"], retained: true }, `query:load=${FAIL}`],
};
/** Writes web.json, whose check and handlers fail. */
const FAILING = `printf '#!/bin/sh\\necho CANARY-output; exit 3' >fail; chmod +x fail
  echo '${JSON.stringify(FAILING_CONFIG)}' >web.json`;

async function causeFailures(host: Host): Promise<void> {
  await host.run("serf rollout web v1 || serf event -retain web v2; serf query load");
  await host.until(
    "serf doctor -format=json >found || grep '\"deployment\"' found && grep service-down found",
  );
}

function urlsAt(port: number): string {
  return ROUTES.filter(({ method, type }) => method === "GET" && type !== EVENTS_TYPE)
    .map(({ path }) => `http://127.0.0.1:${port}${path.replace(/\{\w+\}/g, "web")}`).join(" ");
}

testHost(
  "no command and no route shows a guest the arguments or the output of handlers and checks",
  async (host) => {
    await host.start(`${FAILING}; ${AGENT} -config-file=web.json -http-addr=:7380`);
    await causeFailures(host);
    const commands = [
      "info",
      "status",
      "doctor",
      "history",
      "services web",
      "retained",
      "deployed",
      "deployed -history web",
      "deployed -log=web web",
      "rollout -watch web",
    ];
    const paths = urlsAt(7380);
    const asked = commands.map((each) => `serf ${each.replace(/ |$/, " -format=json ")} || true`).join("; ");
    // The clients with a token are first, because the server shares results.
    match(await host.run(asked), /CANARY-argument.*CANARY-output/s);
    match(
      await host.run(`curl -s -H "Authorization: Bearer $(cat /run/serf/write/token)" ${paths}`),
      /CANARY-output/,
    );
    for (const script of [asked, `curl -s ${paths}`]) {
      const shown = await host.run(`${GUEST} sh -c ${quoted(script)}`);
      equal(/.{0,200}CANARY/s.exec(shown)?.[0], undefined);
      match(shown, /service-down/);
      match(shown, /exit status 3 \(hidden without a token\)/);
    }
  },
);

testHost(
  "without tokens, neither server shows another host any output, or lets it send events",
  async (host) => {
    await host.start(`${FAILING}; ip address add 10.9.0.2/32 dev lo
    serf agent -node=one -bind=127.0.0.1 -config-file=web.json -http-addr=0.0.0.0:7380`);
    await causeFailures(host);
    await host.start("serf ui -http-addr=0.0.0.0:8000", "Dashboard");
    for (const port of [7380, 8000]) {
      const event =
        `-H content-type:application/json -d '{"name":"x"}' -w '%{http_code}' http://127.0.0.1:${port}/v1/events`;
      match(await host.run(`curl -s ${urlsAt(port)}`), /CANARY-output/);
      equal(await host.run(`curl -s ${event}`), "204");
      const shown = await host.run(`curl -s --interface 10.9.0.2 ${urlsAt(port)}`);
      equal(/.{0,200}CANARY/s.exec(shown)?.[0], undefined);
      match(shown, /^serf_service_copies[^]*service-down/m);
      match(await host.run(`curl -s --interface 10.9.0.2 ${event}`), /including Prometheus\."}401$/);
    }
  },
);

testHost(
  "serf ui and the library get the new token after a restart, and serf ui does not use it for anonymous requests",
  async (host) => {
    const post = (port: number, token: string) =>
      `curl -fsS -H 'Authorization: Bearer ${token}' -H 'Content-Type: application/json' -d '{"name":"x"}' 127.0.0.1:${port}/v1/events`;
    const openAgent = await host.start("serf agent -node=web -bind=127.0.0.1");
    await host.start("serf ui -http-addr=:8000", "Dashboard");
    await host.run(post(8000, ""));
    const agent = await host.restart(openAgent);
    match(await host.run(post(8000, ""), 22), /400/);

    const { stdout } = await host.start("serf ui -http-addr=:8001", "==\n");
    const [, token] = /asks for this token: (.*)/.exec(stdout)!;
    match(await host.run(post(8001, ""), 22), /401/);
    const program = `import { Client } from "${ROOT}/mod.ts";
    const client = await Client.connect();
    for await (const { type } of client.events()) if (type === "members") await client.setTags({ by: "library" });`;
    host.sandbox.run(`${Deno.execPath()} eval --no-config ${quoted(program)}`);
    await host.until("serf members | grep by=library");
    await host.restart(agent);
    await host.run(post(8001, token!));
    await host.until("serf members | grep by=library");
  },
);
