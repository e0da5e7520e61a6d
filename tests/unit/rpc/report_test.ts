import { RELEASE } from "../../../lib/version.ts";
import { deepEqual, equal } from "../../support/assert.ts";
import { decodeMulti } from "@msgpack/msgpack";
import { Conversation, request } from "../../support/rpc_conversation.ts";
import { concat } from "../../support/fakes/rpc_stream.ts";

const values = (bytes: Uint8Array) => [...decodeMulti(bytes)] as Record<string, unknown>[];

Deno.test("RpcSession: report and diagnose reply with JSON", async () => {
  const talk = await Conversation.begun();
  const diagnose = request("diagnose", 3, (writer) => void writer.mapHeader(1).string("All").bool(true));
  const [head, report, otherHead, diagnosis] = values(await talk.say(request("report", 2), diagnose));
  deepEqual([head, otherHead], [{ Error: "", Seq: 2 }, { Error: "", Seq: 3 }]);
  deepEqual(JSON.parse(String(report!["Report"])), talk.backend.agentReport);
  deepEqual(JSON.parse(String(diagnosis!["Diagnosis"])), {
    version: RELEASE,
    writtenAtMs: 1,
    findings: [],
    links: {},
  });
  deepEqual(talk.backend.calls, [["diagnose", true]]);
  await talk.hangUp();
});

Deno.test("RpcSession: requests of a client that has disconnected are not handled", async () => {
  const talk = await Conversation.begun();
  const { promise, resolve } = Promise.withResolvers<void>();
  talk.backend.gate = promise;
  const requests = Array.from({ length: 50 }, (_, i) => {
    return request("diagnose", 2 + i, (writer) => void writer.mapHeader(0));
  });
  await talk.say(concat(requests));
  equal(talk.backend.calls.length, 1);
  talk.connection.close();
  resolve();
  await talk.ended;
  equal(talk.backend.calls.length, 1);
});

Deno.test("RpcSession: a failed diagnosis is an error with an empty body", async () => {
  const talk = await Conversation.begun();
  talk.backend.failure = new Error("Serf was shut down");
  const diagnose = request("diagnose", 2, (writer) => void writer.mapHeader(0));
  const [head, body] = values(await talk.say(diagnose));
  equal(head!["Error"], "Serf was shut down");
  deepEqual(body, { Diagnosis: "" });
  await talk.hangUp();
});
