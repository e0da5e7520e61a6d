/** Decodes event and query payloads in HTTP requests, and returns an HTTP error if the agent rejects a payload. */
import { errorText } from "../base/error_text.ts";
import { TransportError } from "../base/errors.ts";
import { decodeGoBase64 } from "../base/go_base64.ts";
import { described, TEXT } from "../base/schema.ts";
import { HttpError } from "./http_error.ts";

export const BASE64 = described(TEXT, "In base64.");

/** Decodes the payload of an event or a query. @throws {HttpError} 400 if the payload is not base64. */
export function decodePayload(payload = ""): Uint8Array {
  try {
    return decodeGoBase64(payload);
  } catch (error) {
    throw new HttpError(400, `'payload' is not valid base64: ${errorText(error)}.`);
  }
}

/** Answers with status 400 if the agent refuses an event or a query, for example because of a large payload. */
export function orRefuse<T>(sent: Promise<T>): Promise<T> {
  return sent.catch((error) => {
    // These errors are not refusals. A TransportError means that `serf ui` cannot connect to the agent.
    if (error instanceof TransportError || error instanceof HttpError) throw error;
    throw new HttpError(400, errorText(error));
  });
}
