/** Encodes and decodes the payloads of key queries and their responses. */
import { message } from "../../wire/message.ts";
import { bytes, flag, list, nullable, type Of, record, single, text } from "../../wire/record.ts";
import { SerfMessageType } from "../gossip/message_type.ts";

/** Encodes and decodes key requests. The raw key may be any length, and is empty in a list request. */
export const { encode: encodeKeyRequest, decode: decodeKeyRequest } = message(
  SerfMessageType.keyRequest,
  single("Key", bytes),
);

const KEY_RESPONSE = record({
  result: ["Result", flag],
  /** On failure, the error message. On success, a warning or an empty string. */
  message: ["Message", text],
  /** The installed keys, in base64. Set only in response to a list request. */
  keys: ["Keys", nullable(list(text))],
  /** The primary key, in base64. Set only in response to a list request. */
  primaryKey: ["PrimaryKey", text],
});

/** One node's response to a key query. */
export type KeyResponseMessage = Of<typeof KEY_RESPONSE>;
export const { encode: encodeKeyResponse, decode: decodeKeyResponse } = message(
  SerfMessageType.keyResponse,
  KEY_RESPONSE,
);
