/** Reads JSON request bodies, checking their size and content type. */
import { concatBytes } from "../base/bytes.ts";
import { HttpError } from "./http_error.ts";

/** The maximum size of a request body. Every event and every query that a cluster accepts is smaller. */
export const BODY_BYTES_MAX = 65_536;

/** The fields of a JSON object in a request body. */
export type Fields = Readonly<Record<string, unknown>>;

/**
 * Reads a request's JSON body. Requiring the JSON content type stops other sites from misusing the API, because
 * browsers do not allow that type in cross-site requests.
 * @throws {HttpError} 413 if the body is too large, 415 if the content type is not JSON, 400 if the body is not an
 *   object.
 */
export async function readFields(request: Request): Promise<Fields> {
  const type = request.headers.get("content-type") ?? "";
  if (!/^application\/json *(;|$)/i.test(type)) {
    throw new HttpError(415, "Send the header 'Content-Type: application/json'.");
  }
  const bytes = await readBytes(request);
  try {
    const value: unknown = JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(bytes));
    if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as Fields;
  } catch {
    // Invalid JSON causes the same error as JSON that is not an object.
  }
  throw new HttpError(400, "The body must be a JSON object.");
}

async function readBytes(request: Request): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []; // At most BODY_BYTES_MAX bytes in total.
  let length = 0;
  for await (const chunk of request.body ?? []) {
    length += chunk.length;
    if (length > BODY_BYTES_MAX) throw new HttpError(413, `The body is larger than ${BODY_BYTES_MAX} bytes.`);
    chunks.push(chunk);
  }
  return concatBytes(chunks);
}
