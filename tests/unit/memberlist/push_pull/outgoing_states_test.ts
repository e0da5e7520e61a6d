/** A large node table is encoded in slices, and other messages are handled between them. */
import { deepEqual, equal, ok, throws } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { PushPullMessage } from "../../../../lib/memberlist/messages/messages.ts";
import { Keyring } from "../../../../lib/memberlist/network/keyring.ts";
import { StreamFrames } from "../../../../lib/memberlist/network/stream_frames.ts";
import { Label } from "../../../../lib/wire/label.ts";
import { messagesOf, ping, pushPull, World } from "../../../support/fakes/memberlist.ts";
import { nodesOf } from "../../../support/push_pull_nodes.ts";

const FROM = Address.fromHost("127.0.0.9", 7946);
/** With 512 bytes of metadata each, this many members take 1.5 MB. */
const COUNT = 2_500;

function framesOf(keyring?: Keyring): StreamFrames {
  return new StreamFrames({ label: new Label(""), compression: false, keyring, random: new SeededRandom(1) });
}

/** Creates a memberlist that knows `count` other members. Its clock then advances by 3 ms at each reading. */
function slowWorld(count = COUNT, metaBytes = 512, keyring?: Keyring): World {
  const options = { probeIntervalMs: 1e9, gossipNodes: 0, pushPullIntervalMs: 0 };
  const world = new World({ options, keyring });
  // Random bytes do not compress, so the replies are large enough to be cached.
  const meta = new Uint8Array(metaBytes);
  new SeededRandom(1).fill(meta);
  const members = Array.from(
    { length: count },
    (_, i) => ({ name: `m${i}`, addr: Uint8Array.of(127, 1, i >> 8, i & 255), meta }),
  );
  world.exchange(FROM, framesOf(keyring).encode(pushPull(members), "request"));
  const standing = world.clock.nowMs.bind(world.clock);
  let workedMs = 0;
  world.clock.nowMs = () => standing() + (workedMs += 3);
  return world;
}

/** Sends a request whose reply must be late. @returns an object whose `bytes` are set when the reply is ready. */
function ask(world: World, request = pushPull([])): { bytes?: Uint8Array | null } {
  const late = world.exchange(FROM, request);
  equal(late.endsStream, true);
  const reply = {};
  late.create((bytes) => reply.bytes = bytes);
  return reply;
}

function messageOf(bytes: Uint8Array, direction = "reply", keyring?: Keyring): PushPullMessage {
  return new PushPullMessage(framesOf(keyring).decode(bytes, direction));
}

for (const [count, metaBytes] of [[COUNT, 512], [11_000, 0]]) {
  Deno.test(`push/pull: a ping is answered while a reply with ${count} members is being encoded`, () => {
    const world = slowWorld(count, metaBytes);
    const reply = ask(world);
    world.receive(ping({ seqNo: 7 }));
    equal(messagesOf(world.transport.take().at(-1)!.bytes)[0]!.ack?.seqNo, 7);
    let slices = 0;
    for (; reply.bytes === undefined; slices++) ok(world.clock.step(), "the encoding goes on by itself");
    ok(slices >= 3, `${slices} slices`);
    equal(new Set(nodesOf(messageOf(reply.bytes)).map(({ name }) => name)).size, count + 1);
  });
}

Deno.test("push/pull: a small table is sent immediately, even if the agent is overloaded and Serf's data is large", () => {
  const world = slowWorld(1_000);
  world.delegate.encode = () => new Uint8Array(2_000_000);
  equal(messageOf(world.exchange(FROM, pushPull([], true))).nodeCount, 1_001);
  world.memberlist.join([FROM], () => {});
  equal(world.transport.exchanges.length, 1);
});

Deno.test("push/pull: a slowly encoded reply contains the state from before its request, even if another state is encoded meanwhile", () => {
  const world = slowWorld();
  const shared = new Uint8Array(1);
  world.delegate.encode = () => shared.fill(shared[0] + 1);
  const replies = [ask(world, pushPull([{ name: "new" }])), ask(world, pushPull([], true))];
  world.runFor(10_000);
  const states = replies.map(({ bytes }) => messageOf(bytes));
  deepEqual(states.map(({ join, nodeCount, userState }) => [join, nodeCount, ...userState]), [
    [false, COUNT + 1, 1],
    [true, COUNT + 2, 2],
  ]);
});

Deno.test("push/pull: requests share one reply if they arrive while it is being encoded, or right afterwards", () => {
  const world = slowWorld();
  let encodings = 0;
  world.delegate.encode = () => new Uint8Array(++encodings);
  const replies = Array.from({ length: 10 }, () => ask(world, pushPull([], true)));
  while (replies[0].bytes === undefined) ok(world.clock.step());
  ok(replies.every(({ bytes }) => bytes === replies[0].bytes));
  ok(world.exchange(FROM, pushPull([], true)) === replies[0].bytes);
  equal(encodings, 1);
});

Deno.test("push/pull: if the primary key changes while a reply is being encoded, the reply uses the new key", () => {
  const [before, after] = [new Uint8Array(16).fill(1), new Uint8Array(16).fill(2)];
  const keyring = new Keyring([before, after]);
  const world = slowWorld(COUNT, 512, keyring);
  const reply = ask(world, framesOf(keyring).encode(pushPull([]), "request"));
  keyring.use(after);
  world.runFor(10_000);
  equal(messageOf(reply.bytes, "reply", new Keyring([after])).nodeCount, COUNT + 1);
});

Deno.test("push/pull: an exception does not block later replies", () => {
  const world = slowWorld();
  world.delegate.encode = () => {
    throw new Error("a bug in the layer above");
  };
  throws(() => world.exchange(FROM, pushPull([])), /a bug in the layer above/);
  world.delegate.encode = () => new Uint8Array(0);
  const reply = ask(world);
  world.runFor(10_000);
  equal(messageOf(reply.bytes).nodeCount, COUNT + 1);
});

Deno.test("push/pull: a large request is sent only once it is fully encoded, and repairs wait for it", () => {
  const world = slowWorld();
  let encodings = 0;
  world.delegate.encode = () => new Uint8Array(++encodings);
  world.memberlist.join([FROM], () => {});
  equal(world.transport.exchanges.length, 0);
  world.memberlist.repair({ reason: "merged", about: world.memberlist.node("m0") });
  while (world.transport.exchanges.length === 0) ok(world.clock.step());
  equal(encodings, 1);
  equal(messageOf(world.transport.exchanges[0].request, "request").nodeCount, COUNT + 1);
  world.runFor(20_000);
  equal(encodings, 2);
});

Deno.test("push/pull: stop() cancels requests and replies that are still being encoded", () => {
  const world = slowWorld();
  const reply = ask(world);
  world.memberlist.join([FROM], () => {});
  world.memberlist.stop();
  equal(reply.bytes, null);
  world.runFor(10_000);
  equal(world.transport.exchanges.length, 0);
});
