/** Some published clients send a body after a command that takes none, as in `members({})` of node-serf. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { decodeMulti, encode } from "@msgpack/msgpack";
import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { RpcContext } from "../../../lib/rpc/rpc_context.ts";
import { authRequest, command, Conversation, request } from "../../support/rpc_conversation.ts";
import { FakeBackend, FakeClock } from "../../support/fakes/rpc_backend.ts";
import { concat } from "../../support/fakes/rpc_stream.ts";

/** @returns the sequence number and the error of each reply. */
function replies(bytes: Uint8Array) {
  const values = [...decodeMulti(bytes)] as { Seq?: number; Error?: string }[];
  return values.filter((value) => "Seq" in value).map(({ Seq, Error }) => [Seq, Error]);
}

const EMPTY = encode({});
const stop = (seq: number) => command("stop", seq, 99);

Deno.test("RpcSession: a body after a command that takes none is ignored, and the command runs once", async () => {
  for (const name of ["members", "stats", "list-keys"]) {
    for (const body of [{}, null, [], { Tags: { role: "web" }, Status: "alive" }]) {
      const parts = [request(name, 2), encode(body), stop(3)];
      for (const chunks of [parts, [concat(parts)]]) {
        const talk = await Conversation.begun();
        deepEqual(replies(await talk.say(...chunks)), [[2, ""], [3, ""]]);
        match(talk.backend.lines.at(-1)!, new RegExp(`\\[WARN\\] agent\\.ipc: Ignoring .* '${name}' `));
        equal(talk.context.counters.bodiesIgnored, 1);
        await talk.hangUp();
      }
    }
  }
});

Deno.test("RpcSession: a body is also ignored after a refused command that takes none", async () => {
  const locked = await Conversation.begun("sekret");
  deepEqual(replies(await locked.say(request("members", 2), EMPTY, authRequest(3, "sekret"))), [
    [2, "Authentication required"],
    [3, ""],
  ]);
  await locked.hangUp();

  const backend = new FakeBackend();
  const tokens = new AccessTokens([{ name: "grafana", role: "read", token: "g" }]);
  const reader = await Conversation.begun("", backend, new RpcContext(backend, new FakeClock(), tokens));
  const [, denied, ...rest] = replies(
    await reader.say(authRequest(2, "g"), request("leave", 3), EMPTY, stop(4)),
  );
  match(String(denied![1]), /^Permission denied: leave /);
  deepEqual(rest, [[4, ""]]);
  deepEqual(backend.calls, []);
  await reader.hangUp();
});

Deno.test("RpcSession: only one value is ignored, and only directly after a command without a body", async () => {
  const members = request("members", 2);
  for (
    const [requests, seq] of [
      [[members, EMPTY, EMPTY], 0],
      [[members, stop(3), EMPTY], 0],
      [[EMPTY], 0],
      [[members, encode({ Seq: 2 })], 2],
      [[members, encode({ Seq: 0 })], 0],
      [[members, encode({ Command: "" })], 0],
    ] as const
  ) {
    const talk = await Conversation.begun();
    deepEqual(replies(await talk.say(...requests)).at(-1), [seq, "Unsupported command"]);
    await talk.ended;
  }
});

Deno.test("RpcSession: a malformed value after a command without a body ends the connection", async () => {
  const talk = await Conversation.begun();
  deepEqual(replies(await talk.say(request("members", 2), encode("text"), stop(3))), [[2, ""]]);
  await talk.ended;
  match(talk.backend.lines.at(-1)!, /failed to decode request header/);
});

Deno.test("RpcSession: ignored bodies neither flood the log nor hide errors", async () => {
  const talk = await Conversation.begun();
  for (let seq = 2; seq < 302; seq++) await talk.say(request("stats", seq), EMPTY);
  equal(talk.context.counters.bodiesIgnored, 300);
  ok(talk.backend.lines.length <= 5, `${talk.backend.lines.length} lines`);
  await talk.say(request("zork", 400));
  await talk.ended;
  match(talk.backend.lines.at(-1)!, /command 'zork' not recognized$/);
});
