/** Encodes and decodes the payloads of messages, queries and answers. */
import { withCode } from "./error_codes.ts";
import { PAYLOAD_TOO_LARGE } from "../base/recognized_texts.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * The maximum payload size that any member can accept. The library checks the size before sending, because an agent
 * disconnects clients whose requests exceed 1 MiB.
 */
const BYTES_MAX = 500_000;

/** @throws {TypeError} if the name is not a string. JavaScript callers might pass `undefined` by mistake. */
export function checkName(name: string): void {
  if (typeof name !== "string") throw new TypeError(`A name must be a string, not ${name}`);
}

/**
 * Validates a payload and converts it to bytes.
 * @throws {TypeError} if a JavaScript caller passes an unsupported type.
 * @throws {RangeError} if the payload exceeds {@linkcode BYTES_MAX}.
 */
export function encodePayload(payload: string | Uint8Array): Uint8Array {
  const bytes = typeof payload === "string" ? encoder.encode(payload) : payload;
  // Avoid `instanceof`, because under Jest the application and Node.js have different `Uint8Array` classes.
  if (Object.prototype.toString.call(bytes) !== "[object Uint8Array]") {
    throw new TypeError(
      `A payload must be a string or a Uint8Array, not ${bytes === null ? "null" : typeof bytes}`,
    );
  }
  if (bytes.length <= BYTES_MAX) return bytes;
  const text =
    `${PAYLOAD_TOO_LARGE} ${bytes.length} bytes is too long: store the data elsewhere, and send its location`;
  throw withCode(new RangeError(text), "SERF_TOO_LARGE");
}

export function textOfPayload(payload: Uint8Array): string {
  return decoder.decode(payload);
}

/** Converts an optional payload to bytes. Returns null if there is no payload. */
export function optionalPayload(payload: string | Uint8Array | undefined): Uint8Array | null {
  return payload === undefined ? null : encodePayload(payload);
}

/** Like {@linkcode optionalPayload}, but makes a copy, since the caller may reuse its array before the call is sent. */
export function keptPayload(payload: string | Uint8Array | undefined): Uint8Array | null {
  const bytes = optionalPayload(payload);
  return bytes === payload ? new Uint8Array(bytes) : bytes;
}
