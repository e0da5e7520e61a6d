/** The outcomes of one probe. SWIM sections 3.1 and 4, Lifeguard IV-A. */
import { deepEqual, equal } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { TransportError } from "../../../../lib/base/errors.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { Membership } from "../../../../lib/memberlist/membership/membership.ts";
import { sharedVersions } from "../../../../lib/memberlist/messages/messages.ts";
import { type LocalNode, NodeState, NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { NodeTable } from "../../../../lib/memberlist/state/node_table.ts";
import { PacketSender } from "../../../../lib/memberlist/network/packet_sender.ts";
import { Pinger } from "../../../../lib/memberlist/ping/pinger.ts";
import { Probe, ProbeOutcome } from "../../../../lib/memberlist/detector/probe.ts";
import { StreamFrames } from "../../../../lib/memberlist/network/stream_frames.ts";
import { Label } from "../../../../lib/wire/label.ts";
import { RecordingLogger } from "../../../support/recording_logger.ts";
import { ack, createEngine, messagesOf, SERF_VSN } from "../../../support/fakes/memberlist.ts";
import { NO_LISTENER } from "../../../lab/paper/no_listener.ts";

const NOTHING = new Uint8Array(0);

/** Begins a probe of "other" with a timeout of 100 ms and a deadline of 300 ms. There are `helpers` more members. */
function begun(helpers = 0) {
  const random = new SeededRandom(1);
  const table = new NodeTable(random);
  const engine = createEngine(table);
  const nodes = ["other", ...Array.from({ length: helpers }, (_, i) => `h${i}`)].map((name, i) => {
    const node = new NodeState(name, Address.fromHost(`127.0.0.${i + 2}`, 7946), NodeStatus.alive, 0);
    (node as LocalNode).versions = sharedVersions(SERF_VSN);
    table.add(node);
    return node;
  });
  const label = new Label("");
  const sender = new PacketSender(engine, label, undefined);
  const frames = new StreamFrames({ label, compression: false, keyring: undefined, random });
  const outcomes: ProbeOutcome[] = [];
  const membership = new Membership(engine, sender, NO_LISTENER);
  const pinger = new Pinger({ engine, sender, frames });
  const probe = new Probe(
    { engine, membership, sender, frames, pinger },
    (outcome) => outcomes.push(outcome),
  );
  probe.begin(nodes[0]!, { timeoutMs: 100, deadlineMs: 300 });
  const [message] = messagesOf(engine.transport.packets[0]!.bytes);
  return { engine, table, probe, outcomes, seqNo: message!.ping!.seqNo };
}

Deno.test("Probe: an ack completes the probe in both the direct and the indirect stage", () => {
  for (const afterMs of [1, 99, 101, 299]) {
    const { engine, probe, outcomes, seqNo } = begun();
    engine.clock.runFor(afterMs);
    engine.acks.onAck(seqNo, NOTHING);
    deepEqual(outcomes, [ProbeOutcome.acked], `${afterMs} ms`);
    equal(probe.isResting, true);
    engine.clock.runFor(1000);
    equal(outcomes.length, 1);
  }
});

Deno.test("Probe: a failed TCP ping is not logged if a late UDP ack has arrived", () => {
  for (const isAcked of [true, false]) {
    const { engine, seqNo } = begun();
    engine.clock.runFor(101);
    if (isAcked) engine.acks.onAck(seqNo, NOTHING);
    engine.clock.runFor(200);
    engine.transport.exchanges[0]!.sink.onError(new TransportError("timeout", "i/o timeout"));
    const lines = (engine.logger as RecordingLogger).matching("fallback TCP ping");
    equal(lines.length, isAcked ? 0 : 1);
  }
});

Deno.test("Probe: without an ack, the probe fails at the given deadline", () => {
  const { engine, probe, outcomes } = begun(3);
  engine.clock.runFor(99);
  equal(engine.transport.packets.length, 1);
  engine.clock.runFor(1);
  equal(engine.transport.packets.length, 4, "three helpers");
  equal(engine.transport.exchanges.length, 1);
  engine.clock.runFor(199);
  deepEqual(outcomes, []);
  engine.clock.runFor(1);
  deepEqual(outcomes, [ProbeOutcome.failed]);
  deepEqual(probe.accusation, { incarnation: 0, node: "other", from: "me", refused: false });
  equal(probe.missingNacks, 3);
});

Deno.test("Probe: missingNacks counts the peers that were asked for an indirect ping and sent no nack", () => {
  const { engine, probe, seqNo } = begun(3);
  engine.acks.onNack(seqNo);
  engine.clock.runFor(200);
  engine.acks.onNack(seqNo);
  engine.clock.runFor(100);
  equal(probe.missingNacks, 2);
  equal(begun(0).probe.missingNacks, 1, "without helpers the failure itself counts");
});

Deno.test("Probe: a TCP ack takes effect at the deadline, and does not carry over to the next probe", () => {
  const { engine, probe, outcomes, seqNo } = begun();
  engine.clock.runFor(100);
  const [exchange] = engine.transport.exchanges;
  engine.clock.runFor(200);
  probe.begin(probe.target, { timeoutMs: 100, deadlineMs: 300 });
  exchange!.sink.onReply(ack(seqNo));
  engine.clock.runFor(150);
  engine.transport.exchanges[1]!.sink.onReply(ack(seqNo + 1));
  equal(outcomes.length, 1);
  engine.clock.runFor(150);
  probe.begin(probe.target, { timeoutMs: 100, deadlineMs: 300 });
  engine.clock.runFor(300);
  deepEqual(outcomes, [ProbeOutcome.failed, ProbeOutcome.ackedOverTcp, ProbeOutcome.failed]);
});

Deno.test("Probe: a failed probe does not accuse a target whose address has changed", () => {
  const { engine, table, probe } = begun();
  engine.clock.runFor(300);
  table.change(table.get("other")!, { address: Address.fromHost("127.0.0.77", 7946) });
  equal(probe.accusation, undefined);
});

Deno.test("Probe: stop() ends the probe without an outcome", () => {
  const { engine, probe, outcomes } = begun(1);
  engine.clock.runFor(150);
  probe.stop();
  equal(engine.acks.size, 0);
  equal(probe.isResting, true);
  probe.stop();
  engine.clock.runFor(1000);
  deepEqual(outcomes, []);
  equal(engine.acks.size, 0);
});

Deno.test("Probe: an ack protects the target from eviction, unless the target has moved since the ping", () => {
  for (const hasMoved of [false, true]) {
    const { engine, table, seqNo } = begun();
    if (hasMoved) table.change(table.get("other")!, { address: Address.fromHost("127.0.0.77", 7946) });
    engine.acks.onAck(seqNo, NOTHING);
    equal(table.get("other")!.hasAnswered, !hasMoved);
  }
});

Deno.test("Probe: no TCP ping is sent if the deadline leaves no time for it", () => {
  const { engine, probe, outcomes } = begun();
  probe.stop();
  probe.begin(probe.target, { timeoutMs: 100, deadlineMs: 100 });
  engine.clock.runFor(100);
  deepEqual([outcomes, engine.transport.exchanges], [[ProbeOutcome.failed], []]);
});

Deno.test("Probe: a late ack over TCP does not rescue the next probe", () => {
  const { engine, probe, outcomes, seqNo } = begun();
  engine.clock.runFor(300);
  probe.begin(probe.target, { timeoutMs: 100, deadlineMs: 300 });
  engine.transport.exchanges[0]!.sink.onReply(ack(seqNo));
  engine.clock.runFor(300);
  deepEqual(outcomes, [ProbeOutcome.failed, ProbeOutcome.failed]);
});
