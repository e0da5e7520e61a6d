/** Encodes and decodes Serf's join and leave messages ("intents"). */
import { message } from "../../wire/message.ts";
import { flag, record, text, uint64 } from "../../wire/record.ts";
import { SerfMessageType } from "../gossip/message_type.ts";

/** Announces that a node has joined the cluster. */
export const { encode: encodeJoin, decode: decodeJoin } = message(
  SerfMessageType.join,
  record({ lTime: ["LTime", uint64], node: ["Node", text] }),
);

/** Announces that a node is leaving the cluster. An operator can also send it on another node's behalf. */
export const { encode: encodeLeave, decode: decodeLeave } = message(
  SerfMessageType.leave,
  record({
    lTime: ["LTime", uint64],
    node: ["Node", text],
    /** True to erase the member immediately. Old agents do not send this field. */
    prune: ["Prune", flag],
  }),
);
