/** Stateful targets of the RPC protocol: a complete session of the server, and a complete client. */
import { RpcClient } from "../../../lib/rpc/rpc_client.ts";
import { RpcError } from "../../../lib/rpc/rpc_error.ts";
import { concat } from "../../golden/sample.ts";
import {
  authRequest,
  command,
  Conversation,
  HANDSHAKE,
  request,
  settle,
} from "../../support/rpc_conversation.ts";
import { FakeBackend, FakeClock } from "../../support/fakes/rpc_backend.ts";
import { FakeConnection } from "../../support/fakes/rpc_stream.ts";
import type { Subject, Target } from "../support/target.ts";
import { RECEIVED, RPC_WORDS, SENT } from "./rpc_targets.ts";

/** Limit for the output queue of a session, in bytes. */
const QUEUED_BYTES_MAX = 100_000;
const LINES_MAX = 40;

/**
 * A session of the server. The first byte of an input selects an agent with or without an auth key. It also selects
 * the size of the pieces in which the other bytes arrive.
 */
const sessions: Target = {
  name: "RPC session",
  seeds: SENT.flatMap((stream) => [
    concat(Uint8Array.of(16), stream),
    concat(Uint8Array.of(7), stream),
    concat(Uint8Array.of(64), HANDSHAKE, stream),
    concat(Uint8Array.of(65), HANDSHAKE, authRequest(2, "sekret"), stream),
  ]),
  words: RPC_WORDS.map((word) => new TextEncoder().encode(word)),
  msgpackAt: 1,
  isStateful: true,
  refusals: [],
  begin: sessionSubject,
};

function sessionSubject(): Subject {
  const backends = ["", "sekret"].map((authKey) => {
    const backend = new FakeBackend();
    return { authKey, backend, context: new Conversation(authKey, backend).context };
  });
  return {
    async decode(input, start, end) {
      const way = input[start] ?? 0;
      const { authKey, backend, context } = backends[way & 1]!;
      const talk = new Conversation(authKey, backend, context);
      const chunkBytes = 1 + (way >> 1);
      for (let at = start + 1; at < end; at += chunkBytes) {
        talk.connection.send(input.slice(at, Math.min(end, at + chunkBytes)));
      }
      await talk.hangUp();
      if (!talk.connection.isClosed) throw new Error("the connection is still open");
      if (talk.connection.queuedMax > QUEUED_BYTES_MAX) {
        throw new Error(`${talk.connection.queuedMax} bytes waited`);
      }
      if (context.replies.length > 0) throw new Error("a reply is left behind");
      if (backend.listenerCount + backend.logRing.subscriberCount > 0) {
        throw new Error("the session still has streams");
      }
      backend.calls.length = 0;
      return undefined;
    },
    finish() {
      for (const { backend } of backends) {
        if (backend.lines.length > LINES_MAX) throw new Error(`${backend.lines.length} lines were logged`);
      }
    },
  };
}

const CLIENT_REQUESTS = [
  "members",
  "stats",
  "list-keys",
  "join",
  "get-coordinate",
  "monitor",
  "stream",
] as const;

/** The responses of a real session to the requests that the client of the next target sends. */
async function validResponses(): Promise<Uint8Array> {
  const talk = new Conversation();
  const valid = [
    HANDSHAKE,
    request("members", 2),
    request("stats", 3),
    request("list-keys", 4),
    command("join", 5, { addresses: ["a"], replay: false }),
    command("get-coordinate", 6, "x"),
    command("monitor", 7, "debug"),
    command("stream", 8, { types: "*" }),
  ];
  for (const each of valid) talk.connection.send(each);
  await settle();
  const answer = talk.connection.fetched();
  await talk.hangUp();
  return answer;
}

/** The client of the command line, with an agent that sends arbitrary responses. */
const clients: Target = {
  name: "RPC client",
  seeds: [await validResponses(), ...RECEIVED],
  words: RPC_WORDS.map((word) => new TextEncoder().encode(word)),
  msgpackAt: 0,
  isStateful: true,
  refusals: [],
  begin: () => ({
    async decode(input, start, end) {
      const connection = new FakeConnection();
      connection.write = () => 0;
      const dial = () => Promise.resolve(connection);
      const platform = { clock: new FakeClock(), dialStream: dial, dialUnix: dial };
      const client = await RpcClient.connect(platform, "h:1", "");
      const asked: readonly Promise<unknown>[] = [
        client.accepted,
        client.members(),
        client.stats(),
        client.listKeys(),
        client.join(["a"], false),
        client.coordinate("x"),
        client.monitor("debug", () => {}),
        client.stream("*", () => {}),
      ];
      const chunkBytes = 1 + (end - start) % 61;
      for (let at = start; at < end; at += chunkBytes) {
        connection.send(input.slice(at, Math.min(end, at + chunkBytes)));
      }
      connection.end();
      for (const [i, result] of (await Promise.allSettled(asked)).entries()) {
        if (result.status === "rejected" && !(result.reason instanceof RpcError)) {
          throw new Error(`${["greeting", ...CLIENT_REQUESTS][i]} fails`, { cause: result.reason });
        }
      }
      await client.closed;
      if (!connection.isClosed) throw new Error("the connection is still open");
      return undefined;
    },
  }),
};

export const RPC_PEER_TARGETS: readonly Target[] = [sessions, clients];
