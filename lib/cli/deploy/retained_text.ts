/** Formats the payload of a retained event for display. */
import { decodeBase64 } from "../../base/base64.ts";
import type { RetainedValue } from "../../retained/listing.ts";
import { decodeText } from "../../wire/text.ts";
import { fit } from "../paint.ts";

/** The maximum number of payload characters shown in lists and messages. */
const PAYLOAD_WIDTH = 48;

/** Returns the payload as text, without a trailing newline. */
export function wholePayload({ payload }: RetainedValue): string {
  const bytes = decodeBase64(payload);
  return decodeText(bytes, 0, bytes.length).replace(/\n$/, "");
}

export function shortPayload(value: RetainedValue): string {
  return fit(wholePayload(value), PAYLOAD_WIDTH, true);
}
