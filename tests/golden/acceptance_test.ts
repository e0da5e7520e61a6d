/**
 * Handmade datagrams that were sent to HashiCorp's agents (Serf 0.9.4 and 0.10.1): this agent sends the same replies.
 * The cases are in acceptance.json. Its note says how they were made.
 */
import { equal } from "../support/assert.ts";
import { Address } from "../../lib/base/address.ts";
import { messagesOf, World } from "../support/fakes/memberlist.ts";
import acceptance from "./acceptance.json" with { type: "json" };

const AGENT = Address.fromHost("127.0.0.71", 21700);
const SENDER = Address.fromHost("127.0.0.72", 21710);

/** Decodes hex. A final `...(N bytes)` repeats the last byte until there are N bytes. */
function fromHex(hex: string): Uint8Array {
  const [digits, rest] = hex.split("...");
  const bytes = digits!.match(/../g)!.map((byte) => parseInt(byte, 16));
  const length = rest === undefined ? bytes.length : Number(/[0-9]+/.exec(rest)![0]);
  const packet = new Uint8Array(length).fill(bytes.at(-1)!);
  packet.set(bytes);
  return packet;
}

/** The reply within one second, in the notation of acceptance.json. */
function answerTo(packet: Uint8Array): string {
  const world = new World({ name: "peerA", local: { address: AGENT } });
  world.memberlist.onPacket(SENDER, packet);
  world.runFor(1000);
  for (const { to, bytes } of world.transport.packets) {
    if (to !== SENDER.toString()) continue;
    for (const { ack } of messagesOf(bytes)) if (ack !== undefined) return `ACK seq=${ack.seqNo}`;
  }
  return "NO REPLY";
}

for (const { name, hex, result } of acceptance.cases) {
  for (const [version, expected] of Object.entries(result)) {
    Deno.test(`golden: acceptance: ${name}: the reply is the same as that of Serf ${version}`, () => {
      equal(answerTo(fromHex(hex)), expected);
    });
  }
}

/** The log text up to the codec's own error text. */
const commonWords = (line: string) => /^Failed to decode [a-z ]+:/.exec(line)?.[0] ?? line;

for (const { name, hex, agent_log } of acceptance.cases) {
  const theirs = agent_log["0.10.1"];
  // The error texts of Go's resolver and label reader differ from this agent's.
  if (theirs === "" || theirs.includes("no such host") || theirs.includes("label")) continue;
  Deno.test(`golden: acceptance: ${name}: the log line begins like that of Serf 0.10.1`, () => {
    const world = new World({ name: "peerA", local: { address: AGENT } });
    world.memberlist.onPacket(SENDER, fromHex(hex));
    equal(world.logger.matching(`memberlist: ${commonWords(theirs)}`).length, 1, world.logger.lines.join());
  });
}

Deno.test("golden: acceptance: the reply includes the announcement of the local node", () => {
  const world = new World({ name: "peerA", local: { address: AGENT } });
  world.memberlist.onPacket(SENDER, fromHex(acceptance.cases[0]!.hex));
  const messages = world.takeMessages();
  equal(messages.length, 2);
  equal(messages[0]!.ack!.seqNo, 101);
  equal(messages[1]!.alive!.node, "peerA");
});
