/** Decodes the JSON that members send each other. */
import { parseJson } from "../base/json.ts";
import { decodeText } from "./text.ts";

/** @returns undefined if the bytes are not JSON. */
export function decodeJson(bytes: Uint8Array): unknown {
  return parseJson(decodeText(bytes, 0, bytes.length));
}
