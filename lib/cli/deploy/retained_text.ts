/** Formats the payload of a retained event for display. */
import { decodeGoBase64 } from "../../base/go_base64.ts";
import type { RetainedValue } from "../../deploy/model/inventory.ts";
import { decodeText } from "../../wire/text.ts";
import { fit } from "../paint.ts";

/** The maximum number of payload characters shown in lists and messages. */
const PAYLOAD_WIDTH = 48;

/** Returns the payload as text, without a trailing newline. */
export function wholePayload({ payload }: RetainedValue): string {
  const bytes = decodeGoBase64(payload);
  return decodeText(bytes, 0, bytes.length).replace(/\n$/, "");
}

export function shortPayload(value: RetainedValue): string {
  return fit(wholePayload(value), PAYLOAD_WIDTH, true);
}
