/**
 * Sends every RPC command and every HTTP request with each role to the executable, and to an agent that runs from the
 * source. Both must answer alike: the agent loads many modules only at their first use, and its bundle can lack one.
 */
import { decodeMultiStream } from "@msgpack/msgpack";
import { type RunningAgent, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { ROLES } from "../../lib/access/roles.ts";
import { TOKEN_FILES } from "../../lib/access/token_files.ts";
import { ROUTES } from "../../lib/http/routes.ts";
import { type CommandSpec, RPC_COMMANDS } from "../../lib/rpc/commands.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { deepEqual, equal } from "../support/assert.ts";
import { authRequest, HANDSHAKE, request } from "../support/rpc_conversation.ts";

const HTTP_PORT = 7380;
const SEQ = 3;

/** @returns the error in the reply to a command without arguments; "" after success. */
async function rpcError(hostname: string, token: string, name: string): Promise<string> {
  const spec: CommandSpec = RPC_COMMANDS[name];
  using connection = await Deno.connect({ hostname, port: 7373 });
  await connection.write(HANDSHAKE);
  if (token !== "") await connection.write(authRequest(2, token));
  await connection.write(request(name, SEQ, (writer) => spec.request?.write(writer, spec.request.none())));
  for await (const reply of decodeMultiStream(connection.readable.values({ preventCancel: true }))) {
    if (reply.Seq === SEQ) return reply.Error;
  }
  throw new Error(`the agent has closed the connection after ${name}`);
}

async function httpStatus(host: string, token: string, { method, path }): Promise<number> {
  const headers = token === "" ? {} : { authorization: `Bearer ${token}` };
  const url = `http://${host}:${HTTP_PORT}${path.replace(/\{\w+\}/g, "a")}`;
  const { status, body } = await fetch(url, { method, headers });
  await body?.cancel();
  return status;
}

/** No file has a token for the role `read`. The first configured token locks guests out, so it is added late. */
async function tokenOf(agent: RunningAgent, role: string): Promise<string> {
  if (role === "guest") return "";
  const file = TOKEN_FILES.find((each) => each.role === role);
  if (file !== undefined) return Deno.readTextFileSync(`${agent.directory}/tokens/${file.name}`).trim();
  Deno.writeTextFileSync(`${agent.directory}/read.json`, '{"read_tokens": {"reader": "secret"}}', {
    mode: 0o600,
  });
  equal(await rpcError(agent.spec.host, await tokenOf(agent, "admin"), "reload"), "");
  return "secret";
}

async function answersOf(agent: RunningAgent): Promise<Record<string, string | number>> {
  const answers = {};
  // `leave` ends the agent, so it is the last request of the last role.
  const commands = [...Object.keys(RPC_COMMANDS).filter((name) => name !== "leave"), "leave"];
  // Only the executable has the dashboard.
  const routes = ROUTES.filter(({ path }) => path !== "/ui/");
  for (const role of ROLES) {
    const token = await tokenOf(agent, role);
    for (const route of routes) {
      answers[`${route.method} ${route.path} as ${role}`] = await httpStatus(agent.spec.host, token, route);
    }
    for (const name of commands) {
      const error = await rpcError(agent.spec.host, token, name);
      answers[`${name} as ${role}`] = error.replaceAll(agent.directory, "DIRECTORY");
    }
  }
  return answers;
}

/** Writes a script that runs the program from its source. */
async function writeSourceProgram(path: string): Promise<void> {
  const { stdout } = await new Deno.Command(Deno.execPath(), { args: ["info", "--json"] }).output();
  const { denoDir } = JSON.parse(new TextDecoder().decode(stdout));
  const command = `'${Deno.execPath()}' run -A --no-check --config '${ROOT}/deno.json' '${ROOT}/main.ts'`;
  await Deno.writeTextFile(path, `#!/bin/sh\nDENO_DIR='${denoDir}' exec ${command} "$@"\n`, { mode: 0o755 });
}

testOurs(
  "e2e: the executable and the source give the same result for every command, route and role",
  (ours) =>
    withAgents(async (start) => {
      const run = (binary: string, host: string) =>
        start({
          binary,
          name: "a",
          host,
          args: ["-config-dir=.", "-token-dir=tokens", `-http-addr=${host}:${HTTP_PORT}`],
        });
      const built = await run(ours, "127.0.185.1");
      await writeSourceProgram(`${built.directory}/source`);
      const source = await run(`${built.directory}/source`, "127.0.185.2");
      equal(await httpStatus(built.spec.host, "", { method: "GET", path: "/ui/" }), 200);
      const [answers, expected] = await Promise.all([answersOf(built), answersOf(source)]);
      deepEqual(answers, expected);
      deepEqual([answers["services as guest"], answers["members as read"], answers["leave as admin"]], [
        "",
        "",
        "",
      ]);
    }),
);
