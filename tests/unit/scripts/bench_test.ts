/** The parts of the benchmark that compares this agent with HashiCorp's (scripts/measure/bench), without agents. */
import { needingAddresses } from "../../support/loopback.ts";
import { nodesOf } from "../../support/push_pull_nodes.ts";
import { encodeMembers } from "../../../scripts/measure/bench/inject.ts";
import { alternate, type Group, measureGroup, type Side } from "../../../scripts/measure/bench/meter.ts";
import { findProgram, parseBenchOptions } from "../../../scripts/measure/bench/options.ts";
import { pingBytes } from "../../../scripts/measure/bench/ping_flood.ts";
import { startResponder } from "../../../scripts/measure/bench/responder.ts";
import { repliesTo } from "../../../scripts/measure/bench/responder_answers.ts";
import { isReached, renderMarkdown, renderText, type Row } from "../../../scripts/measure/bench/table.ts";
import {
  compressMessage,
  createAck,
  decodeAck,
  MessageType,
  PushPullMessage,
} from "../../../lib/memberlist/messages/messages.ts";
import { encodeCompound } from "../../../lib/wire/compound.ts";
import { MsgpackWriter } from "../../../lib/wire/msgpack_writer.ts";
import { deepEqual, equal, ok, throws } from "../../support/assert.ts";

const side = (role: Side["role"]): Side => ({ role, binary: role, isHashicorp: false, network: "127.0.0" });

Deno.test("alternate() measures the programs in turns, and returns the median of each", async () => {
  const order: string[] = [];
  const meter = (name: string, values: number[]) => ({
    sample: () => {
      order.push(name);
      return Promise.resolve(values.shift()!);
    },
  });
  const medians = await alternate([meter("ours", [9, 1, 2]), meter("peer", [5, 7, 6])], 3);
  deepEqual(medians, [2, 6]);
  deepEqual(order, ["ours", "peer", "ours", "peer", "ours", "peer"]);
});

Deno.test("measureGroup() measures only the programs of its group, and closes all meters, even if a measurement fails", async () => {
  const events: string[] = [];
  const group: Group = {
    name: "test",
    roles: ["ours", "floor"],
    figures: [{ what: "x", unit: "ms", goal: { of: "floor", ratioMax: 2 }, rounds: 3, quickRounds: 1 }],
    open: ({ role }) => {
      events.push(`open ${role}`);
      const sample = () => {
        events.push(role);
        if (events.length > 6) throw new Error("broken");
        return Promise.resolve(role === "ours" ? 3 : 2);
      };
      return Promise.resolve({
        meters: [{ sample }],
        close: () => Promise.resolve(void events.push(`close ${role}`)),
      });
    },
  };
  const sides = [side("ours"), side("peer"), side("floor")];
  const rows: Row[] = [];
  await measureGroup(group, sides, { isQuick: true, scale: 1, untilMs: Infinity }, (row) => rows.push(row));
  deepEqual(rows.map(({ ours, peer, floor }) => [ours, peer, floor]), [[3, NaN, 2]]);
  deepEqual(events, ["open ours", "open floor", "ours", "floor", "close ours", "close floor"]);

  await measureGroup(group, sides, { isQuick: true, scale: 1, untilMs: -1 }, (row) => rows.push(row));
  equal(rows.length, 1);

  events.length = 0;
  let message = "";
  await measureGroup(group, sides, { isQuick: false, scale: 1, untilMs: Infinity }, () => {}).catch(
    (error: Error) => {
      message = error.message;
    },
  );
  equal(message, "broken");
  deepEqual(events.slice(-2), ["close ours", "close floor"]);
});

const row = (what: string, ours: number, peer: number, floor: number, goal: Row["goal"]): Row => ({
  what,
  unit: "us",
  ours,
  peer,
  floor,
  goal,
});
const ROWS = [
  row("met", 20, 100, NaN, { of: "peer", ratioMax: 0.2 }),
  row("over", 21, 100, NaN, { of: "peer", ratioMax: 0.2 }),
  row("near the floor", 84.9, 8, 84, { of: "floor", plus: 1 }),
  row("enough", 21, 22, NaN, { of: "peer", ratioMax: 0.2, enough: 21 }),
  row("too much", 22, 22, NaN, { of: "peer", ratioMax: 0.2, enough: 21 }),
  row("alone", 20, NaN, NaN, { of: "peer", ratioMax: 0.2 }),
];

Deno.test("table: a goal limits the ratio to another program, the value itself, or the difference from another program", () => {
  deepEqual(ROWS.map(isReached), [true, false, true, true, false, undefined]);
  ok(renderText(ROWS).includes("<= 0.20 or 21 us"));
  ok(renderText(ROWS).includes("over"));
  deepEqual(
    renderMarkdown(ROWS).split("\n").slice(1, 4),
    [
      "| --- | ---: | ---: | ---: | ---: | ---: | --- | --- |",
      "| met | 20.0 us | 100 us | 0.20 | - | - | <= 0.20 | reached |",
      "| over | 21.0 us | 100 us | 0.21 | - | - | <= 0.20 | **missed** |",
    ],
  );
});

Deno.test("parseBenchOptions() accepts a leading --, and refuses unknown options and missing values", () => {
  const parsed = parseBenchOptions(["--", "--against", "serf", "--quick"]);
  deepEqual([parsed.against, parsed.isQuick, parsed.isMarkdown], [
    "serf",
    true,
    false,
  ]);
  deepEqual(parseBenchOptions(["--only", "ping,start"]).only, ["ping", "start"]);
  throws(() => parseBenchOptions(["--fast"]), /Unknown option '--fast'/);
  throws(() => parseBenchOptions(["--against", "--quick"]), /'--against' argument is ambiguous/);
});

Deno.test("findProgram() searches PATH for a name, and makes a path absolute, because agents run elsewhere", () => {
  equal(findProgram("sh", "/nowhere:/bin"), "/bin/sh");
  equal(findProgram("sh", "/nowhere"), undefined);
  equal(findProgram("./sh", "/bin"), `${Deno.cwd()}/sh`);
});

Deno.test("encodeMembers() returns a push/pull with the given number of members and the given port", () => {
  const message = new PushPullMessage(encodeMembers(300, 5_000));
  const seen = nodesOf(message).map(({ name, addr, port }) => `${name} ${addr.join(".")}:${port}`);
  equal(seen.length, 300);
  equal(seen[299], "member-00299 127.9.1.43:5000");
});

function acked(packet: Uint8Array): number[] {
  return repliesTo(packet).map((bytes) => {
    const ack = createAck();
    equal(bytes[0], MessageType.ack);
    decodeAck(bytes, 1, bytes.length, ack);
    return ack.seqNo;
  });
}

Deno.test("answersTo() acknowledges every ping, also in compound, compressed and CRC messages", () => {
  const writer = new MsgpackWriter();
  encodeCompound(writer, [pingBytes("a", 7), Uint8Array.of(MessageType.dead), pingBytes("b", 8)]);
  const compound = writer.copy();
  deepEqual(acked(pingBytes("a", 5)), [5]);
  deepEqual(acked(compound), [7, 8]);
  deepEqual(acked(Uint8Array.of(MessageType.crc, 0, 0, 0, 0, ...compound)), [7, 8]);
  deepEqual(acked(Uint8Array.of(MessageType.user, 1)), []);
  writer.reset();
  ok(compressMessage(writer, compound, false));
  deepEqual(acked(writer.copy()), [7, 8]);
});

Deno.test(
  needingAddresses(
    ["127.9.1.2"],
    "startResponder() answers pings at every loopback address, and counts the traffic",
  ),
  async () => {
    const responder = await startResponder();
    const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
    try {
      const ping = pingBytes("anybody", 3);
      await socket.send(ping, { transport: "udp", hostname: "127.9.1.2", port: responder.port });
      const [answer] = await socket.receive();
      equal(answer[0], MessageType.ack);
      deepEqual(await responder.traffic(), { packetsIn: 1, bytesIn: ping.length, bytesOut: answer.length });
    } finally {
      socket.close();
      responder.close();
    }
  },
);
