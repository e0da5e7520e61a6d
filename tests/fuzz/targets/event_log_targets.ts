/** Targets for the log of user events: its message, a member that receives it, and the file of positions. */
import { ok } from "../../support/assert.ts";
import { encodeText } from "../../../lib/base/byte_text.ts";
import {
  createLogMessage,
  decodeLogMessage,
  encodeLogMessage,
  type LogMessage,
} from "../../../lib/serf/event_log/log_messages.ts";
import { POSITIONS_HEADER } from "../../../lib/serf/event_log/position_lines.ts";
import { encodeUserEvent } from "../../../lib/serf/events/event_messages.ts";
import { SerfMessageType } from "../../../lib/serf/gossip/message_type.ts";
import { WireError } from "../../../lib/base/errors.ts";
import { encodeUserHeader } from "../../../lib/memberlist/messages/messages.ts";
import { SerfCluster } from "../../../lib/sim/serf_cluster.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import type { Target } from "../support/target.ts";
import { written } from "./family.ts";

const LOG = 2 ** 40 + 5;
/** A reply has at most 64 KiB. */
const REPLY_BYTES_MAX = 65_536;

function eventOf(number: number, coalesce: boolean) {
  const event = { lTime: BigInt(number), name: "deploy", payload: encodeText("v1"), coalesce };
  return {
    ageMs: 300,
    message: written((writer) => encodeUserEvent(writer, { ...event, id: { log: LOG, number, stamp: 9 } })),
  };
}

const MESSAGES: readonly Partial<LogMessage>[] = [
  { heads: [{ log: LOG, number: 40, mergePoint: 2, start: 3, ageMs: 70_000, lTime: 44n }], stamp: 2 ** 41 },
  { events: [eventOf(1, false), eventOf(2, true), eventOf(7, false), eventOf(200, true)] },
  { wants: [{ log: LOG, from: 1, to: 300 }], buckets: new Uint8Array(8), joinedAgeMs: 5_000, joinedTime: 1n },
  { cluster: 7, members: 3, time: 900n },
  { events: [eventOf(3, false), eventOf(4, false)], groups: 2, isRepeat: true },
];
const SEEDS = MESSAGES.map((fields) =>
  written((writer) => encodeLogMessage(writer, { ...createLogMessage(), from: "n1", to: "n0", ...fields }))
);
const WORDS = [
  "Heads",
  "Wants",
  "Events",
  "Buckets",
  "Cluster",
  "Stamp",
  "Groups",
  "Repeat",
  "ID",
  "CC",
  "LTime",
].map(
  encodeText,
);

const messages: Target = {
  name: "event log message",
  seeds: SEEDS,
  words: WORDS,
  msgpackAt: 1,
  refusals: [WireError],
  begin: () => ({
    decode: (input, start, end) => decodeLogMessage(input, Math.min(end, start + 1), end),
    encode: (value) => written((writer) => encodeLogMessage(writer, value as LogMessage)),
  }),
};

/** Whatever a member has received, its events still reach the other one, and its replies fit into a stream. */
const members: Target = {
  name: "event log of a member",
  seeds: SEEDS,
  words: WORDS,
  msgpackAt: 1,
  isStateful: true,
  refusals: [],
  begin() {
    const cluster = new SerfCluster({ seed: 1, size: 2, checked: false, traced: false });
    const [a, b] = cluster.nodes;
    cluster.form();
    return {
      decode(input, start, end) {
        const request = written((writer) => {
          encodeUserHeader(writer, Math.max(1, end - start));
          writer.byte(SerfMessageType.eventLog).raw(input.subarray(start + 1, end));
        });
        const reply = a!.memberlist.onExchange(b!.address, request, {
          keepOpen: () => ({ close: () => {} }),
        });
        ok((reply?.length ?? 0) <= REPLY_BYTES_MAX);
        cluster.runFor(5);
        return null;
      },
      finish() {
        for (let i = 0; i < 50; i++) a!.life.serf.userEvent("after", null, false);
        ok(cluster.runUntil(() => b!.countEvents("user", "after") === 50, 10_000));
      },
    };
  },
};

const LINE = {
  clock: "12",
  joined: [5, 1_767_225_600_000, "3"],
  floor: 8,
  logs: [[LOG, 1_767_225_600_000, "12", 0, [1, 4, 7, 9]], [LOG, 1_767_225_600_000, "12", 0, [5, 5]]],
  names: [["deploy", LOG, 9, 77]],
  copies: [["4 1234", true]],
  records: [{ run: 1 }],
};

const files: Target = {
  name: "file of positions",
  seeds: [encodeText(`${POSITIONS_HEADER}${JSON.stringify(LINE)}\n{"clock":"13"}\n`)],
  words: ["[", "]", ",", "\n", "null", "-1", "0", "1e99", "0.5", "281474976710655", '"18446744073709551615"']
    .map(encodeText),
  refusals: [],
  begin: () => ({
    decode(input, start, end) {
      const snapshot = new SimDisk();
      const positions = new SimDisk();
      snapshot.content = encodeText("alive: n0 10.0.0.1:7946\n");
      positions.content = input.slice(start, end);
      const cluster = new SerfCluster(
        { seed: 1, size: 1 },
        () => ({ storage: snapshot.open(), eventStorage: positions.open() }),
      );
      cluster.startAll();
      cluster.node(0).life.serf.userEvent("after", null, true);
      cluster.node(0).shutdown();
      ok(cluster.countEvents("user") === 1);
      return null;
    },
  }),
};

export const EVENT_LOG_TARGETS: readonly Target[] = [messages, members, files];
