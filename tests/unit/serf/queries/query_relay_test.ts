import { deepEqual, equal } from "../../../support/assert.ts";
import { decodeQueryResponse } from "../../../../lib/serf/queries/query_messages.ts";
import { decodeRelay } from "../../../../lib/serf/queries/relay_message.ts";
import { makeNode } from "../../../support/fakes/serf.ts";
import { partsFixture, queryMessage } from "../../../support/fakes/serf_parts.ts";
import type { LocalNode } from "../../../../lib/memberlist/state/node_state.ts";

/** Sends a query with acks and relays to the fixture. @returns the destinations of all messages that were sent. */
function ask(f: ReturnType<typeof partsFixture>, relayFactor: number): string[] {
  f.router.onMessage(queryMessage({ flags: 1, relayFactor }));
  return f.sent.map(({ to }) => to);
}

function withPeers(count: number) {
  const f = partsFixture();
  for (let i = 0; i < count; i++) f.nodeEvents.onJoin(makeNode(`p${i}`, `127.0.1.${i}`, 7946));
  return f;
}

Deno.test("D.6: an ack is sent directly, and through the requested number of relays", () => {
  const f = withPeers(9);
  const [first, ...relayers] = ask(f, 3);
  equal(first, "127.0.0.2:7000");
  equal(relayers.length, 3);
  equal(new Set(relayers).size, 3);
  const { message } = f.sent[1]!;
  deepEqual([message[0], message[1]], [8, 9]);
  const { ip, port, destName, inner } = decodeRelay(message, 2, message.length);
  deepEqual([[...ip], port, destName], [[127, 0, 0, 2], 7000, "asker"]);
  deepEqual(inner, f.sent[0]!.message.subarray(1));
  equal(decodeQueryResponse(inner, 1, inner.length).from, "me");
});

Deno.test("D.6: a cluster that is too small for the number of relays uses none", () => {
  equal(ask(withPeers(2), 3).length, 1);
  equal(ask(withPeers(3), 3).length, 4);
});

Deno.test("D.6: only alive members with a recent protocol are relays", () => {
  const f = withPeers(4);
  f.nodeEvents.onLeave(makeNode("p0", "127.0.1.0", 7946));
  const old = makeNode("p1", "127.0.1.1", 7946);
  (old as LocalNode).versions = { ...old.versions, pMax: 4 };
  f.nodeEvents.onUpdate(old);
  deepEqual(ask(f, 4).slice(1).sort(), ["127.0.1.2:7946", "127.0.1.3:7946"]);
});

Deno.test("interfaces 6.2: a response that is too long to relay is still sent directly, and an error is reported", () => {
  const f = withPeers(3);
  ask(f, 2);
  f.clock.runFor(1);
  f.sent.length = 0;
  const query = f.heardQueries[0]!;
  let message = "";
  try {
    query.respond(new Uint8Array(950));
  } catch (error) {
    message = (error as Error).message;
  }
  equal(message, "relayed response exceeds limit of 1024 bytes");
  deepEqual(f.sent.map(({ to }) => to), ["127.0.0.2:7000"]);
});
