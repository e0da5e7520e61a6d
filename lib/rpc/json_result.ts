/** Decodes RPC replies that carry their result as a JSON string. */
import { parseJson } from "../base/json.ts";
import { repair, type Schema } from "../base/schema.ts";
import { RpcError } from "./rpc_error.ts";

/** Disables the per-field size limits. The client already limits the size of the whole reply. */
const NO_LIMITS = { entries: Infinity, textLength: Infinity };

/**
 * Parses a reply and coerces it to the schema. Fields that the agent omits default to 0, false or empty.
 * @throws {RpcError} if the reply is not valid JSON or has the wrong top-level type.
 */
export function decodeResult(command: string, schema: Schema, text: string): unknown {
  const value = parseJson(text);
  const type = Array.isArray(value) ? "array" : typeof value;
  if (value === null || type !== schema.type) {
    throw new RpcError(`the agent's reply to '${command}' is malformed`);
  }
  return repair(schema, value, NO_LIMITS);
}
