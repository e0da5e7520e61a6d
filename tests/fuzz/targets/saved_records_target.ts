/** The target for the records of user events that wait for handlers. */
import {
  decodeRecords,
  encodeDone,
  encodeWaiting,
  hashScript,
  type SavedEvent,
} from "../../../lib/handlers/saved_records.ts";
import { encodeText } from "../../../lib/base/byte_text.ts";
import type { Target } from "../support/target.ts";

const PLAIN: SavedEvent = {
  key: 1,
  event: { type: "user", lTime: 12n, name: "deploy", payload: null, coalesce: false },
  sender: "",
  script: { hash: hashScript("deploy.sh"), command: "deploy.sh" },
  isBuffered: false,
};
const NUMBERED: SavedEvent = {
  ...PLAIN,
  key: 2,
  event: { ...PLAIN.event, payload: encodeText("v1"), coalesce: true, id: { log: 5, number: 7, stamp: 9 } },
  sender: "n1",
  isBuffered: true,
};

/** Each record has its own line, so that a mutation that breaks the JSON of one leaves the others. */
function toLines(records: readonly unknown[]): Uint8Array {
  return new TextEncoder().encode(records.map((record) => JSON.stringify(record)).join("\n"));
}

function parseLine(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return line;
  }
}

export const SAVED_RECORDS_TARGET: Target = {
  name: "records of waiting events",
  seeds: [
    toLines([encodeWaiting(PLAIN)]),
    toLines([encodeWaiting(NUMBERED), encodeWaiting(PLAIN), encodeDone(PLAIN)]),
  ],
  words: [
    "null",
    "true",
    "[]",
    "{}",
    '""',
    "-",
    "0",
    "1e99",
    ".5",
    "99999999999999999999",
    "=",
    "/",
    "\\ud800",
  ]
    .map(encodeText),
  refusals: [],
  begin: () => ({
    decode(input, start, end) {
      const lines = new TextDecoder().decode(input.subarray(start, end)).split("\n");
      return decodeRecords(lines.map(parseLine)).waiting;
    },
    encode: (waiting) => toLines((waiting as SavedEvent[]).map(encodeWaiting)),
  }),
};
