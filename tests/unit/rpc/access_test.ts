/** The roles of tokens, as RPC clients see them. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { decodeMulti } from "@msgpack/msgpack";
import { type AccessToken, AccessTokens } from "../../../lib/access/access_tokens.ts";
import { RpcContext } from "../../../lib/rpc/rpc_context.ts";
import { RpcServer } from "../../../lib/rpc/rpc_server.ts";
import {
  authRequest,
  command,
  Conversation,
  HANDSHAKE,
  request,
  settle,
} from "../../support/rpc_conversation.ts";
import { FakeBackend, FakeClock } from "../../support/fakes/rpc_backend.ts";
import { FakeConnection, FakeListener } from "../../support/fakes/rpc_stream.ts";

const GRAFANA: AccessToken = { name: "grafana", role: "read", token: "g-secret" };
const DEPLOY: AccessToken = { name: "deploy", role: "write", token: "d-secret" };
const ALICE: AccessToken = { name: "alice", role: "admin", token: "a-secret" };

async function authenticated(token: string) {
  const backend = new FakeBackend();
  const context = new RpcContext(backend, new FakeClock(), new AccessTokens([GRAFANA, DEPLOY, ALICE]));
  const talk = await Conversation.begun("", backend, context);
  deepEqual(values(await talk.say(authRequest(2, token))), [{ Error: "", Seq: 2 }]);
  return talk;
}

function values(bytes: Uint8Array): unknown[] {
  return [...decodeMulti(bytes)];
}

const EVENT = command("event", 3, { name: "deploy", payload: null, coalesce: false });
const JOIN = command("join", 4, { addresses: ["10.0.0.1"], replay: false });
const INSTALL = command("install-key", 5, "a2V5LXNlY3JldA==");
const LEAVE = request("leave", 6);
const STATS = request("stats", 7);

Deno.test("RpcSession refuses commands that the role does not allow, and goes on", async () => {
  const talk = await authenticated("g-secret");
  const denied = (command: string, role: string, Seq: number) => {
    return {
      Error:
        `Permission denied: ${command} needs a token with the role ${role}. The role of 'grafana' is read`,
      Seq,
    };
  };
  const replies = values(await talk.say(EVENT, JOIN, INSTALL, LEAVE, STATS));
  deepEqual(replies.slice(0, -1), [
    denied("event", "write", 3),
    // HashiCorp's clients read a body after an error of these two commands.
    denied("join", "admin", 4),
    {},
    denied("install-key", "admin", 5),
    {},
    denied("leave", "admin", 6),
    { Error: "", Seq: 7 },
  ]);
  deepEqual(talk.backend.calls, []);
  match(
    talk.backend.lines[0]!,
    /\[WARN\] agent\.audit: Refused 'grafana' at 127\.0\.0\.1:50000: event needs a token with the role write$/,
  );
  ok(!talk.backend.lines.join().includes("secret"));
});

Deno.test("RpcSession: only the admin role sees the commands of event handlers", async () => {
  const handlersFor = async (token: string) => {
    const talk = await authenticated(token);
    talk.backend.statistics = { event_handlers: { "user:deploy": "deploy.sh --token=SECRET" } };
    return (values(await talk.say(STATS))[1] as { event_handlers: unknown }).event_handlers;
  };
  deepEqual(await handlersFor("g-secret"), {});
  deepEqual(await handlersFor("d-secret"), {});
  deepEqual(await handlersFor("a-secret"), { "user:deploy": "deploy.sh --token=SECRET" });
});

Deno.test("RpcSession: only a client that may respond makes a query wait for its response", async () => {
  const claimsFor = async (token: string) => {
    const talk = await authenticated(token);
    await talk.say(command("stream", 3, { types: "query" }));
    let claims = 0;
    const answers = { claim: () => void claims++, release: () => void claims--, respond() {} };
    const about = { lTime: 9n, id: 1, name: "load", payload: null, sourceNode: "n", deadlineMs: 5_000 };
    talk.backend.emit({ type: "query", ...about, ...answers });
    const sent = claims;
    await talk.hangUp();
    return [sent, claims];
  };
  deepEqual(await claimsFor("g-secret"), [0, 0]);
  deepEqual(await claimsFor("d-secret"), [1, 0]);
});

Deno.test("RpcSession: the write role allows events, but not administrative commands", async () => {
  const talk = await authenticated("d-secret");
  const errors = values(await talk.say(EVENT, LEAVE)).map((reply) => (reply as { Error: string }).Error);
  equal(errors[0], "");
  match(errors[1]!, /^Permission denied: leave needs/);
  equal(talk.backend.calls.length, 1);
});

Deno.test("RpcSession logs administrative commands with the token's name", async () => {
  const talk = await authenticated("a-secret");
  await talk.say(STATS, EVENT, JOIN, INSTALL, command("drain", 7, false), command("drain", 8, true));
  deepEqual(talk.backend.lines.map((line) => line.slice(20)), [
    "[INFO] agent.audit: join by 'alice' at 127.0.0.1:50000",
    "[INFO] agent.audit: install-key by 'alice' at 127.0.0.1:50000",
    "[INFO] agent.audit: drain by 'alice' at 127.0.0.1:50000",
    "[INFO] agent.audit: drain -off by 'alice' at 127.0.0.1:50000",
  ]);
  const open = await Conversation.begun();
  await open.say(JOIN);
  deepEqual(open.backend.lines.map((line) => line.slice(20)), [
    "[INFO] agent.audit: join by 127.0.0.1:50000",
  ]);
});

Deno.test("RpcSession: log lines about refusals are rate-limited, and do not suppress those about administrative commands", async () => {
  const backend = new FakeBackend();
  const context = new RpcContext(backend, new FakeClock(), new AccessTokens([GRAFANA, ALICE]));
  const hostile = await Conversation.begun("", backend, context);
  await hostile.say(authRequest(2, "g-secret"), ...Array.from({ length: 1000 }, () => LEAVE));
  equal(backend.lines.length, 10);
  const alice = await Conversation.begun("", backend, context);
  await alice.say(authRequest(2, "a-secret"), JOIN);
  match(backend.lines.at(-1)!, /join by 'alice'/);
});

Deno.test("RpcServer closes the connections of tokens that a reload withdraws", async () => {
  const access = new AccessTokens([GRAFANA, ALICE]);
  const listener = new FakeListener();
  const server = new RpcServer(new FakeBackend(), new FakeClock(), listener, { access, clientsMax: 10 });
  server.start();
  const clients = ["g-secret", "a-secret", undefined].map((token) => {
    const client = listener.connect(new FakeConnection());
    client.send(HANDSHAKE, ...token === undefined ? [] : [authRequest(2, token)]);
    return client;
  });
  await settle();
  access.replace(new AccessTokens([ALICE]));
  await settle();
  deepEqual(clients.map((client) => client.isClosed), [true, false, false]);
  server.close();
});
