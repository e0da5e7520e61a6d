import { nodesOf } from "../../../support/push_pull_nodes.ts";
import { deepEqual, equal, throws } from "../../../support/assert.ts";
import { WireError } from "../../../../lib/base/errors.ts";
import * as messages from "../../../../lib/memberlist/messages/messages.ts";
import { MsgpackReader } from "../../../../lib/wire/msgpack_reader.ts";
import { MsgpackWriter } from "../../../../lib/wire/msgpack_writer.ts";
import { fromHex, toHex } from "../../../golden/sample.ts";

const NODE: messages.PushPullNode = {
  name: "alpha",
  addr: fromHex("7f000001"),
  port: 7946,
  meta: fromHex("ff80"),
  incarnation: 3,
  state: 2,
  vsn: fromHex("010502020505"),
};

function pushPull(
  nodes: messages.PushPullNode[],
  userState: Uint8Array,
  join = true,
  announced = nodes.length,
) {
  const writer = new MsgpackWriter();
  messages.encodePushPullHeader(writer, { nodes: announced, userStateLen: userState.length, join });
  for (const node of nodes) messages.encodePushPullNode(writer, node);
  return writer.raw(userState).copy();
}

Deno.test("PushPullMessage decodes the join flag, user state and nodes, and the nodes can be read more than once", () => {
  const message = new messages.PushPullMessage(
    pushPull([NODE, { ...NODE, name: "bravo", port: 0 }], fromHex("02c0")),
  );
  equal(message.join, true);
  equal(message.nodeCount, 2);
  equal(toHex(message.userState), "02c0");
  for (let round = 0; round < 2; round++) {
    const seen = nodesOf(message).map((
      node,
    ) => [node.name, toHex(node.addr), node.port, toHex(node.meta), node.state]);
    deepEqual(seen, [["alpha", "7f000001", 7946, "ff80", 2], ["bravo", "7f000001", 0, "ff80", 2]]);
  }
});

Deno.test("PushPullMessage accepts an empty state, and ignores bytes after it", () => {
  const encoded = pushPull([], new Uint8Array(0), false);
  const message = new messages.PushPullMessage(new Uint8Array([...encoded, 1, 2, 3]));
  deepEqual([message.join, message.nodeCount, message.userState.length], [false, 0, 0]);
});

Deno.test("PushPullMessage rejects truncated messages", () => {
  const whole = pushPull([NODE, NODE], fromHex("02c0"));
  for (let length = 1; length < whole.length; length++) {
    throws(() => new messages.PushPullMessage(whole.subarray(0, length)), WireError, `cut to ${length}`);
  }
});

Deno.test("PushPullMessage rejects missing nodes, and versions of 1 to 5 bytes", () => {
  throws(() => new messages.PushPullMessage(pushPull([NODE], new Uint8Array(0), true, 2)), WireError);
  for (let length = 1; length <= 5; length++) {
    const node = { ...NODE, vsn: new Uint8Array(length) };
    throws(() => new messages.PushPullMessage(pushPull([NODE, node], new Uint8Array(0))), WireError);
  }
  new messages.PushPullMessage(pushPull([{ ...NODE, vsn: new Uint8Array(0) }], new Uint8Array(0)));
});

/** A push/pull that announces `count` nodes, all written as `entry`. */
function pushPullOf(count: number, entry: Uint8Array): Uint8Array {
  const writer = new MsgpackWriter();
  messages.encodePushPullHeader(writer, { nodes: count, userStateLen: 0, join: false });
  for (let i = 0; i < count; i++) writer.raw(entry);
  return writer.copy();
}

/** A node or a header with an unknown field of `count` values. */
function unknownField(count: number): Uint8Array {
  const writer = new MsgpackWriter().mapHeader(1).string("X").arrayHeader(count);
  for (let i = 0; i < count; i++) writer.uint(0);
  return writer.copy();
}

Deno.test("a push/pull with more than 65 536 values in unknown fields is rejected", () => {
  const withHeader = (count: number) => Uint8Array.of(messages.MessageType.pushPull, ...unknownField(count));
  const isRefusal = (error: unknown) =>
    error instanceof WireError && error.message === "too many unknown values";
  new messages.PushPullMessage(withHeader(60_000));
  throws(() => new messages.PushPullMessage(withHeader(66_000)), isRefusal);
  equal(new messages.PushPullMessage(pushPullOf(60, unknownField(1_000))).nodeCount, 60);
  throws(() => new messages.PushPullMessage(pushPullOf(70, unknownField(1_000))), isRefusal);
});

Deno.test("a push/pull with a node of more than 64 KiB is rejected", () => {
  const message = (length: number) => pushPull([{ ...NODE, name: "n".repeat(length) }], new Uint8Array(0));
  new messages.PushPullMessage(message(65_000));
  throws(() => new messages.PushPullMessage(message(66_000)), WireError);
});

Deno.test("PushPullMessage accepts unknown node states", () => {
  const message = new messages.PushPullMessage(pushPull([{ ...NODE, state: 77 }], new Uint8Array(0)));
  equal(nodesOf(message)[0]!.state, 77);
});

Deno.test("a push/pull header with more than 1 048 576 nodes or 20 MiB of user state is rejected", () => {
  const decode = (nodes: number, userStateLen: number) => {
    const writer = new MsgpackWriter();
    messages.encodePushPullHeader(writer, { nodes, userStateLen, join: false });
    return messages.decodePushPullHeader(new MsgpackReader().reset(writer.view(), 1));
  };
  deepEqual(decode(1_048_576, 20 * 1024 * 1024), { nodes: 1_048_576, userStateLen: 20_971_520, join: false });
  throws(() => decode(1_048_577, 0), WireError);
  throws(() => decode(0, 20_971_521), WireError);
  const negative = fromHex("81a54e6f646573ff");
  throws(() => messages.decodePushPullHeader(new MsgpackReader().reset(negative)), WireError);
  // HashiCorp's newer agents encode signed types as int16 or wider.
  const signed = fromHex("81a54e6f646573d100c8");
  equal(messages.decodePushPullHeader(new MsgpackReader().reset(signed)).nodes, 200);
});

Deno.test("a user message on a stream is unchanged after encoding and decoding", () => {
  const writer = new MsgpackWriter();
  messages.encodeUserHeader(writer, 3);
  writer.raw(fromHex("010203"));
  equal(toHex(writer.view()), "0881aa557365724d73674c656e03010203");
  equal(toHex(messages.decodeUserStream(writer.copy())), "010203");
  throws(() => messages.decodeUserStream(writer.view().subarray(0, writer.length - 1)), WireError);
});
