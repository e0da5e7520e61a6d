/**
 * Runs short programs that use published RPC clients, against HashiCorp's agent and against ours. Each program connects
 * to `a`, which requires a token and shares an encrypted cluster with `b`. It prints one line for each call.
 */
import { deepEqual, equal } from "../support/assert.ts";
import { eventually, membersOf, PATIENCE_MS, runCommand, withPeers } from "../lab/agents.ts";
import { findProgram } from "../../scripts/measure/bench/options.ts";
import { PUBLISHED, testPublished } from "./programs.ts";

const TOKEN = "secret";
const OLD_KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const NEW_KEY = "AAECAwQFBgcICQoLDA0ODw==";

const RESULTS = {
  "wrong token": "Invalid authentication token",
  "members": "a alive, b alive",
  "members with an empty body": "a alive, b alive",
  "members with role=db": "b alive",
  "tags": "role=web, zone=1",
  "name": "a",
  "event": "deploy v1",
  "query": "ack b, response b up",
  "received query": "ping",
  "own response": "response a pong",
  "keys": `${NEW_KEY} on 2`,
};

const node = (
  file: string,
) => [findProgram("node", Deno.env.get("PATH")!)!, `${import.meta.dirname}/clients/${file}`];
const python = (file: string) => [`${PUBLISHED}/env/bin/python`, `${import.meta.dirname}/clients/${file}`];

/** For each client, the command that runs its program, and the calls that the program omits. */
const CLIENTS = {
  "node-serf": { command: node("node_serf.cjs"), omits: [] },
  "serf-rpc": { command: node("serf_rpc.cjs"), omits: ["query", "received query", "own response"] },
  "serfclient": {
    command: python("with_serfclient.py"),
    omits: ["members with an empty body", "tags", "query", "received query", "own response", "keys"],
  },
  "asyncserf": { command: python("with_asyncserf.py"), omits: ["members with an empty body", "tags"] },
  "HashiCorp's client package": {
    command: [`${PUBLISHED}/bin/hashicorp_client`],
    omits: ["members with an empty body"],
  },
};

/** Starts two agents of `binary`, runs the client's program, and checks its output. */
async function check(binary: string, network: string, { command, omits }) {
  const config = await Deno.makeTempFile({ suffix: ".json" });
  await Deno.writeTextFile(config, JSON.stringify({ rpc_auth: TOKEN, tags: { role: "web", old: "1" } }));
  await withPeers(async (start) => {
    const key = `-encrypt=${OLD_KEY}`;
    const a = await start({ binary, name: "a", host: `${network}.1`, args: [key, `-config-file=${config}`] });
    const args = [key, "-tag=role=db", "-event-handler=query:load=echo up", `-join=${a.spec.host}`];
    const b = await start({ binary, name: "b", host: `${network}.2`, args });
    await eventually("both agents list each other", PATIENCE_MS, async () => {
      return a.output.includes("EventMemberJoin: b") && (await membersOf(binary, b.rpc)).length === 2;
    });
    const { code, stdout, stderr } = await runCommand(
      command[0],
      [...command.slice(1), a.spec.host, TOKEN, OLD_KEY, NEW_KEY],
      { env: { NODE_PATH: `${PUBLISHED}/node_modules` } },
    );
    equal(code, 0, stdout + stderr);
    const expected = Object.entries(RESULTS).filter(([what]) => !omits.includes(what));
    deepEqual(stdout.trimEnd().split("\n"), expected.map((result) => result.join(": ")), stdout + stderr);
  }).finally(() => Deno.remove(config));
}

for (const [name, client] of Object.entries(CLIENTS)) {
  testPublished(
    `clients: ${name} works with HashiCorp's agent`,
    ({ latest }) => check(latest, "127.0.140", client),
  );
  testPublished(`clients: ${name} works with our agent`, ({ ours }) => check(ours, "127.0.141", client));
}
