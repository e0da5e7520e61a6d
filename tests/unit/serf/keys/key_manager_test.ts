import { deepEqual, equal, throws } from "../../../support/assert.ts";
import {
  decodeKeyRequest,
  encodeKeyResponse,
  type KeyResponseMessage,
} from "../../../../lib/serf/keys/key_messages.ts";
import type { CorePorts } from "../../../../lib/base/ports.ts";
import { MemberStatus } from "../../../../lib/serf/members/member.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { Keyring, NOT_STRICT_TEXT } from "../../../../lib/memberlist/network/keyring.ts";
import { KeyManager, type KeyResult } from "../../../../lib/serf/keys/key_manager.ts";
import type { QuerySink } from "../../../../lib/serf/queries/query_collector.ts";
import {
  QUERY_DEFAULTS,
  type QueryParams,
  type QuerySender,
} from "../../../../lib/serf/queries/query_sender.ts";
import { makeNode, RecordingLogger } from "../../../support/fakes/serf.ts";
import { encoded, makeEngine, makeParts } from "../../../support/fakes/serf_parts.ts";

/** A manager in a cluster of the nodes `a`, `b`, .... `send` replaces QuerySender.send(). */
function makeManager(
  nodeCount: number,
  ports: Partial<CorePorts>,
  send: QuerySender["send"],
  keyring?: Keyring,
): KeyManager {
  const { engine, querySender } = makeParts({ ports, keyring });
  for (const name of "abcd".slice(0, nodeCount)) engine.table.add(makeNode(name), MemberStatus.alive, 0n);
  querySender.send = send;
  return new KeyManager(engine, querySender);
}

/** A manager in a cluster of the nodes `a`, `b`, .... The test calls `answer` for their responses. */
function fixture(nodeCount: number) {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const asked: { name: string; payload: Uint8Array | null; params: QueryParams }[] = [];
  const results: KeyResult[] = [];
  const state = { cancelled: 0, sink: undefined as QuerySink | undefined };
  const manager = makeManager(nodeCount, { clock, logger }, (name, payload, params, sink) => {
    asked.push({ name, payload, params });
    state.sink ??= sink;
    return { cancel: () => void state.cancelled++ };
  });
  const answer = (from: string, fields: Partial<KeyResponseMessage> = {}) => {
    const response = { result: true, message: "", keys: null, primaryKey: "", ...fields };
    state.sink!.onResponse(from, encoded((writer) => encodeKeyResponse(writer, response)));
  };
  return {
    clock,
    manager,
    logger,
    asked,
    results,
    state,
    answer,
    done: (result: KeyResult) => results.push(result),
  };
}

const KEY = Uint8Array.of(1, 2, 3);

Deno.test("KeyManager sends no request while messages are not encrypted, because requests contain keys", () => {
  const keyring = Object.assign(new Keyring([new Uint8Array(32)]), { verifyOutgoing: false });
  const send = () => {
    throw new Error("it was sent");
  };
  const manager = makeManager(1, {}, send, keyring);
  throws(() => manager.install(KEY, () => {}), { name: "StateError", message: NOT_STRICT_TEXT });
  throws(() => manager.list(() => {}), { name: "StateError", message: NOT_STRICT_TEXT });
});

Deno.test("KeyManager sends each key operation as a query to all members, with the default timeout", () => {
  const f = fixture(2);
  f.manager.install(KEY, f.done);
  f.manager.use(KEY, f.done);
  f.manager.remove(KEY, f.done);
  f.manager.list(f.done);
  const names = ["_serf_install-key", "_serf_use-key", "_serf_remove-key", "_serf_list-keys"];
  deepEqual(f.asked.map(({ name }) => name), names);
  for (const { params } of f.asked) deepEqual(params, { ...QUERY_DEFAULTS, timeoutMs: 3200 });
  const keys = f.asked.map(({ payload }) => [payload![0], ...decodeKeyRequest(payload!, 1, payload!.length)]);
  deepEqual(keys, [[7, 1, 2, 3], [7, 1, 2, 3], [7, 1, 2, 3], [7]]);
});

Deno.test("KeyManager finishes as soon as all members have responded, and cancels the query", () => {
  const f = fixture(2);
  f.manager.use(KEY, f.done);
  f.state.sink!.onAck("a");
  f.answer("a");
  deepEqual([f.results.length, f.state.cancelled], [0, 0]);
  f.answer("b");
  deepEqual(f.results, [
    { messages: new Map(), keys: new Map(), nodeCount: 2, errorCount: 0, responseCount: 2, error: "" },
  ]);
  equal(f.state.cancelled, 1);
});

Deno.test("KeyManager reports an error, and lists the members that did not respond", () => {
  const f = fixture(3);
  f.manager.use(KEY, f.done);
  f.answer("a");
  f.state.sink!.onDone();
  const [{ error, errorCount, responseCount, messages }] = f.results as [KeyResult];
  deepEqual([error, errorCount, responseCount], ["1/3 nodes reported success", 0, 1]);
  const missing = "no answer; run the command again";
  deepEqual(messages, new Map([["b", missing], ["c", missing]]));
  equal(f.clock.armedCount, 0);
});

Deno.test("KeyManager reports an error for each node that refuses the request or sends an invalid response", () => {
  const f = fixture(4);
  f.manager.remove(KEY, f.done);
  f.answer("a", { result: false, message: "Removing the primary key is not allowed" });
  f.state.sink!.onResponse("b", Uint8Array.of(7, 0x80));
  f.state.sink!.onResponse("c", Uint8Array.of(8, 0xc1));
  f.state.sink!.onResponse("d", new Uint8Array(0));
  const [{ messages, error, errorCount, responseCount }] = f.results as [KeyResult];
  deepEqual(
    messages,
    new Map([
      ["a", "Removing the primary key is not allowed"],
      ["b", "Invalid key query response type: [7 128]"],
      ["c", "Failed to decode key query response: [8 193]"],
      ["d", "Invalid key query response type: []"],
    ]),
  );
  deepEqual([error, errorCount, responseCount], ["4/4 nodes reported failure", 4, 4]);
});

Deno.test("KeyManager counts the nodes that have each key; a node's warning is reported and logged, but is not a failure", () => {
  const f = fixture(2);
  f.manager.list(f.done);
  f.answer("a", { keys: ["k1", "k2"], primaryKey: "k1" });
  const remark = "truncated key list response, showing first 1 of 9 keys";
  f.answer("b", { keys: ["k1"], primaryKey: "k1", message: remark });
  const [{ keys, messages, error }] = f.results as [KeyResult];
  deepEqual([keys, messages, error], [new Map([["k1", 2], ["k2", 1]]), new Map([["b", remark]]), ""]);
  deepEqual(f.logger.lines, [`WARN serf: ${remark}`]);
});

Deno.test("KeyManager lists at most 4096 distinct keys", () => {
  const f = fixture(2);
  f.manager.list(f.done);
  f.answer("a", { keys: Array.from({ length: 5000 }, (_, i) => `k${i}`) });
  f.answer("b", { keys: ["k0", "k4999"] });
  const { keys } = f.results[0]!;
  deepEqual([keys.size, keys.get("k0"), keys.get("k4999")], [4096, 2, undefined]);
});

Deno.test("KeyManager: if send() throws, the error reaches the caller, and the callback is not called", () => {
  const results: KeyResult[] = [];
  const refuse = () => {
    throw new Error("no");
  };
  const clock = new SimClock();
  const manager = makeManager(1, { clock }, refuse);
  throws(() => manager.list((result) => results.push(result)), { message: "no" });
  deepEqual([results.length, clock.armedCount], [0, 0]);
});

Deno.test("KeyManager expects a response from a leaving member, but not from one that left or failed", () => {
  const engine = makeEngine();
  for (const status of ["alive", "leaving", "left", "failed"]) {
    engine.table.add(makeNode(status), MemberStatus[status], 0n);
  }
  const sinks = [];
  const send = (_name, _payload, _params, sink) => (sinks.push(sink), { cancel() {} });
  let result;
  new KeyManager(engine, { send }).list((listed) => result = listed);
  sinks[0].onDone();
  deepEqual([result.nodeCount, [...result.messages.keys()].sort()], [2, ["alive", "leaving"]]);
});

/** Calls `use` among the nodes `a` and `b`, which both confirm the installation after `meanwhile` has run. */
function useAfter(meanwhile: (engine) => void, canSendChange: boolean) {
  const key = new Uint8Array(32);
  const { engine, querySender } = makeParts({ keyring: new Keyring([key]) });
  for (const name of "ab") engine.table.add(makeNode(name), MemberStatus.alive, 0n);
  const sent = [];
  querySender.send = (name, _payload, _params, sink) => {
    if (sent.length > 0 && !canSendChange) throw new Error("this node has left");
    sent.push({ name, sink });
    return { cancel() {} };
  };
  const errors = [];
  new KeyManager(engine, querySender).use(key, ({ error }) => errors.push(error));
  meanwhile(engine);
  const confirmed = { result: true, message: "", keys: null, primaryKey: "" };
  for (const name of "ab") {
    sent[0].sink.onResponse(
      name,
      encoded((writer) => encodeKeyResponse(writer, confirmed)),
    );
  }
  return [sent.map(({ name }) => name), errors];
}

Deno.test("KeyManager.use() switches only if no unconfirmed member has appeared, and reports a failure to send", () => {
  deepEqual(useAfter(() => {}, true), [["_serf_install-key", "_serf_use-key"], []]);
  deepEqual(useAfter((engine) => engine.table.add(makeNode("c"), MemberStatus.alive, 0n), true), [
    ["_serf_install-key"],
    ["members joined in the meantime; the primary key was not changed"],
  ]);
  deepEqual(useAfter(() => {}, false)[1], ["this node has left; the primary key was not changed"]);
});
